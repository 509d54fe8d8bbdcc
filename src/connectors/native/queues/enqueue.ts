import type { OutgoingMessage } from '../../../core/message.ts';
import { TooLarge, BrokerError, isOutage } from '../../../core/errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { outgoingQueueMessage, sendFailure, sendResult } from '../queue-message-mapping.ts';
import { queueMessageProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import type { QueueMessage, SendQueueMessageResult } from '../wire/messages.ts';
import { reportRefused } from '../refused-sends.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';
import { requireQueueNames } from './queue-names.ts';

/**
 * Shared by the three send methods. It validates every message, stores the valid ones
 * and returns a result for each. Missing queues are created. Rejects when the broker is
 * `unavailable` or `draining`.
 */
export async function sendQueueMessages(
  service: NativeService,
  messages: readonly QueueMessage[],
): Promise<SendQueueMessageResult[]> {
  // Decoding has cut a longer list short, so no part of it may be stored.
  const { batchMessagesMax } = NATIVE_LIMITS;
  if (messages.length > batchMessagesMax) {
    const error = new TooLarge(`A batch may contain at most ${batchMessagesMax} messages`);
    for (const message of messages) reportRefused(service, message, error);
    throw error;
  }
  const results: SendQueueMessageResult[] = [];
  const outgoing: OutgoingMessage[] = [];
  const places: number[] = [];
  for (const [place, message] of messages.entries()) {
    const problem = queueMessageProblem(message);
    const error = problem === undefined ? refusalOf(service, message) : undefined;
    if (error !== undefined) {
      reportRefused(service, message, error);
      results[place] = sendResult(message, { ok: false, error });
    } else if (problem === undefined) {
      outgoing.push(outgoingQueueMessage(message));
      places.push(place);
    } else {
      service.counters.requests_refused++;
      reportRefused(service, message, problem);
      results[place] = sendFailure(message, problem);
    }
  }
  if (outgoing.length === 0) return results;
  let outcomes: readonly SendOutcome[];
  try {
    outcomes = await store(service, outgoing);
  } catch (caught) {
    for (const place of places) reportRefused(service, messages[place] as QueueMessage, caught);
    throw caught;
  }
  for (const [index, outcome] of outcomes.entries()) {
    const place = places[index];
    const message = place === undefined ? undefined : messages[place];
    if (place === undefined || message === undefined) continue;
    if (!outcome.ok) reportRefused(service, message, outcome.error);
    // A transient error for a single message fails the call, so that the client retries.
    if (!outcome.ok && messages.length === 1 && isOutage(outcome.error)) throw outcome.error;
    if (outcome.ok) service.counters.messages_sent++;
    results[place] = sendResult(message, outcome);
  }
  return results;
}

function store(
  { broker }: NativeService,
  outgoing: readonly OutgoingMessage[],
): Promise<readonly SendOutcome[]> {
  const send = (part: readonly OutgoingMessage[]): Promise<readonly SendOutcome[]> =>
    broker.send(part, { form: 'independent-sends', createMissing: true });
  const size = NATIVE_LIMITS.storedAtOnceMax;
  if (outgoing.length <= size) return send(outgoing);
  const parts = Array.from({ length: Math.ceil(outgoing.length / size) }, (_, i) =>
    outgoing.slice(i * size, (i + 1) * size),
  );
  // The parts start together, so that a later request of the stream cannot come between them.
  return Promise.allSettled(parts.map(send)).then((results) => {
    if (results.every((result) => result.status === 'rejected')) throw results[0]?.reason;
    return results.flatMap((result, i) =>
      result.status === 'fulfilled'
        ? result.value
        : (parts[i] ?? []).map((): SendOutcome => ({ ok: false, error: BrokerError.from(result.reason) })),
    );
  });
}

function refusalOf(service: NativeService, message: QueueMessage): BrokerError | undefined {
  try {
    requireNeeds(service.client, NATIVE_RIGHTS.SendQueueMessage.each.message, message);
    requireQueueNames(service, message);
    return undefined;
  } catch (caught) {
    return BrokerError.from(caught);
  }
}
