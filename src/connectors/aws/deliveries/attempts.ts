import { WORKER_MOVE, requireStored } from '../../kit/delivery/move.ts';
import { postError, type PostResult } from '../../../transport/outgoing/post-events.ts';
import { topicResource } from '../shared/access/requirements.ts';
import { servicesOfKey } from '../shared/calls/in-process-call.ts';
import { readPublication } from '../sns/publishing/publication.ts';
import { TIMEOUT_SECONDS_MAX } from '../config/triggers-schema.ts';
import { AwsError } from '../wire/error.ts';
import { mayDeliver } from '../targets/run-as.ts';
import { deliveryCall, queueMessage } from '../targets/queue-message.ts';
import { destinationOf, permanentFailure, type Attempt } from '../event-model/target.ts';
import {
  ASYNC_DROP_REASON,
  ASYNC_RETRY_DELAYS_MS,
  ASYNC_RUNS_MAX,
  usesLambdaRetries,
} from '../functions/async-invocation.ts';
import { pendingMessage } from '../targets/delivery-queue.ts';
import { publishedOnTime } from '../targets/late-sends.ts';
import { deliverAtLeader, type ForwardingContext } from '../sns/publishing/fifo-forwarding.ts';
import type { EventsContext } from '../events/context.ts';
import type { Functions } from '../functions/functions.ts';
import { type Job, reportCall } from '../targets/job.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import { undeliverableReason } from '../event-model/deliverable.ts';
import type { Handler } from '../functions/handler.ts';
import { afterUndeliverable } from './retries.ts';
import { isTransient } from '../shared/errors.ts';
import { abortedOutcome } from '../../kit/delivery/outcome.ts';

/** What a delivery to any kind of target uses. */
export interface DeliveryContext extends ForwardingContext, EventsContext {
  readonly functions: Functions | undefined;
}

/** Queues and topics get their message before the first `await`, which keeps the order of the hand-overs. */
export async function attempt(job: Job<DeliveryContext>): Promise<Attempt> {
  const undeliverable = undeliverableReason(job.services, job.handOver.target);
  if (undeliverable !== undefined) return afterUndeliverable(job, undeliverable);
  if (job.handOver.failure !== undefined) return job.handOver.failure;
  const { kind, key } = destinationOf(job.services.config, job.handOver.target.Arn);
  if (kind === 'queue') return sendToQueue(job, key);
  if (kind === 'topic') return publishToTopic(job, key);
  const handler = kind === 'function' ? job.services.functions?.find(key) : undefined;
  if (handler !== undefined) return invokeFunction(job, key, handler);
  return (await job.services.eventBridge()).attempt(job);
}

/** Stores the message and acknowledges the delivery in one journal entry, so the message is stored exactly once. */
function replaceDelivery(
  { services, delivery }: Job,
  message: OutgoingMessage,
): Promise<readonly SendOutcome[]> {
  return services.broker.send([message], { ...WORKER_MOVE, acks: [delivery] });
}

async function sendToQueue(job: Job<DeliveryContext>, key: string): Promise<Attempt> {
  const message = queueMessage(job.services, job.handOver, key);
  if ('kind' in message) return message;
  const [sent] = await replaceDelivery(job, message);
  if (sent?.ok !== false) return { kind: 'settled' };
  if (isTransient(sent.error)) throw sent.error;
  return permanentFailure(
    'ERROR_FROM_TARGET',
    `the queue '${key}' refuses the message: ${sent.error.message}`,
  );
}

async function publishToTopic(
  { services, delivery, handOver }: Job<DeliveryContext>,
  key: string,
): Promise<Attempt> {
  const topic = services.topics.find(key);
  if (topic === undefined) return permanentFailure('NO_RESOURCE', `the topic '${key}' does not exist`);
  const call = deliveryCall(servicesOfKey(services, key), handOver);
  const { target, parameters, payload } = handOver;
  const input = { MessageGroupId: target.SqsParameters?.MessageGroupId, ...parameters, Message: payload };
  try {
    const read = { ...readPublication(call, topic, input), note: handOver.note };
    const publication = publishedOnTime(services, handOver, topic, read);
    const [published] = await deliverAtLeader(call, topic, [publication]);
    const copyIds = { [delivery.sequence]: published?.MessageId ?? '' };
    return {
      kind: 'done',
      report: {
        event: 'moved',
        target: topicResource(key),
        copyIds,
        reason: handOver.sender,
        mentions: [handOver.sender],
      },
    };
  } catch (error) {
    if (!(error instanceof AwsError)) throw error;
    return permanentFailure('ERROR_FROM_TARGET', `the topic '${key}' refuses the message: ${error.message}`);
  }
}

async function invokeFunction(job: Job<DeliveryContext>, name: string, handler: Handler): Promise<Attempt> {
  const { services, handOver, signals } = job;
  if (!(await handler.slots.take(signals.closing))) return { kind: 'interrupted', cause: 'unsent' };
  try {
    if (!mayDeliver(services, handOver)) return { kind: 'interrupted', cause: 'unsent' };
    const timeoutMs = handler.waitMs() ?? TIMEOUT_SECONDS_MAX * 1000;
    const invocation = await handler.invoke(handOver.payload, timeoutMs, signals.stopping);
    if (invocation.kind === 'aborted') return abortedOutcome(invocation);
    if (invocation.kind === 'failed' && usesLambdaRetries(services.strict, name))
      return await retryAsLambda(job, invocation);
    const reason = reportCall(job, invocation);
    if (invocation.kind === 'succeeded') return { kind: 'done' };
    const code = invocation.kind === 'failed' ? 'ERROR_FROM_TARGET' : 'CONNECTION_FAILURE';
    return {
      kind: 'failure',
      code,
      reason,
      error: postError(invocation),
      isTemporary: true,
      isBlocked: invocation.allowed === false,
    };
  } finally {
    handler.slots.release();
  }
}

/** Stores the payload again with its count of function errors. The receive count cannot be used: it includes attempts that did not reach the function. */
async function retryAsLambda(job: Job<DeliveryContext>, result: PostResult): Promise<Attempt> {
  const { handOver } = job;
  const functionErrors = (handOver.functionErrors ?? 0) + 1;
  const reason = reportCall(job, result, { number: functionErrors, of: ASYNC_RUNS_MAX });
  const delayMs = ASYNC_RETRY_DELAYS_MS[functionErrors - 1];
  const error = postError(result);
  if (delayMs === undefined)
    return { ...permanentFailure('ERROR_FROM_TARGET', `${ASYNC_DROP_REASON}: ${reason}`), error };
  const again = { ...pendingMessage({ ...handOver, functionErrors }), policy: { delayMs } };
  requireStored(await replaceDelivery(job, again));
  return { kind: 'settled', error };
}
