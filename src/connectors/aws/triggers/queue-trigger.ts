import { setMaxListeners } from 'node:events';
import { realTime } from '../../../base/clock.js';
import type { Log } from '../../../base/log.js';
import { BrokerError } from '../../../core/errors.js';
import { queueKeyOfArn } from '../names.js';
import type { AwsServices } from '../operation.js';
import { QUEUE_KIND, type Queue } from '../sqs/queues/queue-registry.js';
import { pause } from '../webhooks/pause.js';
import { Slots } from '../webhooks/slots.js';
import { readBatchResponse, sortItems } from './batch-response.js';
import { Batch, type Completed, type Item } from './batch.js';
import type { RecordFilter } from './filter-criteria.js';
import type { Handler, TriggerCounters } from './handler.js';
import { TIMEOUT_SECONDS_MAX, type TriggerSettings } from './schema.js';

const POLL_MS = 20_000;
/** Pause after the broker refused a call, for example during a failover. */
const RECOVERY_MS = 1_000;
/** The handler's time limit on a queue whose visibility timeout is 0. */
const FALLBACK_TIMEOUT_MS = 30_000;
/** A trigger logs at most one failure in this time. */
const LOG_INTERVAL_MS = 10_000;

export interface TriggerPlan {
  readonly settings: TriggerSettings;
  readonly handler: Handler;
  readonly filter: RecordFilter | undefined;
  readonly counters: TriggerCounters;
}

/** Receives batches from one SQS queue and invokes a handler with them, as a Lambda event source mapping does. */
export class QueueTrigger {
  readonly #services: AwsServices;
  readonly #plan: TriggerPlan;
  readonly #queueName: string;
  readonly #log: Log;
  readonly #slots: Slots;
  readonly #running = new Set<Promise<void>>();
  readonly #unwatch: () => void;
  /** Fires when the running invocations are to end at once. */
  readonly #stopping = new AbortController();
  /** Fires when the queue is deleted or the trigger drains. Undefined while the queue does not exist. */
  #polling: AbortController | undefined;
  /** Counts deletions of the queue. A receipt from before one must not touch a new queue of the same name. */
  #deletions = 0;
  #loggedAt = -Infinity;

  constructor(services: AwsServices, plan: TriggerPlan) {
    const { settings, handler } = plan;
    this.#services = services;
    this.#plan = plan;
    this.#queueName = queueKeyOfArn(services.config, settings.queue) ?? settings.queue;
    this.#log = services.log.child({ queue: this.#queueName, handler: handler.label });
    this.#slots = new Slots(Math.min(settings.maximumConcurrency, handler.concurrency));
    setMaxListeners(0, this.#stopping.signal);
    this.#unwatch = services.broker.registry.watch(QUEUE_KIND, (name, entry) => {
      if (name === this.#queueName) this.#follow(entry !== undefined);
    });
    this.#follow(services.queues.find(this.#queueName) !== undefined);
  }

  /** Starts no more invocations, requeues the messages that wait for one, and waits for those that run. */
  async drain(): Promise<void> {
    this.#unwatch();
    this.#polling?.abort();
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  /** Also ends the running invocations. Their messages are requeued, and the receive counts if the handler may have got them. */
  stop(): Promise<void> {
    this.#stopping.abort();
    return this.drain();
  }

  #follow(exists: boolean): void {
    if (!exists) {
      this.#deletions++;
      this.#polling?.abort();
      this.#polling = undefined;
      this.#log.info('The queue of a trigger does not exist. The trigger starts when the queue is created');
    } else if (this.#polling === undefined) {
      this.#polling = new AbortController();
      this.#track(this.#poll(this.#polling.signal));
    }
  }

  #track(work: Promise<void>): void {
    const tracked = work
      .catch((error: unknown) => this.#log.error('Internal error in a trigger', { error }))
      .finally(() => this.#running.delete(tracked));
    this.#running.add(tracked);
  }

  /** Fills one batch at a time, whenever another invocation is allowed. */
  async #poll(signal: AbortSignal): Promise<void> {
    const { handler } = this.#plan;
    const deletions = this.#deletions;
    const isCurrent = (): boolean => this.#deletions === deletions;
    while (await this.#slots.take(signal)) {
      await handler.untilAvailable(signal);
      const queue = this.#services.queues.find(this.#queueName);
      const batch = queue === undefined ? undefined : new Batch(this.#services, queue, handler.label);
      const isFilled = batch !== undefined && (await this.#attempt(() => this.#fill(batch, signal)));
      const mayRun = isFilled && batch.size > 0 && (await handler.slots.take(signal));
      const finish = async (): Promise<void> => {
        try {
          if (batch === undefined || !isCurrent()) return;
          if (mayRun && (await this.#attempt(() => this.#invoke(batch, isCurrent)))) return;
          while (isCurrent() && !(await this.#attempt(() => batch.release())) && !signal.aborted)
            await this.#recover(signal);
        } finally {
          if (mayRun) handler.slots.release();
          this.#slots.release();
        }
      };
      this.#track(finish());
      if (!isFilled) await this.#recover(signal);
    }
  }

  /** Returns false if the broker refused a call of `work`. */
  async #attempt(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      const { kind, message } = BrokerError.from(error);
      if (kind !== 'draining' && kind !== 'not-found')
        this.#warn('A trigger failed to receive or delete messages, and will try again', message);
      return false;
    }
  }

  #recover(signal: AbortSignal): Promise<void> {
    return pause(realTime(this.#services.clock), RECOVERY_MS, signal);
  }

  /** Waits for messages. The batching window starts with the first one, and ends early when the batch is full. */
  async #fill(batch: Batch, polling: AbortSignal): Promise<void> {
    const { settings, filter, counters } = this.#plan;
    const receive = async (signal: AbortSignal): Promise<void> => {
      const max = settings.batchSize - batch.size;
      const filtered = await batch.receive({ max, waitMs: POLL_MS, filter, signal });
      counters.messagesFiltered += filtered;
    };
    if (!polling.aborted) await receive(polling);
    const windowMs = settings.maximumBatchingWindowInSeconds * 1000;
    if (batch.size === 0 || windowMs === 0) return;
    const window = new AbortController();
    void pause(this.#services.clock, windowMs, polling, window.signal).then(() => window.abort());
    try {
      while (!window.signal.aborted && batch.size < settings.batchSize && !batch.isAtPayloadLimit)
        await receive(window.signal);
    } finally {
      window.abort();
    }
  }

  async #invoke(batch: Batch, isCurrent: () => boolean): Promise<void> {
    const { clock, queues } = this.#services;
    const { handler, counters } = this.#plan;
    const queue = queues.find(this.#queueName);
    if (queue === undefined) return;
    const timeoutMs = timeoutOf(this.#plan, queue);
    // A message stays hidden for as long as its handler may run.
    const leaseMs = Math.max(queue.visibilityTimeoutMs, timeoutMs);
    const visibleAt = clock.now() + queue.visibilityTimeoutMs;
    const items = await batch.begin(leaseMs);
    if (items.length === 0) return;
    const event = JSON.stringify({ Records: items.map(({ record }) => record) });
    const invocation = await handler.invoke(event, timeoutMs, this.#stopping.signal);
    if (!isCurrent()) return;
    if (invocation.kind === 'unavailable') batch.report(items, invocation);
    if (invocation.kind === 'unavailable' || invocation.kind === 'aborted') {
      const isCounted = invocation.kind === 'aborted' && invocation.sent === true;
      return batch.release(
        items.map(({ delivery }) => delivery),
        { isCounted },
      );
    }
    const reasonOf = this.#failuresOf(items, invocation);
    batch.report(items, invocation, reasonOf);
    const { succeeded, failed, blocked } = sortItems(
      items,
      (item) => reasonOf(item) !== undefined,
      queue.fifo,
    );
    await batch.release(blocked.map(({ delivery }) => delivery));
    await batch.delete(succeeded);
    // Otherwise the lease is left alone, because the handler may have changed the visibility itself.
    if (leaseMs > queue.visibilityTimeoutMs)
      await batch.changeVisibility(failed, Math.max(Math.ceil((visibleAt - clock.now()) / 1000), 1));
    counters.messagesDeleted += succeeded.length;
    counters.messagesFailed += failed.length;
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
