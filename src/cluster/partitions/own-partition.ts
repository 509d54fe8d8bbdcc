import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import type { BatchLogs } from '../../core/batch-types.ts';
import type { OpenBroker } from '../../core/broker.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Commit, CommitResult } from '../../core/commit-types.ts';
import { BrokerError, isOutage, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import type { AcquiredLock, AcquireRequest, GroupLocks } from '../../core/lock-types.ts';
import type * as logs from '../../core/log-types.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { notLeader } from '../../core/ports/leadership.ts';
import type { AdmitRequest, SendOptions } from '../../core/send-types.ts';
import type * as queues from '../../core/queue-types.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import type { HeldNames } from '../catalog/held-names.ts';
import type { ChannelKind } from '../catalog/records.ts';
import type { AcquiredLeadership } from '../contract.ts';
import type { Patience } from '../held-calls.ts';
import type { NodeProblems } from '../problems.ts';
import { problemIn } from './unknown-channels.ts';
import { Reconciler, type ReconcilerParts } from './reconciler.ts';
import { AdmissionGate, type Need } from './admission-gate.ts';
import type { Extensions } from './extensions.ts';
import { LateConsumer, LateSubscription, type Reach } from './late-readers.ts';
import { outboxTargetsOf } from './outbox-targets.ts';
import {
  NotHere,
  type ChannelStats,
  type Claim,
  type ConsumerPlace,
  type ClaimAnswer,
  type LedPartition,
  type PlacedConsumeRequest,
} from './partition.ts';
import type { Opened } from './replica.ts';
import { callBatches, routedBatches } from './routed-batches.ts';
import { ownChannelsOf, routedLocks } from './routed-locks.ts';
import { ChannelCalls, type ChannelCall } from '../../core/channel-calls.ts';
import { TakeOver, type TakeOverParts } from './take-over.ts';
import { mayUseUpLimit, requeue } from '../../core/lease-ends.ts';
import type { LeaseHolder, NodeLeases } from '../../core/reclaim-types.ts';
import { once, recall, RESULTS, type ResultCodec } from './once.ts';
import type { CallNumber } from '../../core/call-types.ts';
import { ExpiryRounds, type ExpiryRoundsParts } from './expiry-rounds.ts';

export interface OwnPartitionParts extends Pick<ReconcilerParts, 'generation'>, ExpiryRoundsParts, Patience {
  readonly access: CatalogAccess;
  readonly heldNames: HeldNames;
  readonly extensions: Extensions;
  readonly problems?: NodeProblems | undefined;
  /** Called after each reconciler round, when more channels may be ready to serve. */
  readonly changed: () => void;
  readonly askNodes: TakeOverParts['askNodes'];
  readonly log: Log;
}

const EVERYTHING: Need = { kind: 'queue', of: [], all: true };

/**
 * The lease holder for the leader's own node. Its deliveries cross no link and have reached their clients, so a lease that
 * runs out has simply expired.
 */
function ownHolder(node: string): LeaseHolder {
  return { node, causeOfExpiry: () => 'expired' };
}

/** A partition that this node leads, as called by the node's own facade and by other nodes. */
export class OwnPartition extends ChannelCalls implements LedPartition, Opened {
  readonly number: number;
  readonly broker: OpenBroker;
  readonly journal: Journal;
  readonly batches: BatchLogs;
  readonly groupLocks: GroupLocks;
  readonly leadership: AcquiredLeadership;
  readonly leases: NodeLeases;
  readonly expiryRounds: ExpiryRounds;
  isDraining = false;
  readonly #parts: OwnPartitionParts;
  readonly #reconciler: Reconciler | undefined;
  readonly #gate: AdmissionGate;
  readonly #takeOver: TakeOver;
  readonly #waitingConsumers = new Set<queues.ConsumeRequest>();
  /** Each consumer, with the callback that tells it that this node has stopped serving the partition. */
  readonly #consumers = new Map<queues.Consumer, (wasActive: boolean) => void>();
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();
  #hasEnded = false;

  constructor(opened: Opened, parts: OwnPartitionParts) {
    super();
    const { number: partition, broker } = opened;
    this.number = partition;
    this.broker = broker;
    this.journal = opened.journal;
    this.leadership = opened.leadership;
    this.leases = broker.nodeLeases;
    this.#parts = parts;
    for (const name of broker.logs('')) this.setFanOut(name);
    const onLogReconciled = (name: ChannelName): void => this.setFanOut(name);
    const onRoundEnd = (failure: unknown): void => {
      this.#report(failure);
      this.admitWaiting();
      parts.changed();
    };
    this.#reconciler =
      partition === CONTROLLER
        ? undefined
        : new Reconciler({ ...parts, partition, broker, onLogReconciled, onRoundEnd });
    this.#gate = new AdmissionGate({ ...parts, partition, reconciler: this.#reconciler });
    this.expiryRounds = new ExpiryRounds(parts);
    this.#takeOver = new TakeOver({ ...parts, leases: this.leases, onOver: () => this.expiryRounds.start() });
    const locks = routedLocks((channel, call) =>
      this.#pass({ kind: 'queue', of: [{ channel }] }, () => call(broker.groupLocks)),
    );
    this.groupLocks = { ...locks, acquire: (request) => this.#acquire(locks, request) };
    this.batches = routedBatches(
      (method, request) =>
        this.#store(request.call, RESULTS.value, { kind: 'log', of: [request] }, () =>
          callBatches(broker.batches, method, request),
        ),
      (request) => this.#pass({ kind: 'log', of: request.positions }, () => broker.batches.wait(request)),
    );
  }

  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Whether calls still wait for the nodes to reclaim what their clients hold. */
  get isTakingOver(): boolean {
    return !this.#takeOver.isOver;
  }

  /** Whether the channel matches the catalog. `name` must be neither an alias nor a message group. */
  has(kind: ChannelKind, name: ChannelName): boolean {
    return this.#reconciler?.has(kind, name) ?? true;
  }

  /** Admits waiting calls, for example when the catalog is current again. */
  admitWaiting(): void {
    this.#gate.admitWaiting();
  }

  onHoldEnded(): void {
    this.#gate.onHoldEnded();
  }

  /** Applies the fan-out targets that the connectors registered for a log. */
  setFanOut(log: ChannelName): void {
    if (this.broker.logStats(log)?.channel === log)
      this.broker.setFanOut(log, this.#parts.extensions.fanOuts.get(log) ?? []);
  }

  #report(failure: unknown): void {
    const { problems, log } = this.#parts;
    const subject = `channels of partition ${this.number}`;
    const problem = problemIn(failure);
    if (problem === undefined) problems?.clear(subject);
    else if (problems?.set(subject, problem) === true) log.error(problem.message);
  }

  drain(): void {
    this.isDraining = true;
    this.broker.drain();
  }

  /** Stops accepting calls. The code that opened the broker closes it. */
  end(): void {
    this.#hasEnded = true;
    this.#reconciler?.stop();
    this.#report(undefined);
    this.#gate.close();
    this.#takeOver.close();
    this.expiryRounds.close();
    this.#ended.resolve();
    // Read first, because cancelling the active consumer promotes the next one.
    const consumers = Array.from(this.#consumers, ([{ active }, ended]) => ({ active, ended }));
    for (const { active, ended } of consumers) ended(active);
  }

  #isOpen(need: Need): boolean {
    return this.#takeOver.isOver && this.#gate.isOpen(need);
  }

  #pass<T>(need: Need, call: () => Promise<T>, place?: ConsumerPlace): Promise<T> {
    if (this.#takeOver.isOver) return this.#gate.pass(need, call);
    return this.#takeOver.hold(() => this.#gate.pass(need, call), place);
  }

  /** A named group is refused only after a round, because its lock may be due, or its release may be waiting on another node. */
  async #acquire(locks: GroupLocks, request: AcquireRequest): Promise<AcquiredLock | undefined> {
    const lock = await locks.acquire(request);
    if (lock !== undefined || request.group === undefined) return lock;
    await this.expiryRounds.awaitNext(request.signal);
    // The locks that have waited for the same round end first.
    await nextTurn();
    return locks.acquire(request);
  }

  /**
   * Runs a call that stores messages. If the call is numbered, a retry gets the first attempt's result and stores nothing. The call fails
   * while an earlier failed call of the same node awaits its retry, so that the node's messages keep their order.
   */
  #store<T>(
    call: CallNumber | undefined,
    codec: ResultCodec<NoInfer<T>>,
    need: Need,
    run: () => Promise<T>,
  ): Promise<T> {
    const inTurn = (): Promise<T> => {
      if (call === undefined) return run();
      const { calls } = this.broker;
      // `once` found no stored result, but the call may since have waited for this leader to take over. During that wait, the
      // calling node may have handed in the journal entry of the first attempt.
      const stored = calls.of(call)?.stored;
      if (stored !== undefined) return recall(this, codec, stored);
      if (calls.takeTurn(call)) return run();
      return Promise.reject(new BrokerError('unavailable', 'An earlier write has failed', OUTCOME_UNKNOWN));
    };
    return once(this, call, codec, () => this.#pass(need, inTurn));
  }

  async reclaim(claim: Claim, holder: LeaseHolder = ownHolder(claim.node)): Promise<ClaimAnswer> {
    const { held, leased = [], settled, locks, underLocks, entries = [] } = claim;
    if (this.#hasEnded) throw new NotHere();
    this.leases.restoreEntries(entries);
    const unstored = [...leased, ...settled.flatMap(({ tokens }) => tokens)];
    this.leases.reclaim(holder, unstored, locks);
    this.leases.keepUnderLocks([...unstored, ...(underLocks ?? [])], underLocks === undefined ? [] : locks);
    const ended = this.leases.reclaim(holder, held, []);
    // Apply the claimed settlements, and ignore failures: the node's next `confirm` repeats them.
    for (const request of settled) this.#settleAgain(request).catch(() => undefined);
    return { isLate: !this.isTakingOver, ended };
  }

  async confirm(settled: readonly queues.SettleRequest[]): Promise<void> {
    await Promise.all(settled.map((request) => this.#settleAgain(request)));
    if (this.#hasEnded) throw new NotHere();
    await this.broker.flush();
    if (!this.leadership.held) throw notLeader();
  }

  /**
   * Applies a settlement that a node repeats. If it fails, for example because its target is missing, the messages are
   * requeued. No client waits for the outcome, so they would otherwise stay in flight.
   */
  #settleAgain(request: queues.SettleRequest): Promise<unknown> {
    // Bypass the take-over. The settlement is part of a claim, and the take-over waits for the claims.
    const settle = (one: queues.SettleRequest): Promise<unknown> =>
      this.#hasEnded
        ? Promise.reject(new NotHere())
        : once(this, one.call, RESULTS.settle, () => this.#settle(one));
    return settle(request).catch((caught: unknown) => {
      if (isOutage(caught)) throw caught;
      return settle({ tokens: request.tokens, settlement: requeue('interrupted') });
    });
  }

  send(messages: readonly OutgoingMessage[], options: SendOptions): Promise<readonly queues.SendOutcome[]> {
    const events = options.append;
    const all = events !== undefined && events.length > 0;
    const need: Need = { kind: 'queue', of: messages, anywhere: options.together === true, all, events };
    // Dispatch early only for a numbered call. Without a number, the next leader could not recognize the repeat of a send
    // whose message has been delivered.
    const checked =
      options.early === true && options.call === undefined ? { ...options, early: false } : options;
    return this.#store(options.call, RESULTS.send, need, () => this.broker.send(messages, checked));
  }

  async admit(request: AdmitRequest): Promise<void> {
    const need: Need = {
      kind: 'queue',
      of: request.queues,
      anywhere: true,
      all: request.logs.length > 0,
      events: request.logs,
    };
    await this.#pass(need, () => this.broker.admit(request));
  }

  receive(request: queues.ReceiveRequest): Promise<readonly queues.Delivery[]> {
    return this.#pass({ kind: 'queue', of: [request] }, () => this.broker.receive(request));
  }

  consume(request: PlacedConsumeRequest): queues.Consumer {
    const need: Need = { kind: 'queue', of: [request] };
    if (this.#isOpen(need)) return this.#consume(request);
    this.#waitingConsumers.add(request);
    const reach: Reach<(late: queues.ConsumeRequest) => queues.Consumer> = (begin) =>
      this.#pass(need, async () => begin((late) => this.#consume(late)), request.place).finally(() =>
        this.#waitingConsumers.delete(request),
      );
    return new LateConsumer(request, { reach, goesOn: () => false });
  }

  /** Whether the queue's stats lack consumers that have yet to be accepted or refused. */
  awaitsConsumers(queue: ChannelName): boolean {
    if (this.isTakingOver) return true;
    for (const { channel } of this.#waitingConsumers) if (channel === queue) return true;
    return false;
  }

  #selectorOf({ selector, selectorSource }: queues.ConsumeRequest): queues.MessageSelector | undefined {
    if (selectorSource === undefined) return selector;
    const { compileSelector } = this.#parts.extensions;
    if (compileSelector !== undefined) return compileSelector(selectorSource);
    throw new BrokerError(
      'precondition',
      "The queue's leader cannot apply a selector. Enable the same protocols on all nodes",
    );
  }

  #consume(request: queues.ConsumeRequest): queues.Consumer {
    const inner: queues.Consumer = this.broker.consume({
      ...request,
      selector: this.#selectorOf(request),
      onCancel: (reason) => {
        this.#consumers.delete(inner);
        request.onCancel(reason);
      },
    });
    const cancel = (): void => {
      this.#consumers.delete(inner);
      inner.cancel();
    };
    let wasActive: boolean | undefined;
    this.#consumers.set(inner, (active) => {
      wasActive = active;
      cancel();
      request.onCancel(new NotHere());
    });
    return {
      get isLoading() {
        return inner.isLoading;
      },
      get active() {
        return wasActive ?? inner.active;
      },
      grant: (messages, bytes) => inner.grant(messages, bytes),
      cancel,
    };
  }

  /**
   * Most settlements bypass the admission gate, because a lease token needs no catalog and settling frees
   * space. A move or reject waits, because the catalog says where the target queue is. All wait while the node lease is in doubt.
   */
  settle(request: queues.SettleRequest): Promise<queues.SettleResult> {
    if (this.#hasEnded) return Promise.reject(new NotHere());
    return once(this, request.call, RESULTS.settle, () =>
      this.#takeOver.passSettlement(request.tokens, () => this.#settle(request)),
    );
  }

  #settle(request: queues.SettleRequest): Promise<queues.SettleResult> {
    const { tokens, settlement } = request;
    // If the queue's settings are still out of date when the settlement must run, requeue its messages instead. The old
    // settings may lack a dead-letter queue.
    const settle = (): Promise<queues.SettleResult> =>
      this.broker.settle(
        this.#lacksSettings(request)
          ? { ...request, settlement: requeue('interrupted'), report: undefined }
          : request,
      );
    const needsOwnQueues = settlement.kind === 'reject' || this.#lacksSettings(request);
    const of = settlement.kind === 'move' ? [settlement] : needsOwnQueues ? tokens : [];
    return of.length === 0 && this.leadership.held
      ? settle()
      : this.#gate.pass({ kind: 'queue', of, anywhere: true, mustRun: true }, settle);
  }

  /** Whether the settlement could dead-letter a message while its queue's settings here may be older than the catalog's. */
  #lacksSettings({ tokens, settlement }: queues.SettleRequest): boolean {
    const { access } = this.#parts;
    if (settlement.kind === 'reject' && !access.isCurrent) return true;
    if (this.#reconciler?.isDone !== false) return false;
    const mayDeadLetter =
      settlement.kind === 'reject' || (settlement.kind === 'nack' && mayUseUpLimit(settlement));
    return (
      mayDeadLetter &&
      tokens.some(({ channel }) => !this.has('queue', access.catalog.baseOf(channel) ?? channel))
    );
  }

  commit(commit: Commit): Promise<CommitResult> {
    const of = [...ownChannelsOf(commit), ...(commit.sends ?? [])];
    return this.#store(commit.call, RESULTS.commit, { kind: 'queue', of, anywhere: true }, () =>
      this.broker.commit(commit),
    );
  }

  protected route(call: ChannelCall): Promise<unknown> {
    const run = (): Promise<unknown> => call.runOn(this.broker);
    const of = call.targets.map((channel) => ({ channel }));
    return this.#pass({ kind: call.kind, of: [call] }, () =>
      of.length === 0 ? run() : this.#pass({ kind: 'queue', of, anywhere: true }, run),
    );
  }

  append(
    events: readonly OutgoingMessage[],
    { call }: logs.AppendOptions = {},
  ): Promise<readonly logs.AppendResult[]> {
    return this.#store(call, RESULTS.append, { kind: 'log', of: events, all: true }, () =>
      this.broker.append(events, { call }),
    );
  }

  subscribe(request: logs.SubscribeRequest): logs.LogSubscription {
    const need: Need = { kind: 'log', of: [request] };
    const subscribe = (): logs.LogSubscription => this.broker.subscribe(request);
    if (this.#isOpen(need)) return subscribe();
    return new LateSubscription((begin) => this.#pass(need, async () => begin(subscribe)));
  }

  stats(channels: readonly ChannelName[]): Promise<ChannelStats> {
    const { broker } = this;
    const read = async (): Promise<ChannelStats> => {
      await broker.refresh(channels);
      if (!this.leadership.held) throw notLeader();
      return {
        queues: channels.flatMap((name) => broker.queueStats(name, true) ?? []),
        logs: channels.flatMap((name) => broker.logStats(name) ?? []),
      };
    };
    // A channel that cannot be created has no stats, and must not block the stats of the others.
    const isStuck = this.#reconciler?.isStuck === true;
    return this.#pass({ ...EVERYTHING, all: !isStuck }, read);
  }

  async acceptOutboxMessages(batch: Uint8Array): Promise<void> {
    const need: Need = { ...EVERYTHING, outboxTargets: outboxTargetsOf(batch) };
    await this.#pass(need, () => this.broker.acceptOutboxMessages(batch));
  }
}
