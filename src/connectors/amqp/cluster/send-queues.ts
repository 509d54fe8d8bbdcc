import { HELD_MESSAGE_BYTES } from '../../../base/memory/holder.ts';
import type { PublishGrant } from '../../../core/access/grants.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { CONTROLLER } from '../../../core/ports/peer-partitions.ts';
import { ON_CONTROLLER, type Placement } from '../../../core/ports/placement.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import type { NewMessages } from '../../../core/send-types.ts';
import { AMQP_LIMITS } from '../config.ts';
import type { SendingClient, PartitionedSender } from '../channel/cluster-ports.ts';
import { withoutDeletedStreams } from '../tracing/dropped-copies.ts';
import { CLUSTER_LIMITS } from './limits.ts';
import { isInterrupted, type Retries } from './retries.ts';

/** What one call stores in one partition. */
class Batch {
  readonly messages: OutgoingMessage[] = [];
  readonly events: OutgoingMessage[] = [];
  readonly outcomes = Promise.withResolvers<readonly SendOutcome[]>();
  readonly options: NewMessages;
  bytes = 0;

  constructor(options: NewMessages) {
    this.options = options;
  }

  takes({ form }: NewMessages): boolean {
    const hasRoom =
      this.messages.length + this.events.length < AMQP_LIMITS.batchMessages &&
      this.bytes < AMQP_LIMITS.batchBytes;
    return hasRoom && form === this.options.form;
  }
}

/**
 * Stores the publishes of one connection in several partitions. Each partition has one call under way, so a call that has to be repeated
 * is not overtaken: one that finds no room, or whose outcome the cluster does not know. The other partitions are not held up.
 */
export class SendQueues implements PartitionedSender {
  pendingBytes = 0;
  readonly #placement: Placement;
  readonly #retries: Retries;
  readonly #host: SendingClient;
  readonly #grant: PublishGrant;
  /** The batches that wait, for each partition that has a call under way. */
  readonly #waiting = new Map<number, Batch[]>();
  readonly #blocked = new Set<Batch>();
  #hasClientLeft = false;

  constructor(placement: Placement, retries: Retries, host: SendingClient, grant: PublishGrant) {
    this.#placement = placement;
    this.#retries = retries;
    this.#host = host;
    this.#grant = grant;
  }

  get isBlocked(): boolean {
    return this.#blocked.size > 0;
  }

  stop(): void {
    this.#hasClientLeft = true;
  }

  send(messages: readonly OutgoingMessage[], options: NewMessages): Promise<readonly SendOutcome[]> {
    const placement = this.#placement;
    // The controller never moves away from a serving node, so calls to it may overlap, as on a single node.
    const isDirect =
      this.#waiting.size === 0 &&
      placement.owns(ON_CONTROLLER) &&
      messages.every(
        ({ channel }, i) =>
          channel === messages[i - 1]?.channel || placement.partitionOf({ queue: channel }) === CONTROLLER,
      ) &&
      (options.append ?? []).every(({ channel }) => placement.partitionOf({ log: channel }) === CONTROLLER);
    return isDirect ? this.#grant.send(messages, options) : this.#enqueue(messages, options);
  }

  async #enqueue(
    messages: readonly OutgoingMessage[],
    { append = [], ...options }: NewMessages,
  ): Promise<readonly SendOutcome[]> {
    const placement = this.#placement;
    const idle: number[] = [];
    const batches = new Set<Batch>();
    const batchFor = (partition: number, { body, origin, copyOf }: OutgoingMessage): Batch => {
      let queue = this.#waiting.get(partition);
      if (queue === undefined) {
        this.#waiting.set(partition, (queue = []));
        idle.push(partition);
      }
      let batch = queue.at(-1);
      // The copies of one publish stay together, so that its body is stored once.
      const isCopy =
        batch !== undefined &&
        batches.has(batch) &&
        copyOf !== undefined &&
        batch.bytes < AMQP_LIMITS.widePublishBytes &&
        batch.messages.length < AMQP_LIMITS.widePublish;
      if (batch === undefined || !(isCopy || batch.takes(options))) queue.push((batch = new Batch(options)));
      const bytes = body.length + (origin?.bytes.length ?? 0) + HELD_MESSAGE_BYTES;
      batch.bytes += bytes;
      this.pendingBytes += bytes;
      batches.add(batch);
      return batch;
    };
    let partition = 0;
    const places = messages.map((message, i) => {
      if (message.channel !== messages[i - 1]?.channel)
        partition = placement.partitionOf({ queue: message.channel });
      const batch = batchFor(partition, message);
      return { batch, at: batch.messages.push(message) - 1 };
    });
    for (const event of append)
      batchFor(placement.partitionOf({ log: event.channel }), event).events.push(event);
    for (const one of idle) void this.#run(one);
    const outcomes = new Map(
      await Promise.all(Array.from(batches, async (one) => [one, await one.outcomes.promise] as const)),
    );
    return places.map(({ batch, at }) => outcomes.get(batch)?.[at] as SendOutcome);
  }

  async #run(partition: number): Promise<void> {
    const queue = this.#waiting.get(partition) ?? [];
    for (let batch = queue.shift(); batch !== undefined; batch = queue.shift())
      await this.#store(batch).then(batch.outcomes.resolve, batch.outcomes.reject);
    this.#waiting.delete(partition);
  }

  async #store(batch: Batch): Promise<readonly SendOutcome[]> {
    const { messages } = batch;
    let append: readonly OutgoingMessage[] = batch.events;
    try {
      for (;;) {
        append = withoutDeletedStreams(this.#host, append);
        const options = this.#host.isLeaving === true ? whileLeaving(batch.options) : batch.options;
        try {
          const outcomes = await this.#grant.send(
            messages,
            append.length === 0 ? options : { ...options, append, early: false },
          );
          if (!outcomes.every(({ ok }) => ok)) await this.#awaitDeletions(messages, outcomes);
          return outcomes;
        } catch (caught) {
          await this.#beforeRetry(batch, BrokerError.from(caught), append);
        }
      }
    } finally {
      this.pendingBytes -= batch.bytes;
      this.#host.updateReading?.();
      if (this.#blocked.delete(batch)) {
        this.#host.memory?.release('unsettled', batch.bytes);
        if (!this.isBlocked) this.#host.onBlocked?.(undefined);
      }
    }
  }

  /** Throws the error if the call must not be repeated. */
  async #beforeRetry(batch: Batch, error: BrokerError, events: readonly OutgoingMessage[]): Promise<void> {
    const isGone = ({ channel }: OutgoingMessage): boolean =>
      this.#host.broker.logStats(channel) === undefined;
    const lacksStream = error.kind === 'not-found' && events.length > 0;
    if (lacksStream && (await this.#hearsSoon(() => events.some(isGone)))) return;
    const isTransient = error.kind === 'unavailable' || lacksStream;
    const isAbandoned = this.#hasClientLeft && error.errorCode !== 'outcome-unknown';
    if (!isTransient || isAbandoned || this.#retries.isStopped) throw error;
    const lacksRoom = error.kind === 'unavailable' && !isInterrupted(error);
    if (lacksRoom && !this.#blocked.has(batch)) {
      this.#host.memory?.charge('unsettled', batch.bytes);
      if (this.#blocked.add(batch).size === 1) this.#host.onBlocked?.(error.message);
    }
    await this.#retries.pause(CLUSTER_LIMITS.retryMs);
  }

  /** A copy for a deleted queue is no failure of its publish, but this node must have heard of the deletion to know that. */
  async #awaitDeletions(
    messages: readonly OutgoingMessage[],
    outcomes: readonly SendOutcome[],
  ): Promise<void> {
    const missed = messages.filter(
      (_, i) => outcomes[i]?.ok === false && outcomes[i].error.kind === 'not-found',
    );
    const isKnown = ({ channel }: OutgoingMessage): boolean =>
      this.#host.broker.queueStats(channel) !== undefined;
    await this.#hearsSoon(() => !missed.some(isKnown));
  }

  /** A partition may apply a deletion before this node hears of it. */
  async #hearsSoon(hasHeard: () => boolean): Promise<boolean> {
    const { deletionLagMs, retryMs } = CLUSTER_LIMITS;
    for (let ms = 0; ms < deletionLagMs && !hasHeard(); ms += retryMs) await this.#retries.pause(retryMs);
    return hasHeard();
  }
}

/** A leaving node cannot hold a batch until an alarm ends. Only a shovel's batch still has to meet the storage quotas. */
function whileLeaving(options: NewMessages): NewMessages {
  const isChecked = options.form === 'checked-send' || options.form === 'leaving-send';
  return { ...options, form: isChecked ? 'leaving-send' : 'shovel' };
}
