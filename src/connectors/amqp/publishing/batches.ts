import { realTime, type Timer } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError, isOutage } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import type { PublishGroup } from '../channel/pending-publishes.ts';
import type { SessionBroker } from '../channel/host.ts';
import { AMQP_LIMITS } from '../config.ts';
import { queueLock } from '../topology/lock-names.ts';
import { isAppended, streamOf } from '../topology/stream-delays.ts';
import type { Queue } from '../model/types.ts';
import { dropCopy, NOT_STORED, QUEUE_DELETED, withoutDeletedStreams } from '../tracing/dropped-copies.ts';
import { reportRefusedCopy, type RefusalHost } from '../tracing/refused-publishes.ts';
import type { PublishRouter } from './router.ts';
import type { SendingClient, OpenSender, PartitionedSender } from '../channel/cluster-ports.ts';
import type { Commit } from '../channel/transaction.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import { BatchOrder } from './batch-order.ts';
import { builtAlready, storeFanOut } from '../../kit/fan-out/fan-out.ts';
import type { FanOutContext } from '../../kit/fan-out/part-writer.ts';
import type { PendingPublish } from './pending-publish.ts';
import { refusalCauseOf, type RefusalCause } from '../../../transport/publishes/refusal-causes.ts';

export interface BatchesHost extends RefusalHost, SendingClient {
  /** Set for a client without a connection, whose caller reports what is refused. */
  readonly isInProcess?: boolean;
  /** Only a shovel has it. See `SessionLine`. */
  readonly isMoving?: (() => boolean) | undefined;
  readonly broker: SessionBroker;
  readonly placement: Placement;
  readonly fanOuts: FanOutContext;
  readonly openSender: OpenSender | undefined;
  flushSoon(): void;
  onFailure(caught: unknown): void;
}

/** What goes to the broker in one call, and into one journal entry unless it `isWide`. */
class Batch {
  readonly publishes: PendingPublish[] = [];
  readonly messages: OutgoingMessage[] = [];
  /** Messages for streams, which are appended to their logs. */
  readonly events: OutgoingMessage[] = [];
  /** The publish of each of `messages`. */
  readonly owners: PendingPublish[] = [];
  /** The publish of each of `events`. */
  readonly eventOwners: PendingPublish[] = [];
  /** Bytes of bodies. */
  bytes = 0;
  /** Bytes of bodies and properties, counted once for each queue. */
  sentBytes = 0;
  /** It has one publish, whose copies may need several entries. */
  isWide = false;
  isFinished = false;
  /** Makes it a transaction: its messages and these acknowledgements are stored atomically. */
  commit:
    | (Pick<Commit, 'acks' | 'ledger'> & {
        readonly done: (isStored: boolean) => void;
        readonly fail: (error: BrokerError) => void;
      })
    | undefined;
}

/** RabbitMQ hands a message to a waiting consumer before the disk has it, and confirms it when the disk does. */
const EARLY = { form: 'checked-send', early: true } as const;
/** `Publisher` has asked the storage quotas about each publish of a client. A shovel waits for them instead. */
const CLIENT_FORMS = { ordinary: 'checked-send', passingAlarm: 'leaving-send' } as const;
const SHOVEL_FORMS = { ordinary: 'send', passingAlarm: 'shovel' } as const;

/**
 * Stores the routed publishes of one connection, and confirms them. All publishes of one socket read go to the broker in one call. While
 * the broker has no room, batches are held and retried in order, and the connection is blocked.
 */
export class Batches {
  /** Body bytes whose outcome is not known. */
  #bodyBytes = 0;
  readonly #host: BatchesHost;
  readonly #router: Pick<PublishRouter, 'grant'>;
  readonly #routeAgain: (publish: PendingPublish) => void;
  /** Made by its first publish, because one that waited for that would have left the CPU's caches. */
  #batch: Batch | undefined;
  readonly #order = new BatchOrder<Batch>((batch) => this.#begin(batch));
  readonly #held: Batch[] = [];
  #retry: Timer | undefined;
  #isStopped = false;
  #sender: PartitionedSender | undefined;

  /** `routeAgain` takes over a publish that has `orphans`, with its confirm number. */
  constructor(
    host: BatchesHost,
    router: Pick<PublishRouter, 'grant'>,
    routeAgain: (publish: PendingPublish) => void,
  ) {
    this.#routeAgain = routeAgain;
    this.#host = host;
    this.#router = router;
  }

  get pendingBytes(): number {
    return Math.max(this.#bodyBytes, this.#sender?.pendingBytes ?? 0);
  }

  get isBlocked(): boolean {
    return this.#held.length > 0 || this.#sender?.isBlocked === true;
  }

  get #passesAlarm(): boolean {
    return this.#host.isLeaving === true || this.#host.isMoving?.() === true;
  }

  /** The reason for `connection.blocked` during a resource alarm. As in RabbitMQ, a publish that stores nothing blocks too. */
  alarm(): string | undefined {
    return this.#passesAlarm ? undefined : this.#host.broker.resourceAlarm();
  }

  /** Adds a publish to the current batch. `copies[i]` is for its `queues[i]`, and each has `copyBytes`. */
  add(publish: PendingPublish, copies: readonly OutgoingMessage[], copyBytes: number): void {
    // A batch is confirmed as a whole, and one channel's confirms must not wait for the failover of another's queue.
    const { topology, vhost } = this.#host;
    const last = this.#batch?.publishes.at(-1);
    if (last !== undefined && last.channel !== publish.channel && topology.sharing.spreads(vhost.name))
      this.flush();
    const batch = (this.#batch ??= new Batch());
    this.#addTo(batch, publish, copies);
    batch.sentBytes += copyBytes * copies.length;
    const count = batch.messages.length + batch.events.length;
    if (count >= AMQP_LIMITS.batchMessages || batch.sentBytes >= AMQP_LIMITS.batchBytes) this.flush();
  }

  /** Adds a publish whose copies may need several journal entries. */
  addWide(publish: PendingPublish, copies: readonly OutgoingMessage[]): void {
    this.flush();
    const batch = new Batch();
    batch.isWide = true;
    this.#addTo(batch, publish, copies);
    this.#order.add(batch);
  }

  #addTo(batch: Batch, publish: PendingPublish, copies: readonly OutgoingMessage[]): void {
    const { queues } = publish;
    publish.group = publish.channel.publishes.begin();
    this.#bodyBytes += publish.content.body.length;
    batch.bytes += publish.content.body.length;
    batch.publishes.push(publish);
    for (let i = 0; i < copies.length; i++) {
      const copy = copies[i] as OutgoingMessage;
      const isEvent = isAppended(queues[i] as Queue, copy);
      (isEvent ? batch.events : batch.messages).push(copy);
      (isEvent ? batch.eventOwners : batch.owners).push(publish);
    }
  }

  /** Passes the current batch to the broker. */
  flush(): void {
    const batch = this.#batch;
    if (batch === undefined) return;
    this.#batch = undefined;
    this.#order.add(batch);
  }

  #begin(batch: Batch): void {
    if (this.#held.length === 0) this.#send(batch);
    else if (batch.commit !== undefined) this.#held.push(batch);
    else this.#hold(batch, this.alarm() ?? 'the broker has no room');
  }

  /** Stores a transaction after all earlier publishes. Rejects if its leader or one of its leases is gone. */
  commit({ messages, events, acks, ledger }: Commit): Promise<boolean> {
    this.flush();
    return new Promise((done, fail) => {
      const batch = new Batch();
      batch.messages.push(...messages);
      batch.events.push(...events);
      batch.commit = { acks, ledger, done, fail };
      this.#order.add(batch);
    });
  }

  /** Discards the held batches and stops retrying. */
  stop(): void {
    this.#isStopped = true;
    this.#sender?.stop();
    this.#retry?.cancel();
    // What waits behind a discarded batch must not take its place.
    const waiting = this.#held.length > 0 ? this.#order.takeWaiting() : [];
    for (const batch of [...this.#held.splice(0), ...waiting]) {
      const reason = `the connection closed while it was blocked: ${this.alarm() ?? 'the broker had no room'}`;
      this.#reportRefused([...batch.messages, ...batch.events], new BrokerError('unavailable', reason));
      this.#discard(batch, 'unavailable');
    }
  }

  #send(batch: Batch): void {
    if (batch.messages.length === 0 && batch.events.length === 0) {
      const alarm = this.alarm();
      if (alarm === undefined) this.#confirm(batch, true);
      // Deferred, so that the batch is held behind those that the broker is refusing in this tick.
      else setImmediate(() => this.#onRefused(batch, new BrokerError('unavailable', alarm)));
      return;
    }
    this.#store(batch).then(
      (outcomes) => {
        this.#markDeletedStreams(batch);
        this.#confirm(batch, outcomes.every(({ ok }) => ok) || this.#markRefused(batch, outcomes) === 0);
      },
      (caught: unknown) => this.#onRefused(batch, BrokerError.from(caught)),
    );
  }

  #store({ messages, events, commit, isWide }: Batch): Promise<readonly SendOutcome[]> {
    const { openSender, fanOuts } = this.#host;
    const direct = this.#router.grant;
    if (commit !== undefined) {
      const { acks } = commit;
      const source =
        acks.length > 0 ? ({ form: 'transaction', acks } as const) : ({ form: 'checked-send' } as const);
      return direct.send(messages, {
        ...source,
        append: withoutDeletedStreams(this.#host, events),
        allOrNothing: true,
      });
    }
    const grant = (this.#sender ??= openSender?.(this.#host, direct)) ?? direct;
    const passesAlarm = this.#passesAlarm;
    if (events.length === 0 && !passesAlarm && !isWide) return grant.send(messages, EARLY);
    const append = withoutDeletedStreams(this.#host, events);
    const forms = this.#host.isMoving === undefined ? CLIENT_FORMS : SHOVEL_FORMS;
    const options = { form: passesAlarm ? forms.passingAlarm : forms.ordinary, append };
    return isWide
      ? storeFanOut(fanOuts, direct, { ...builtAlready(messages), options })
      : grant.send(messages, options);
  }

  /** Writes the acks and nacks of a batch, and goes on with the next held one. */
  #confirm(batch: Batch, isAllStored: boolean): void {
    if (batch.isFinished) return;
    batch.isFinished = true;
    const { publishes } = batch;
    for (const { channel, returned } of publishes)
      if (returned !== undefined) channel.returnUnroutable(returned);
    for (let i = 0; i < publishes.length; i++) {
      const publish = publishes[i] as PendingPublish;
      const { channel, isStored } = publish;
      this.#bodyBytes -= publish.content.body.length;
      const isRoutedAgain = isStored && publish.orphans !== undefined;
      if (isRoutedAgain) this.#routeAgain(publish);
      else {
        publish.finish();
        if (publish.uncountedDrops > 0) this.#host.events.countDrops('deleted', publish.uncountedDrops);
      }
      if (!isRoutedAgain && publish.number > 0 && isStored) {
        channel.counts.confirmed++;
        this.#host.vhost.counts.confirmed++;
        channel.host.traffic.publishing.confirmed++;
      }
      if (publishes[i + 1]?.channel !== channel) channel.confirms?.flush();
      channel.publishes.end(publish.group as PublishGroup);
    }
    batch.commit?.done(isAllStored);
    this.#host.flushSoon();
    this.#host.updateReading?.();
    if (this.#held[0] === batch) this.#sendNextHeld(batch);
    this.#order.end();
  }

  #sendNextHeld(batch: Batch): void {
    this.#held.shift();
    this.#host.memory?.release('unsettled', batch.bytes);
    const next = this.#held.at(0);
    if (next !== undefined) this.#send(next);
    else this.#host.onBlocked?.(undefined);
  }

  /** An append has no outcome, so a stream that is gone by now counts as not having stored its copy. */
  #markDeletedStreams({ events, eventOwners }: Batch): void {
    for (const [i, owner] of eventOwners.entries()) {
      const copy = events[i] as OutgoingMessage;
      if (this.#host.vhost.queueOfChannel(copy.channel) === undefined) (owner.orphans ??= []).push(copy);
    }
  }

  /**
   * Fails the publishes whose copies were refused, and returns the number of such copies. As in RabbitMQ, a copy whose queue was deleted
   * meanwhile does not count, because a publisher that retried after a nack would duplicate the message in every other queue.
   */
  #markRefused({ messages, owners, commit }: Batch, outcomes: readonly SendOutcome[]): number {
    const isRolledBack = commit !== undefined && !outcomes.some(({ ok }) => ok);
    let count = 0;
    for (const [i, copy] of messages.entries()) {
      const outcome = outcomes[i];
      if (outcome?.ok !== false) continue;
      const owner = owners[i];
      if (isRolledBack || outcome.error.kind !== 'not-found' || queueExists(this.#host, copy.channel)) {
        const cause = refusalCauseOf(outcome.error);
        owner?.noteRefusal(cause);
        if (cause === 'queue-full') owner?.channel.onQueueFull?.(owner.number, copy.channel);
        // Without confirms, only the close tells the client to try again, here or on another node.
        if (owner?.number === 0 && isOutage(outcome.error)) this.#host.onFailure(outcome.error);
        this.#reportRefused([copy], outcome.error);
        count++;
        continue;
      }
      if (owner !== undefined) (owner.orphans ??= []).push(copy);
      // A shovel loses nothing if this was the only queue, because it keeps a message that is returned.
      if (copy.provenance?.isKept === true) {
        if (owner?.queues.length !== 1) dropCopy(this.#host, copy, QUEUE_DELETED);
      } else if (owner === undefined) this.#host.events.countRefusedCopy(outcome.error);
      else owner.uncountedDrops++;
    }
    return count;
  }

  #onRefused(batch: Batch, error: BrokerError): void {
    const cause = refusalCauseOf(error);
    for (const { channel } of batch.publishes) channel.ledger.noteRefusal(cause);
    batch.commit?.ledger.noteRefusal(cause);
    // A commit waits for room. It has already waited for a leader, and must not be repeated if its outcome is unknown.
    const endsCommit =
      batch.commit !== undefined &&
      (this.#host.placement.isPartitioned
        ? error.errorCode !== 'not-admitted'
        : error.errorCode === 'outcome-unknown');
    if (error.kind !== 'unavailable' || this.#isStopped || endsCommit) {
      this.#reportRefused([...batch.messages, ...batch.events], error);
      if (error.kind === 'lease-lost' || (endsCommit && isOutage(error))) batch.commit?.fail(error);
      else if (error.kind !== 'draining') this.#host.onFailure(error);
      this.#discard(batch, cause);
      return;
    }
    if (!this.#held.includes(batch)) this.#hold(batch, error.message);
    this.#retry ??= realTime(this.#host.clock).after(AMQP_LIMITS.blockedRetryMs, () => {
      this.#retry = undefined;
      const next = this.#held[0];
      if (next !== undefined) this.#send(next);
    });
  }

  #hold(batch: Batch, cause: string): void {
    const reason = `the connection is blocked, and the broker will try this message again: ${cause}`;
    this.#host.memory?.charge('unsettled', batch.bytes);
    this.#reportRefused([...batch.messages, ...batch.events], new BrokerError('unavailable', reason));
    if (this.#held.push(batch) === 1) this.#host.onBlocked?.(cause);
  }

  /** Finishes a batch of which nothing was stored. */
  #discard(batch: Batch, cause: RefusalCause): void {
    if (batch.isFinished) return;
    for (const copy of [...batch.messages, ...batch.events])
      if (copy.provenance?.isKept !== true) dropCopy(this.#host, copy, NOT_STORED);
    for (const publish of batch.publishes) if (publish.queues.length > 0) publish.noteDiscard(cause);
    this.#confirm(batch, false);
  }

  #reportRefused(copies: readonly OutgoingMessage[], error: BrokerError): void {
    if (this.#host.events.isObserved && this.#host.isInProcess !== true)
      for (const copy of copies) reportRefusedCopy(this.#host, copy, error);
  }
}

/** Whether the queue that a copy was sent to is neither gone nor being changed. */
function queueExists({ topology, vhost }: RefusalHost, channel: ChannelName): boolean {
  if (vhost.bridgeQueue?.queue.channel === channel) return true;
  const queue = vhost.queueOfChannel(channel) ?? vhost.queueOfChannel(streamOf(channel));
  return queue !== undefined && topology.settles(queueLock(vhost, queue.name)) === undefined;
}
