import type { Delivery } from '../../../../core/queue-types.js';
import type { LoopSignals } from '../../../kit/delivery/delivery-loop.js';
import { postDetails, type PostResult } from '../../../../transport/outgoing/post-events.js';
import { topicResource } from '../../access/requirements.js';
import type { AwsServices } from '../../operation.js';
import { servicesOfKey } from '../../requests/in-process-call.js';
import { readPublication } from '../../sns/publishing/publication.js';
import { TIMEOUT_SECONDS_MAX } from '../../triggers/schema.js';
import { AwsError } from '../../wire/error.js';
import { isPassing } from './hand-over.js';
import { mayDeliver } from './mandates.js';
import { deliveryCall, queueMessage } from './queue-message.js';
import { destinationOf, permanentFailure, type Attempt, type HandOver } from './target.js';
import {
  ASYNC_DROP_REASON,
  ASYNC_RETRY_DELAYS_MS,
  ASYNC_RUNS_MAX,
  usesLambdaRetries,
} from '../../triggers/async-invocation.js';
import { pendingMessage } from './delivery-queue.js';
import { publishedOnTime } from './late-sends.js';
import { deliverAtLeader } from '../../sns/publishing/fifo-forwarding.js';

/** AWS's defaults and maximums of a retry policy. */
export const RETRIES_MAX = 185;
export const EVENT_AGE_SECONDS_MAX = 24 * 60 * 60;

/** One attempt to deliver a stored hand-over. */
export interface Job {
  readonly services: AwsServices;
  readonly delivery: Delivery;
  readonly handOver: HandOver;
  readonly signals: LoopSignals;
}

/** Queues and topics get their message before the first `await`, which keeps the order of the hand-overs. */
export async function attempt(job: Job): Promise<Attempt> {
  if (job.handOver.failure !== undefined) return job.handOver.failure;
  const { kind, key } = destinationOf(job.services.config, job.handOver.target.Arn);
  if (kind === 'queue') return sendToQueue(job, key);
  if (kind === 'topic') return publishToTopic(job, key);
  if (kind === 'function') return invokeFunction(job, key);
  return (await job.services.lazy.get('events')).attempt(job);
}

/** The message is stored and the delivery acknowledged in one journal entry, so the queue gets it exactly once. */
async function sendToQueue({ services, delivery, handOver }: Job, key: string): Promise<Attempt> {
  const message = queueMessage(services, handOver, key);
  if ('kind' in message) return message;
  const [sent] = await services.broker.send([message], {
    acks: [delivery],
    allOrNothing: true,
    onlyAsLeader: true,
  });
  if (sent?.ok !== false) return { kind: 'settled' };
  if (isPassing(sent.error)) throw sent.error;
  return permanentFailure(
    'ERROR_FROM_TARGET',
    `the queue '${key}' refuses the message: ${sent.error.message}`,
  );
}

async function publishToTopic({ services, delivery, handOver }: Job, key: string): Promise<Attempt> {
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
      report: { event: 'moved', target: topicResource(key), copyIds, reason: handOver.sender },
    };
  } catch (error) {
    if (!(error instanceof AwsError)) throw error;
    return permanentFailure('ERROR_FROM_TARGET', `the topic '${key}' refuses the message: ${error.message}`);
  }
}

async function invokeFunction(job: Job, name: string): Promise<Attempt> {
  const { services, handOver, signals } = job;
  const handler = services.triggers?.handlerOf(name);
  if (handler === undefined)
    return permanentFailure(
      'NO_RESOURCE',
      `the function '${name}' is not in the configuration's list \`functions\``,
    );
  if (!(await handler.slots.take(signals.closing))) return { kind: 'interrupted', isCounted: false };
  try {
    if (!mayDeliver(services, handOver)) return { kind: 'interrupted', isCounted: false };
    const timeoutMs = handler.waitMs() ?? TIMEOUT_SECONDS_MAX * 1000;
    const invocation = await handler.invoke(handOver.payload, timeoutMs, signals.stopping);
    if (invocation.kind === 'aborted') return { kind: 'interrupted', isCounted: invocation.sent === true };
    if (invocation.kind === 'failed' && usesLambdaRetries(services.strict, name))
      return await retryAsLambda(job, invocation);
    const reason = reportCall(job, invocation);
    if (invocation.kind === 'succeeded') return { kind: 'done' };
    const code = invocation.kind === 'failed' ? 'ERROR_FROM_TARGET' : 'CONNECTION_FAILURE';
    return { kind: 'failure', code, reason, isTemporary: true };
  } finally {
    handler.slots.release();
  }
}

/** The payload is stored again with the number of errors, because the receive count also has the attempts that found the function down. */
async function retryAsLambda(job: Job, result: PostResult): Promise<Attempt> {
  const { services, delivery, handOver } = job;
  const functionErrors = (handOver.functionErrors ?? 0) + 1;
  const reason = reportCall(job, result, { number: functionErrors, of: ASYNC_RUNS_MAX });
  const delayMs = ASYNC_RETRY_DELAYS_MS[functionErrors - 1];
  if (delayMs === undefined) return permanentFailure('ERROR_FROM_TARGET', `${ASYNC_DROP_REASON}: ${reason}`);
  const again = { ...pendingMessage({ ...handOver, functionErrors }), policy: { delayMs } };
  const [sent] = await services.broker.send([again], {
    acks: [delivery],
    allOrNothing: true,
    isMove: true,
    onlyAsLeader: true,
  });
  if (sent?.ok === false) throw sent.error;
  return { kind: 'settled' };
}

/** Puts the result of an HTTP request into the trace, and returns it in words. */
export function reportCall(
  { services: { events, clock }, delivery, handOver }: Job,
  result: PostResult,
  run?: { readonly number: number; readonly of: number },
): string {
  const { queue: resource, id: messageId, target } = handOver;
  const attemptsMax = (target.RetryPolicy?.MaximumRetryAttempts ?? RETRIES_MAX) + 1;
  const details = postDetails(result, run?.number ?? delivery.receiveCount, run?.of ?? attemptsMax);
  if (events.isObserved) {
    const content = () => events.viewOf(resource).contentOf(delivery.message);
    events.report({
      event: 'delivered',
      at: clock.now(),
      resource,
      messageId,
      consumer: target.Arn,
      content,
      ...details,
    });
  }
  return details.reason;
}
