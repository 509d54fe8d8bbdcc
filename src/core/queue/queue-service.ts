import { SystemIds, type IdSource } from '../../base/ids.ts';
import type { DeadlineSource } from '../../base/scheduler.ts';
import { runAtOnce, runInSlices, type Steps } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import { isInternal, type ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { OutgoingMessage } from '../message.ts';
import { isFarBehind } from './state/backlog.ts';
import { notLeader } from '../ports/leadership.ts';
import { Browser } from './browse/browser.ts';
import { peek } from './browse/peek.ts';
import { statsOf } from './inspect/stats.ts';
import { applySettings } from './state/settings-changes.ts';
import { Commits } from './commit/commits.ts';
import { ChosenDeliveries } from './dispatch/chosen-deliveries.ts';
import { LockService } from './locks/lock-service.ts';
import { LockWaits } from './locks/lock-waits.ts';
import { Admission } from './enqueue/admission.ts';
import type { LogPort } from './enqueue/plan.ts';
import { Enqueuer } from './enqueue/enqueuer.ts';
import { Executor } from './enqueue/execution.ts';
import { FORMS, type Form } from './enqueue/forms.ts';
import { abandonArrival, landArrival } from './enqueue/landing.ts';
import type { SendOptions } from '../send-types.ts';
import { Bodies } from './state/bodies.ts';
import type { ChannelIds } from './channels.ts';
import { COUNTED_EVENTS } from './state/counted-events.ts';
import { Channels } from './channels.ts';
import { DeadLetters } from './dead-letter/dead-letters.ts';
import { Effects } from './state/effects.ts';
import type { GroupedQueue } from './state/grouped-queue.ts';
import type { Queue } from './state/queue.ts';
import { Dispatcher } from './dispatch/dispatcher.ts';
import type { EarlyDelivery } from './state/early-deliveries.ts';
import { LapsedLeases } from './settle/lapsed-leases.ts';
import type { DeadLetterLogs } from './dead-letter/dead-letter-routes.ts';
import { PendingDeadLetters, type Destination } from './dead-letter/pending-dead-letters.ts';
import { Mover } from './dead-letter/mover.ts';
import { PostponedQueues } from './limits/postponed-queues.ts';
import { QueueLimits } from './limits/queue-limits.ts';
import { Purger } from './settle/purger.ts';
import { Returns } from './settle/returns.ts';
import { Settlements } from './settle/settlements.ts';
import { Sweeper } from './settle/sweeper.ts';
import { UnansweredSettlements } from './settle/unanswered-settlements.ts';
import type { QueueStats } from '../queue-stats-types.ts';
import type {
  Consumer,
  ConsumeRequest,
  Delivery,
  LeaseToken,
  PeekedMessage,
  PeekOptions,
  PurgeResult,
  PurgeScope,
  QueueSettings,
  ReceiveRequest,
  SendOutcome,
  SettleRequest,
  SettleResult,
} from '../queue-types.ts';
import { reportRemoval } from './reports/drops.ts';
import { HeldLeases } from './settle/held-leases.ts';
import { OverdueLeases } from './settle/overdue-leases.ts';

/** All operations on queues of one partition. */
export class QueueService {
  readonly #core: CoreContext;
  readonly channels: Channels;
  readonly admission: Admission;
  readonly executor: Executor;
  readonly bodies: Bodies;
  readonly #enqueuer: Enqueuer;
  readonly dispatcher: Dispatcher;
  readonly #settlements: Settlements;
  readonly #unanswered: UnansweredSettlements;
  readonly #lapsed: LapsedLeases;
  readonly returns: Returns;
  readonly #limits: QueueLimits;
  readonly #sweeper: Sweeper;
  readonly #purger: Purger;
  readonly deadLetters: DeadLetters;
  readonly browser: Browser;
  readonly pendingDeadLetters: PendingDeadLetters;
  readonly locks: LockService;
  readonly chosen: ChosenDeliveries;
  readonly commits: Commits;
  readonly heldLeases: HeldLeases;
  /** The sends that are being written and take the place of deliveries. Each has its messages and its acks. */
  readonly #moves = new Set<readonly (readonly { readonly channel: ChannelName }[])[]>();

  constructor(core: CoreContext, ids: ChannelIds, lockIds: IdSource = new SystemIds()) {
    this.#core = core;
    const channels = new Channels(core, ids);
    const effects = new Effects(core.pipeline);
    const bodies = new Bodies(core);
    const underWay = new PendingDeadLetters(core);
    const lapsed = new LapsedLeases(core.queues);
    const overdue = new OverdueLeases(core);
    const admission = new Admission(core, channels);
    const executor = new Executor(core);
    const mover = new Mover(core, { admission, executor, channels, effects, bodies, underWay, lapsed });
    const deadLetters = new DeadLetters(core, { admission, channels, effects, bodies, mover, underWay });
    this.pendingDeadLetters = underWay;
    this.deadLetters = deadLetters;
    this.channels = channels;
    this.bodies = bodies;
    this.admission = admission;
    this.executor = executor;
    const postponed = new PostponedQueues((groupedQueue) => {
      core.queues.touch(groupedQueue);
      this.dispatcher.serveDirty();
    });
    const limits = new QueueLimits(core, deadLetters.takeEvictions(), postponed);
    this.#limits = limits;
    core.queues.connectLimits(limits);
    const dispatcher = new Dispatcher(core, { channels, bodies, effects, deadLetters, limits, postponed });
    this.dispatcher = dispatcher;
    this.#enqueuer = new Enqueuer(core, { channels, deadLetters, admission, dispatcher, executor });
    this.#lapsed = lapsed;
    const serveDirty = (): void => dispatcher.serveDirty();
    this.browser = new Browser(core, { channels, bodies, effects, mover, limits, serveDirty });
    const returns = new Returns(core, { effects, deadLetters, limits, lapsed, admission: this.admission });
    this.returns = returns;
    this.#sweeper = new Sweeper(core, { limits, returns, overdue });
    this.#purger = new Purger(core, {
      channels,
      effects,
      serveDirty,
      sweeper: this.#sweeper,
      admission: this.admission,
    });
    this.#settlements = new Settlements(core, { effects, deadLetters, mover, lapsed, returns, overdue });
    this.#unanswered = new UnansweredSettlements(core, {
      slotOf: (token) => this.#settlements.slotOf(token),
      settle: (request) => this.settle(request),
    });
    const shared = { channels, bodies, effects, deadLetters, limits, serveDirty, waits: new LockWaits(core) };
    this.locks = new LockService(core, { ...shared, returns, ids: lockIds });
    this.heldLeases = new HeldLeases(core, { effects, returns, locks: this.locks, overdue });
    this.chosen = new ChosenDeliveries(core, shared);
    const writers = { admission, executor, enqueuer: this.#enqueuer, settlements: this.#settlements };
    this.commits = new Commits(core, { ...shared, ...writers });
    dispatcher.serveLocks = (groupedQueue, locks) => {
      const stop = this.chosen.serve(groupedQueue, locks);
      this.locks.serve(groupedQueue, locks);
      return stop;
    };
    core.scheduler.add(this.#deadlineSource());
    core.scheduler.add(this.#retentionSource());
    core.scheduler.add(core.queues.dedupIds.source((id) => core.queues.byId.get(id)?.groupedQueue));
  }

  /** Enables dead-lettering to logs, and events in the entry of a send. */
  connectLogs(logs: DeadLetterLogs, port: LogPort): void {
    this.deadLetters.logs = logs;
    this.#enqueuer.logPort = port;
  }

  #retentionSource(): DeadlineSource {
    const { retention, byId } = this.#core.queues;
    const retire = (now: number): void => {
      for (let id = retention.pop(now); id >= 0; id = retention.pop(now)) {
        const groupedQueue = byId.get(id)?.groupedQueue;
        if (groupedQueue !== undefined && groupedQueue.settings.retentionMs > 0)
          this.#sweeper.checkRetention(groupedQueue, now);
      }
    };
    return { deadlines: retention, run: retire };
  }

  #deadlineSource(): DeadlineSource {
    const core = this.#core;
    const { deadlines } = core.queues;
    const sweep = (now: number): void => {
      this.#sweeper.sweep(now);
      this.dispatcher.serveDirty();
    };
    // A sweep writes records, so it waits while the journal is far behind.
    return { deadlines, run: sweep, isSuspended: () => isFarBehind(core) };
  }

  // These methods are not async, which saves one promise per call.
  send(
    messages: readonly OutgoingMessage[],
    options: SendOptions,
    form: Form,
  ): Promise<readonly SendOutcome[]> {
    if (
      messages.length === 0 &&
      options.positions === undefined &&
      (options.append?.length ?? 0) + (options.acks?.length ?? 0) === 0
    )
      return Promise.resolve([]);
    const { admission } = this;
    const deletion =
      admission.deletionToAwait(form, messages) ?? admission.deletionToAwait(form, options.append);
    if (deletion !== undefined)
      return deletion.then(() =>
        this.#core.leadership.held ? this.send(messages, options, form) : Promise.reject(notLeader()),
      );
    try {
      const sent = this.#enqueuer.send(messages, options, form);
      if (options.acks !== undefined) this.#trackMove(messages, options.acks, sent);
      this.dispatcher.serveDirty();
      return sent;
    } catch (caught) {
      this.#core.calls.failed(options.call, caught);
      return Promise.reject(BrokerError.from(caught));
    }
  }

  #trackMove(
    messages: readonly OutgoingMessage[],
    acks: readonly LeaseToken[],
    sent: Promise<unknown>,
  ): void {
    if (acks.length === 0) return;
    const move = [messages, acks];
    const forget = (): void => void this.#moves.delete(move);
    this.#moves.add(move);
    sent.then(forget, forget);
  }

  /** Whether the id is in the queue's dedup window. False for a missing queue. */
  remembers(name: ChannelName, dedupId: string): boolean {
    const queue = this.channels.find(name);
    const { dedupIds } = this.#core.queues;
    return (
      queue !== undefined &&
      dedupIds.recall(queue.groupedQueue, dedupId, this.#core.clock.now()) !== undefined
    );
  }

  /** Enqueues a log's fan-out copies once they are durable. */
  land(slots: readonly number[], queues: readonly Queue[]): void {
    for (let i = 0; i < slots.length; i++)
      landArrival(this.#core, queues[i] as Queue, slots[i] as number, 'relay');
  }

  /** Discards a log's fan-out copies after their write failed. */
  abandon(slots: readonly number[], queues: readonly Queue[]): void {
    for (let i = slots.length - 1; i >= 0; i--)
      abandonArrival(this.#core, queues[i] as Queue, slots[i] as number);
  }

  receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    try {
      if (request.max < 1)
        throw new BrokerError(
          'invalid-argument',
          'The maximum number of messages to receive must be at least 1',
        );
      if (request.lock !== undefined) {
        const received = this.chosen.receiveLocked(request, request.lock);
        this.dispatcher.serveDirty();
        return received;
      }
      const place = this.channels.forConsumer(request.channel, request.createMissing === true);
      place.groupedQueue.lastReceiveAt = this.#core.clock.now();
      return this.dispatcher.receive(place, request);
    } catch (caught) {
      return Promise.reject(BrokerError.from(caught));
    }
  }

  consume(request: ConsumeRequest): Consumer {
    // Apply the pending settlements first, so that the new consumer gets the previous consumer's requeued messages before
    // any others.
    this.#unanswered.settleAll();
    return this.dispatcher.consume(this.channels.forConsumer(request.channel, false), request);
  }

  settle(request: SettleRequest): Promise<SettleResult> {
    try {
      const early = this.#settlements.earlyOf(request);
      if (early !== undefined) return this.#settleAfterWrite(early, request);
      if (request.late === true && this.#lapsed.isAnyArriving(request.tokens))
        return this.#settleAfter(
          (done) => this.#core.pipeline.whenDurable({ position: -1, commit: done, lose: done }),
          request,
        );
      const deletion =
        request.settlement.kind === 'move' &&
        this.admission.deletionToAwait(FORMS.settlement, [request.settlement]);
      if (deletion) return this.#settleAfter((done) => void deletion.then(done), request);
      const settled = this.#settlements.settle(request);
      // After a release, dispatch only in a microtask, so that the releasing consumers can grant credit and compete for the
      // messages too.
      if (request.settlement.kind === 'nack') this.dispatcher.serveSoon();
      else this.dispatcher.serveDirty();
      return settled;
    } catch (caught) {
      return Promise.reject(BrokerError.from(caught));
    }
  }

  /** Later messages can become durable in the same write as an early delivery, and must not overtake a requeue that waits for it. */
  #settleAfterWrite(early: EarlyDelivery, request: SettleRequest): Promise<SettleResult> {
    const settled = this.#settleAfter((done) => early.wait(done), request);
    if (request.settlement.kind !== 'nack') return settled;
    for (const channel of new Set(request.tokens.map((token) => token.channel))) {
      const queue = this.#core.queues.byName.get(channel);
      if (queue !== undefined) this.dispatcher.handOvers.add(queue.groupedQueue, settled);
    }
    return settled;
  }

  async #settleAfter(wait: (done: () => void) => void, request: SettleRequest): Promise<SettleResult> {
    await new Promise<void>((resolve) => wait(() => resolve()));
    return this.#core.leadership.held ? this.settle(request) : this.refuseToSettle(request);
  }

  /** Rejects a settlement because leadership is in doubt. See `UnansweredSettlements`. */
  refuseToSettle(request: SettleRequest): Promise<never> {
    this.#unanswered.add(request);
    return Promise.reject(notLeader());
  }

  deadLettersInto(name: ChannelName): Promise<void> | undefined {
    return this.pendingDeadLetters.awaited(this.#destinationOf(name));
  }

  /** See `Broker.refresh`. */
  pendingCounts(names: readonly ChannelName[]): Promise<void> | undefined {
    if (names.length === 0 || (this.pendingDeadLetters.isEmpty && this.#moves.size === 0)) return undefined;
    const counted = new Set(names.map((name) => this.#destinationOf(name)));
    const isMoving = [...this.#moves]
      .flat()
      .some((side) => side.some(({ channel }) => counted.has(this.#destinationOf(channel))));
    return this.pendingDeadLetters.awaitedAll([...counted], isMoving);
  }

  #destinationOf(name: ChannelName): Destination {
    return this.channels.find(name)?.groupedQueue ?? this.channels.resolve(name);
  }

  holds(token: LeaseToken): boolean {
    return this.#settlements.slotOf(token) >= 0;
  }

  peek(name: ChannelName, max: number, options: PeekOptions = {}): Promise<readonly PeekedMessage[]> {
    return peek({ core: this.#core, channels: this.channels, bodies: this.bodies }, name, max, options);
  }

  purge(name: ChannelName, scope: PurgeScope, isOneStep = false): Promise<PurgeResult> {
    return this.#purger.purge(name, scope, isOneStep);
  }

  /** Applies new settings in memory. The caller has journaled them. */
  update(groupedQueue: GroupedQueue, settings: QueueSettings): void {
    // A pause counts as a use until it ends.
    if (groupedQueue.settings.pausedAt !== undefined) groupedQueue.lastWaitEndedAt = this.#core.clock.now();
    applySettings(this.#core.queues, groupedQueue, settings);
    // The receives that wait in locked groups get their messages when a pause ends.
    for (const lock of groupedQueue.locks?.held ?? []) lock.wake();
    this.#core.queues.touch(groupedQueue);
  }

  /**
   * Deletes a queue and its groups in memory. The caller has journaled the deletion. Without `report`, as during replay, all
   * slots are released at once instead of in later ticks.
   */
  drop(groupedQueue: GroupedQueue, { report = false } = {}): void {
    this.dispatcher.cancelAll(groupedQueue);
    this.locks.forget(groupedQueue);
    this.#core.queues.groupStates.clear(groupedQueue);
    this.#lapsed.forget(groupedQueue);
    this.#limits.forget(groupedQueue);
    // Clear the counts of a queue that holds the broker's own state. A deleted queue's counts are added to the totals, which
    // never included such a queue.
    if (this.#core.events.holdsState({ channel: groupedQueue.base.name, settings: groupedQueue.settings }))
      for (const event of COUNTED_EVENTS) groupedQueue[event] = 0;
    const remove = (): void => {
      const releases = this.#core.queues.dropGroupedQueue(groupedQueue);
      if (releases === undefined) return;
      if (report) void this.#releaseLater(releases);
      else runAtOnce(releases);
    };
    const deleted = { dropReason: 'deleted', reason: 'the queue was deleted' } as const;
    if (report) reportRemoval(this.#core, groupedQueue, deleted, remove);
    else remove();
  }

  async #releaseLater(releases: Steps): Promise<void> {
    await nextTurn();
    await runInSlices(releases).catch((error: unknown) => {
      this.#core.log.error('Internal error while releasing the messages of a deleted queue', { error });
    });
  }

  stats(name: ChannelName, withActivity = false): QueueStats | undefined {
    const queue = this.channels.find(name);
    return queue && statsOf(this.#core, queue, withActivity);
  }

  /** See `Broker.channelNames`. */
  *unsortedNames(): Generator<ChannelName> {
    for (const { isGroup, name } of this.#core.queues.byName.values())
      if (!isGroup && !isInternal(name)) yield name;
  }

  names(prefix: string): readonly ChannelName[] {
    const out: ChannelName[] = [];
    for (const queue of this.#core.queues.byName.values()) {
      if (!queue.isGroup && queue.name.startsWith(prefix) && !isInternal(queue.name)) out.push(queue.name);
    }
    return out.sort();
  }
}
