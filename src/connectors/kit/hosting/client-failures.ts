import type { ClientFailure, Setbacks } from '../../../core/ports/setbacks.ts';
import { cut } from '../refusals/excerpt.ts';

/** What makes two failures those of one client. */
const IDENTITY: Readonly<Record<ClientFailure['cause'], (failure: ClientFailure) => readonly string[]>> = {
  // A client may choose a new name for each connection, and the numbers in an error's text change.
  error: ({ listener, address, user, reason }) => [listener, address, user, reason.replace(/\d+/g, '')],
  // Many devices may share an address, and each loses its network now and then.
  silence: ({ listener, address, user, name }) => [listener, address, user, name],
  takeover: ({ name }) => [name],
  // A shared port may offer one login to several protocols.
  'wrong-login': ({ address, user }) => [address, user],
  'refused-login': ({ listener, address }) => [listener, address],
};

export function noteClientFailure({ clients }: Setbacks, given: ClientFailure): void {
  const failure = { ...given, user: cut(given.user), name: cut(given.name), reason: cut(given.reason) };
  clients.note([failure.cause, ...IDENTITY[failure.cause](failure)].join('\n'), failure);
}
