import { realTime } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { BatchSource, type BatchJob } from '../../kit/delivery/batch-source.ts';
import { DeliveryLoop } from '../../kit/delivery/delivery-loop.ts';
import { abortedOutcome, type Outcome } from '../../kit/delivery/outcome.ts';
import { queueKeyOfArn, SQS_PREFIX } from '../shared/names.ts';
import { QUEUE_KIND, type Queue } from '../sqs/queues/queue-registry.ts';
import { readBatchResponse, sortItems } from './batch-response.ts';
import { Batch, type Completed, type Item, type TriggerPlan } from './batch.ts';
import { TIMEOUT_SECONDS_MAX } from '../config/triggers-schema.ts';
import type { SqsContext } from '../sqs/context.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { postError } from '../../../transport/outgoing/post-events.ts';
import { targetOfQueue } from '../../kit/delivery/target-failures.ts';

/** The handler's time limit on a queue whose visibility timeout is 0. */
const FALLBACK_TIMEOUT_MS = 30_000;
/** A trigger logs at most one failure in this time. */
const LOG_INTERVAL_MS = 10_000;

const UNTRIED: Outcome = { kind: 'settled', isUntried: true };

/** Receives batches from one SQS queue and invokes a handler with them, as a Lambda event source mapping does. */
export class QueueTrigger {
  readonly #services: SqsContext;
  readonly #plan: TriggerPlan;
  readonly #queueName: string;
  readonly #log: Log;
  readonly #source: BatchSource<Batch>;
  readonly #loop: DeliveryLoop<BatchJob<Batch>>;
  readonly #unwatch: () => void;
  #loggedAt = -Infinity;

  constructor(services: SqsContext, plan: TriggerPlan) {
    const { settings, handler } = plan;
    this.#services = services;
    this.#plan = plan;
    this.#queueName = queueKeyOfArn(services.config, settings.queue) ?? settings.queue;
    this.#log = services.log.child({ queue: this.#queueName, handler: handler.label });
    this.#source = new BatchSource({
      clock: services.clock,
      concurrency: Math.min(settings.maximumConcurrency, handler.concurrency),
      destinationSlots: handler.slots,
      nextBatch: async (signal) => {
        await handler.untilAvailable(signal);
        const queue = services.queues.find(this.#queueName);
        return queue === undefined ? undefined : new Batch(services, queue, plan);
      },
      onError: ({ message }) =>
        this.#warn('A trigger failed to receive or delete messages, and will try again', message),
    });
    const target = targetOfQueue(
      (SQS_PREFIX + this.#queueName) as ChannelName,
      settings.function === undefined ? handler.url.origin : `the function '${settings.function}'`,
    );
    this.#loop = new DeliveryLoop({
      broker: services.broker,
      clock: services.clock,
      source: this.#source,
      deliver: (job, { stopping }) => this.#invoke(job, stopping),
      failures: {
        events: services.events,
        targetOf: () => target,
        outage: () => handler.outageCause && { target, error: postError(handler.outageCause) },
      },
      onInternalError: (error) => this.#log.error('Internal error in a trigger', { error }),
    });
    this.#loop.start();
    this.#unwatch = services.broker.registry.watch(QUEUE_KIND, (name, entry) => {
      if (name === this.#queueName) this.#follow(entry !== undefined);
    });
    this.#follow(services.queues.find(this.#queueName) !== undefined);
  }

  /** Starts no more invocations, requeues the messages that wait for one, and waits for those that run. */
  drain(): Promise<void> {
    this.#unwatch();
    return this.#loop.drain();
  }

  /** Also ends the running invocations. Their messages are requeued, and the receive counts if the handler may have got them. */
  stop(): Promise<void> {
    this.#unwatch();
    return this.#loop.stop();
  }

  #follow(exists: boolean): void {
    if (exists) {
      this.#source.queueExists();
      return;
    }
    this.#source.queueDeleted();
    this.#log.info('The queue of a trigger does not exist. The trigger starts when the queue is created');
  }

  /** Settles by receipt, as a Lambda poller does, because the handler may use the same receipts through the SQS API. */
  async #invoke(job: BatchJob<Batch>, stopping: AbortSignal): Promise<Outcome> {
    const { batch } = job;
    const { clock, queues } = this.#services;
    const { handler, counters } = this.#plan;
    const queue = queues.find(this.#queueName);
    if (queue === undefined) return UNTRIED;
    const timeoutMs = timeoutOf(this.#plan, queue);
    // A message stays hidden for as long as its handler may run.
    const leaseMs = Math.max(queue.visibilityTimeoutMs, timeoutMs);
    const visibleAt = clock.now() + queue.visibilityTimeoutMs;
    const items = await batch.begin(leaseMs);
    if (items.length === 0) return UNTRIED;
    const event = JSON.stringify({ Records: items.map(({ record }) => record) });
    const invocation = await handler.invoke(event, timeoutMs, stopping);
    if (job.isStale()) return UNTRIED;
    if (invocation.kind === 'aborted') return abortedOutcome(invocation);
    if (invocation.kind === 'unavailable') {
      batch.report(items, invocation);
      return { kind: 'interrupted', cause: 'unsent' };
    }
    const reasonOf = this.#failuresOf(items, invocation);
    batch.report(items, invocation, reasonOf);
    const { succeeded, failed, blocked } = sortItems(
      items,
      (item) => reasonOf(item) !== undefined,
      queue.fifo,
    );
    await batch.requeue(blocked.map(({ delivery }) => delivery));
    await batch.delete(succeeded);
    // Otherwise the lease is left alone, because the handler may have changed the visibility itself.
    if (leaseMs > queue.visibilityTimeoutMs)
      await batch.changeVisibility(failed, Math.max(Math.ceil((visibleAt - clock.now()) / 1000), 1));
    counters.messagesDeleted += succeeded.length;
    counters.messagesFailed += failed.length;
    const [first] = succeeded.length === 0 ? failed : [];
    const error = first && (invocation.kind === 'failed' ? postError(invocation) : reasonOf(first));
    return { kind: 'settled', error };
  }

  /** Returns a function that gives the reason why a message failed, or undefined if it did not. */
  #failuresOf(items: readonly Item[], invocation: Completed): (item: Item) => string | undefined {
    const ids = new Set(items.map(({ record }) => record.messageId));
    const response =
      invocation.kind === 'succeeded'
        ? readBatchResponse(invocation.response, ids, this.#plan.settings.functionResponseTypes)
        : invocation;
    if ('failed' in response)
      return ({ record }) =>
        response.failed.has(record.messageId) ? 'listed in batchItemFailures' : undefined;
    this.#warn('A handler failed. Its messages return after the visibility timeout', response.reason);
    return () => response.reason;
  }

  #warn(message: string, reason: string): void {
    const now = realTime(this.#services.clock).now();
    if (now - this.#loggedAt < LOG_INTERVAL_MS) return;
    this.#loggedAt = now;
    this.#log.warn(message, { reason });
  }
}

function timeoutOf({ settings, handler }: TriggerPlan, { visibilityTimeoutMs }: Queue): number {
  if (settings.timeout !== undefined) return settings.timeout * 1000;
  return (
    handler.waitMs(visibilityTimeoutMs) ??
    Math.min(visibilityTimeoutMs || FALLBACK_TIMEOUT_MS, TIMEOUT_SECONDS_MAX * 1000)
  );
}
