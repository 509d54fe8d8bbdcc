import type { DeadLetter, DeadLetterRouter } from '../../../core/dead-letter-types.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { of } from '../../../transport/amqp10/types/value.ts';
import { channelOf, DEAD_LETTERS } from '../entities/names.ts';
import { expiresSession } from '../strict/receiver-rules.ts';
import { ServiceBusMessage, type MessageChanges } from './message.ts';

export const DEAD_LETTER_REASON = 'DeadLetterReason';
export const DEAD_LETTER_DESCRIPTION = 'DeadLetterErrorDescription';

/** No queue reaches this sequence number, so the numbers above it differ from all that dead letters have kept. */
const UNNUMBERED_FROM = 2 ** 48;

/** The sequence number that a dead letter shows. One that a rule has dead-lettered never had a number in its subscription. */
export function deadLetterNumberOf({ facts }: ServiceBusMessage, sequence: number): number {
  return facts.sequence ?? UNNUMBERED_FROM + sequence;
}

/** The changes that record why a message is dead-lettered. */
export function deadLetteredFor(reason: string, description: string): MessageChanges {
  return {
    applicationProperties: [
      [DEAD_LETTER_REASON, of.string(reason)],
      [DEAD_LETTER_DESCRIPTION, of.string(description)],
    ],
  };
}

/** Azure's words. A receiver that dead-letters a message has already written its own. */
function explanationOf({ reason, receiveCount }: DeadLetter): MessageChanges {
  if (reason === 'expired')
    return deadLetteredFor('TTLExpiredException', 'The message expired and was dead lettered.');
  if (reason !== 'max-receives') return {};
  return deadLetteredFor(
    'MaxDeliveryCountExceeded',
    `Message could not be consumed after ${receiveCount} delivery attempts.`,
  );
}

/** The rest of each route is the key of an entity. */
export function deadLetterRouter(strict: StrictMode): DeadLetterRouter {
  return Object.assign((key: string, letter: DeadLetter) => routeDeadLetter(key, letter), {
    expiresGroup: (key: string) => expiresSession(strict, key),
  });
}

/** Sends a dead letter to the dead-letter queue of its entity. */
export const routeDeadLetter: DeadLetterRouter = (key, letter) => {
  // The delivery in which a receiver dead-letters a message has not failed, so it does not count.
  const deliveries = Math.max(0, letter.receiveCount - (letter.reason === 'rejected' ? 1 : 0));
  const message = ServiceBusMessage.fromStored(letter.message, letter.channel);
  const facts = { deliveries, sequence: letter.place?.sequence, enqueuedAt: letter.place?.availableAt };
  const { origin } = message.with({ ...explanationOf(letter), facts }).content;
  return [
    { channel: channelOf(key + DEAD_LETTERS), originBytes: origin.bytes, originProtocol: origin.protocol },
  ];
};
