import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { BridgedCopies, BridgedExchange } from '../../kit/topic-bridge.ts';
import { secondsLeft } from '../messages/message.ts';
import { toPortable } from '../messages/portable.ts';
import type { CopySource } from '../publishing/copies.ts';

/** The copies of a message for the exchange's queues. */
export function exchangeCopiesOf(exchange: BridgedExchange, source: CopySource): BridgedCopies {
  const { message, clientId, note, id, provenance, now } = source;
  const seconds = secondsLeft(message, now);
  return exchange.route(toPortable(message), {
    clientId,
    note,
    id,
    provenance,
    expirationMs: seconds === undefined ? undefined : seconds * 1000,
  });
}

/** A queue of the exchange refuses messages only if it was declared to tell their publishers. With QoS 0, nobody waits for an answer. */
export function fullQueueError(
  { message, toExchange }: Pick<CopySource, 'message'> & { readonly toExchange?: string | undefined },
  bridged: BridgedCopies | undefined,
  refused: ReadonlySet<OutgoingMessage> | undefined,
): BrokerError | undefined {
  if (message.qos === 0 || toExchange !== undefined) return undefined;
  return bridged?.messages.some((copy) => refused?.has(copy)) === true
    ? new BrokerError(
        'limit',
        'A queue of the exchange is full and refused the message. Its other receivers have it',
      )
    : undefined;
}
