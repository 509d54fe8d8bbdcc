import type { ChannelName } from '../../../core/channel-name.ts';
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
import { sendInParts } from '../../kit/fan-out/fan-out.ts';
import { NATIVE_RIGHTS } from '../rights.ts';
import { haveSameQueueNames, requireQueueNames } from './queue-names.ts';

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
  let accepted: QueueMessage | undefined;
  for (const [place, message] of messages.entries()) {
    const problem = queueMessageProblem(message);
    const error = problem === undefined ? refusalOf(service, message, accepted) : undefined;
    if (error !== undefined) {
      reportRefused(service, message, error);
      results[place] = sendResult(message, { ok: false, error });
    } else if (problem === undefined) {
      outgoing.push(outgoingQueueMessage(message));
      places.push(place);
      accepted = message;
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

/** Whether a batch is stored in parts, so that a later send could overtake it. */
export function isStoredInParts({ length }: readonly unknown[]): boolean {
  return length > NATIVE_LIMITS.storedAtOnceMax;
}

function store(
  service: NativeService,
  outgoing: readonly OutgoingMessage[],
): Promise<readonly SendOutcome[]> {
  if (isStoredInParts(outgoing)) return storeInParts(service, outgoing);
  return service.broker.send(outgoing, { form: 'independent-sends', createMissing: true });
}

/** A full quota refuses only the messages that reach it. The others are admitted together. */
async function storeInParts(
  service: NativeService,
  outgoing: readonly OutgoingMessage[],
): Promise<readonly SendOutcome[]> {
  const refusals = new Map<ChannelName, BrokerError | undefined>();
  for (const { channel } of outgoing)
    if (!refusals.has(channel))
      refusals.set(channel, service.clients.storageQuotas?.refusalOf([{ channel }]));
  const allowed = outgoing.filter(({ channel }) => refusals.get(channel) === undefined);
  const outcomes = await sendInParts(service, service.broker, allowed, {
    form: 'checked-send',
    createMissing: true,
  });
  let next = 0;
  return outgoing.map(({ channel }) => {
    const error = refusals.get(channel);
    return error === undefined ? (outcomes[next++] as SendOutcome) : { ok: false, error };
  });
}

/** `accepted` is an earlier message of the batch. Its names need no second check, which would search every protocol's prefixes again. */
function refusalOf(
  service: NativeService,
  message: QueueMessage,
  accepted: QueueMessage | undefined,
): BrokerError | undefined {
  try {
    requireNeeds(service.client, NATIVE_RIGHTS.SendQueueMessage.each.message, message);
    if (accepted === undefined || !haveSameQueueNames(accepted, message)) requireQueueNames(service, message);
    return undefined;
  } catch (caught) {
    return BrokerError.from(caught);
  }
}
