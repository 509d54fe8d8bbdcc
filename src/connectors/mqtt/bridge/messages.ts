import type { BridgedCopies, BridgedExchange } from '../../kit/topic-bridge.js';
import { secondsLeft } from '../messages/message.js';
import { toPortable } from '../messages/portable.js';
import type { CopySource } from '../publishing/copies.js';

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
