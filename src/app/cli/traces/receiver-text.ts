import type * as v from 'valibot';
import type { responses } from '../client/response-fields.ts';

type Receiver = v.InferOutput<typeof responses.Receiver>;

/** `prefetch 10, 3 unacknowledged`. */
export function loadOf({ prefetch, unacknowledged, paused }: Receiver): string {
  const limit = prefetch === undefined ? [] : [prefetch === 0 ? 'no prefetch limit' : `prefetch ${prefetch}`];
  const pause = paused === undefined ? [] : [`paused: ${paused}`];
  return [...limit, `${unacknowledged} unacknowledged`, ...pause].join(', ');
}

export function receiverLine(receiver: Receiver): string {
  const { kind, name, connection } = receiver;
  const where = connection && [connection.id, connection.name, connection.address, connection.library];
  const parts = where?.filter((part) => part !== undefined);
  return `${`${kind} ${name}`.trim()}: ${loadOf(receiver)}${parts ? ` (connection ${parts.join(', ')})` : ''}`;
}
