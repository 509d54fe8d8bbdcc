import { unpinDeliveries } from '../../../core/unpin-deliveries.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import type { MessageBatch } from '../../kit/delivery/batch-source.ts';
import { pause } from '../../kit/delivery/pause.ts';
import { postDetails, waitDetails } from '../../../transport/outgoing/post-events.ts';
import { inProcessCall } from '../shared/calls/in-process-call.ts';
import type { Call } from '../shared/calls/operation.ts';
import type { Queue } from '../sqs/queues/queue-registry.ts';
import { deleteAll, readReceipt, type Receipt } from '../sqs/receiving/receipt.ts';
import { changeAll } from '../sqs/receiving/visibility.ts';
import type { RecordFilter } from './filter-criteria.ts';
import {
  PAYLOAD_BYTES_MAX,
  type Handler,
  type Invocation,
  type TriggerCounters,
} from '../functions/handler.ts';
import type { TriggerSettings } from '../config/triggers-schema.ts';
import { sqsRecord, type SqsRecord } from './sqs-event.ts';
import type { SqsContext } from '../sqs/context.ts';
import { requeue } from '../../../core/lease-ends.ts';

const POLL_MS = 20_000;
const EMPTY_EVENT_BYTES = '{"Records":[]}'.length;
/** Records are measured before their lease is known, so they get the longest receipt handle. */
const LONGEST_LEASE_MS = 12 * 60 * 60 * 1000;

export interface TriggerPlan {
  readonly settings: TriggerSettings;
  readonly handler: Handler;
  readonly filter: RecordFilter | undefined;
  readonly counters: TriggerCounters;
}

/** An invocation that has run to its end. */
export type Completed = Exclude<Invocation, { readonly kind: 'aborted' }>;

/** A message in an event. */
export interface Item {
  readonly delivery: Delivery;
  readonly record: SqsRecord;
}

/**
 * The messages of one invocation. While the batch fills and waits for the handler, their leases have no end, so that waiting never
 * costs a receive. The broker ends such leases when this node stops or dies. The visibility timeout starts with `begin`.
 */
export class Batch implements MessageBatch {
  readonly #plan: TriggerPlan;
  readonly #queue: Queue;
  readonly #services: SqsContext;
  readonly #call: Call<SqsContext>;
  /** The handler's name in message events. */
  readonly #consumer: string;
  #deliveries: Delivery[] = [];
  #bytes = EMPTY_EVENT_BYTES;
  #isAtPayloadLimit = false;
  #hasBegun = false;

  constructor(services: SqsContext, queue: Queue, plan: TriggerPlan) {
    this.#plan = plan;
    this.#consumer = plan.handler.label;
    this.#services = services;
    this.#call = inProcessCall(services, 'trigger', {});
    this.#queue = queue;
  }

  get deliveries(): readonly Delivery[] {
    return this.#deliveries;
  }

  /** Waits for messages. The batching window starts with the first one, and ends early when the batch is full. */
  async fill(polling: AbortSignal): Promise<void> {
    const { batchSize, maximumBatchingWindowInSeconds } = this.#plan.settings;
    if (!polling.aborted) await this.#receive(polling);
    const windowMs = maximumBatchingWindowInSeconds * 1000;
    if (this.#deliveries.length === 0 || windowMs === 0) return;
    const window = new AbortController();
    void pause(this.#services.clock, windowMs, polling, window.signal).then(() => window.abort());
    try {
      while (!window.signal.aborted && this.#deliveries.length < batchSize && !this.#isAtPayloadLimit)
        await this.#receive(window.signal);
    } finally {
      window.abort();
    }
  }

  /** Receives as many messages as the batch lacks. As on AWS, those that do not pass the filter are deleted. */
  async #receive(signal: AbortSignal): Promise<void> {
    const { broker, config } = this.#services;
    const { settings, filter, counters } = this.#plan;
    const received = await broker.receive({
      max: settings.batchSize - this.#deliveries.length,
      waitMs: POLL_MS,
      signal,
      channel: this.#queue.channel,
      maxBytes: PAYLOAD_BYTES_MAX,
      inFlightMax: config.inFlightMax,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      consumer: this.#consumer,
      isIntermediary: true,
    });
    unpinDeliveries(received);
    const fitting = [...this.#deliveries];
    // Until they are sorted out, all belong to the batch, so that `release` returns them after an error.
    this.#deliveries = [...fitting, ...received];
    const filtered: Delivery[] = [];
    const excess: Delivery[] = [];
    for (const delivery of received) {
      const item = this.#isAtPayloadLimit ? undefined : this.#itemOf(delivery, LONGEST_LEASE_MS);
      if (item !== undefined && filter !== undefined && !(await filter(item.record))) filtered.push(delivery);
      else if (item !== undefined && this.#makeRoom(item.record)) fitting.push(delivery);
      else excess.push(delivery);
    }
    await this.requeue(excess);
    if (filtered.length > 0) {
      const report = {
        event: 'filtered',
        reason: "it matches no pattern of the trigger's filterCriteria",
      } as const;
      await broker.settle({ tokens: filtered, settlement: { kind: 'ack' }, report });
    }
    this.#deliveries = fitting;
    counters.messagesFiltered += filtered.length;
  }

  /** Starts the visibility timeout. Leaves out the messages that were purged meanwhile. */
  async begin(leaseMs: number): Promise<readonly Item[]> {
    const { refused } = await this.#services.broker.settle({
      tokens: this.#deliveries,
      settlement: { kind: 'extend', leaseMs },
    });
    const gone = new Set(refused);
    this.#deliveries = this.#deliveries.filter((_, i) => !gone.has(i));
    const items = this.#deliveries.map((delivery) => this.#itemOf(delivery, leaseMs));
    this.#hasBegun = true;
    return items;
  }

  /** After `begin`, the handler may have seen the messages, so they are left until their visibility timeout ends. */
  async release(): Promise<void> {
    if (!this.#hasBegun) await this.requeue(this.#deliveries);
  }

  /** Requeues messages without counting the receive. */
  async requeue(deliveries: readonly Delivery[]): Promise<void> {
    if (deliveries.length === 0) return;
    await this.#services.broker.settle({ tokens: deliveries, settlement: requeue('unsent') });
  }

  /** Reports the result of an invocation as one `delivered` event for each message. `failureOf` tells why the response fails a message. */
  report(
    items: readonly Item[],
    invocation: Completed,
    failureOf?: (item: Item) => string | undefined,
  ): void {
    const { broker, clock, events } = this.#services;
    const place = events.isObserved ? events.placeNamed(broker.resolve(this.#queue.channel)) : undefined;
    if (place === undefined) return;
    const attemptsMax = broker.queueStats(this.#queue.channel)?.settings.deadLetter?.maxReceiveCount;
    for (const item of items) {
      const { message, receiveCount } = item.delivery;
      events.report({
        event: 'delivered',
        at: clock.now(),
        resource: place.resource,
        messageId: place.view.idOf(message),
        consumer: this.#consumer,
        attempt: receiveCount,
        status: invocation.status,
        reason: reasonOf(invocation, receiveCount, attemptsMax) ?? failureOf?.(item),
        content: () => place.view.contentOf(message),
      });
    }
  }

  async delete(items: readonly Item[]): Promise<void> {
    if (items.length === 0) return;
    const receipts = items.map((item) => this.#receiptOf(item));
    await deleteAll(this.#call, this.#queue, receipts);
  }

  async changeVisibility(items: readonly Item[], seconds: number): Promise<void> {
    const changes = items.map((item) => ({ receipt: this.#receiptOf(item), seconds }));
    await changeAll(this.#call, this.#queue, changes);
  }

  /** The first message always fits, or it would block the queue. */
  #makeRoom(record: SqsRecord): boolean {
    const bytes = this.#bytes + Buffer.byteLength(JSON.stringify(record)) + 1;
    this.#isAtPayloadLimit = bytes > PAYLOAD_BYTES_MAX && this.#bytes > EMPTY_EVENT_BYTES;
    this.#bytes = bytes;
    return !this.#isAtPayloadLimit;
  }

  #itemOf(delivery: Delivery, leaseMs: number): Item {
    return { delivery, record: sqsRecord(this.#services, this.#queue, delivery, leaseMs) };
  }

  #receiptOf({ record }: Item): Receipt {
    return readReceipt(this.#call, this.#queue, { ReceiptHandle: record.receiptHandle });
  }
}

/** Undefined for an invocation that succeeded. */
function reasonOf(
  invocation: Completed,
  attempt: number,
  attemptsMax: number | undefined,
): string | undefined {
  if (invocation.kind === 'succeeded') return undefined;
  return (
    invocation.kind === 'failed' ? postDetails(invocation, attempt, attemptsMax) : waitDetails(invocation)
  ).reason;
}
