import type { Message } from '../api/types.ts';
import { presentationOf } from '../lib/protocols.ts';

/** The titles of a queue's three counts, in the words of its protocol. */
export function stateTitlesOf(
  kind: string | undefined,
): Readonly<Record<'ready' | 'delayed' | 'inFlight', string>> {
  const terms = presentationOf(kind)?.messageTerms;
  if (terms === undefined) return { ready: 'Ready', delayed: 'Delayed', inFlight: 'In flight' };
  return {
    ready: terms.ready,
    delayed: `${terms.delayed} or ${terms.parked.toLowerCase()}`,
    inFlight: terms.inFlight,
  };
}

/** One message's state, in the words of its protocol. */
export function stateOf(
  { state, parked }: Pick<Message, 'state' | 'parked'>,
  kind: string | undefined,
): string {
  const terms = presentationOf(kind)?.messageTerms;
  if (parked === true) return terms?.parked.toLowerCase() ?? 'parked';
  return terms?.[state === 'in-flight' ? 'inFlight' : state].toLowerCase() ?? state;
}
