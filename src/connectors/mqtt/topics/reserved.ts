/** The topics under `$SYS` are the broker's own, so that a subscriber can trust them. As in Mosquitto, a bridge may report its state there. */
import { BrokerError } from '../../../core/errors.ts';
import { matcherOf } from './filters.ts';

const isBridgeState = matcherOf('$SYS/broker/connection/+/state');

export function isReserved(topic: string): boolean {
  return (topic.startsWith('$SYS/') || topic === '$SYS') && !isBridgeState(topic);
}

/** Throws `forbidden` for a topic to which only the broker publishes. */
export function requireUnreserved(topic: string): void {
  if (isReserved(topic))
    throw new BrokerError(
      'forbidden',
      `Cannot publish to '${topic}': the topics under $SYS belong to the broker. Use another topic`,
    );
}
