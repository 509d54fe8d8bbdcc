import { SystemIds } from '../base/ids.ts';
import { MemoryAccount } from '../base/memory/account.ts';
import { Scheduler, Timeouts } from '../base/scheduler.ts';
import type { BrokerStats, BrokerOptions } from './broker-types.ts';
import { DEFAULT_CORE_LIMITS, type CoreContext } from './core-context.ts';
import { BrokerError, shuttingDown } from './errors.ts';
import { LiveService } from './live/live-service.ts';
import { LogService } from './log/log-service.ts';
import type { OutboxRouter } from './outbox/outbox-router.ts';
import { isFarBehind } from './queue/state/backlog.ts';
import { readCheckpoint } from './recovery/checkpoint.ts';
import { Housekeeping } from './recovery/housekeeping.ts';
import { startMetering } from './recovery/metering.ts';
import { LiveExtents } from './records/live-extents.ts';
import { Pipeline } from './records/pipeline.ts';
import { raiseFormat } from './recovery/raise-format.ts';
import { Recovery } from './recovery/recovery.ts';
import { Snapshot } from './recovery/snapshot.ts';
import { RecordType, visitRecords } from './records/records.ts';
import { NO_PEERS } from './ports/live-peers.ts';
import { notLeader, UNCONTESTED } from './ports/leadership.ts';
import { MessageEvents } from './ports/observer.ts';
import { newFeaturesIn } from './ports/store-features.ts';
import { ChannelIds } from './queue/channels.ts';
import type { GroupedQueue } from './queue/state/grouped-queue.ts';
import { QueueService } from './queue/queue-service.ts';
import { QueueStore } from './queue/state/queue-store.ts';
import { Changes } from './registry/changes.ts';
import { RegistryStore } from './registry/registry-store.ts';
import type { Change } from './registry/types.ts';
import { GuardedJournal } from './records/guarded-journal.ts';
import { CallOutcomes } from './records/call-outcomes.ts';

/** Estimated memory per alias. */
const ALIAS_BYTES = 300;

/** Journal bytes for the delivery and the acknowledgement of one message. */
const SETTLEMENT_BYTES = 48;

/** Delay before a failed entry that must not be lost is written again. */
const WRITE_AGAIN_MS = 100;
const SHRINK_AFTER_MS = 10_000;

/** Assembles a broker's services and runs their life cycle: recovery, commit handling, stats and shutdown. */
export class BrokerLife {
  readonly core: CoreContext;
  readonly queues: QueueService;
  readonly logs: LogService;
  readonly registry = new RegistryStore();
  readonly changes: Changes;
  readonly live: LiveService;
  #housekeeping: Housekeeping | undefined;
  #outboxPort: OutboxRouter | undefined;
  readonly #lastCheckpoint: () => boolean;
  readonly #inheritsLeases: boolean;
  readonly #requireOnAllNodes: BrokerOptions['requireOnAllNodes'];
  /** The changes that are raising the store's format. They write to the store outside the journal. */
  #raising: Promise<unknown> | undefined;
  #closing: Promise<void> | undefined;
  #stopMetering: (() => void) | undefined;
  #writesAgainSoon = false;
  #shrinksSoon = false;

  constructor(options: BrokerOptions) {
    this.#lastCheckpoint = options.lastCheckpoint ?? (() => true);
    this.#inheritsLeases = options.inheritsLeases === true;
    this.#requireOnAllNodes = options.requireOnAllNodes;
    const scheduler = new Scheduler(options.clock);
    const timeouts = new Timeouts();
    const ids = options.ids ?? new SystemIds();
    const journal = new GuardedJournal(options.journal, options.log);
    const pipeline = new Pipeline(journal, () => this.#afterCommit());
    this.core = {
      clock: options.clock,
      log: options.log,
      events: options.events ?? new MessageEvents(),
      memory: options.memory ?? new MemoryAccount(options.clock),
      storageQuotas: options.storageQuotas,
      journal,
      leadership: options.leadership ?? UNCONTESTED,
      peerPartitions: options.peerPartitions,
      arrivedCallsAnswered: options.arrivedCallsAnswered,
      pipeline,
      calls: new CallOutcomes(pipeline),
      queues: new QueueStore(
        new LiveExtents(journal.extentBytes, journal.violated),
        journal.violated,
        options.clock,
      ),
      scheduler,
      timeouts,
      translators: new Map(),
      routers: new Map(),
      pendingFormats: new Set(),
      limits: { ...DEFAULT_CORE_LIMITS, ...options.limits },
    };
    this.core.queues.directory.partition = options.peerPartitions?.partition ?? 0;
    scheduler.add(timeouts);
    options.clock.onRewind?.((ms) => this.#rewind(ms));
    this.queues = new QueueService(this.core, new ChannelIds(options.peerPartitions), ids);
    this.logs = new LogService(this.core, this.queues);
    this.changes = new Changes(this.core, {
      queues: this.queues,
      logs: this.logs,
      registry: this.registry,
    });
    this.core.onChannelOpened = (name) => this.changes.notifyChannel(name);
    this.queues.admission.otherBytes = () =>
      this.registry.memoryBytes +
      this.logs.pages.memoryBytes +
      this.logs.windows.memoryBytes +
      this.queues.channels.aliases.size * ALIAS_BYTES +
      (this.#outboxPort?.memoryBytes ?? 0);
    this.live = new LiveService({
      clock: options.clock,
      log: options.log,
      events: options.events,
      memory: this.core.memory,
      ids,
      scheduler,
      timeouts,
      peers: options.peers ?? NO_PEERS,
      resolve: (name) => this.queues.channels.resolve(name),
    });
  }

  /** Set by `recover`, and only in a partition that has peers. */
  get outboxPort(): OutboxRouter | undefined {
    return this.#outboxPort;
  }

  async recover(
    OutboxPort: typeof OutboxRouter | undefined,
    afterReplay?: () => Promise<void>,
  ): Promise<void> {
    const { journal, clock, log, peerPartitions } = this.core;
    const state = { core: this.core, queues: this.queues, logs: this.logs, registry: this.registry };
    const began = clock.now();
    const checkpoint = await journal.checkpoint();
    const from = checkpoint?.position ?? 0;
    const { directory } = this.core.queues;
    directory.begin(began);
    if (checkpoint !== undefined) readCheckpoint(state, checkpoint.data, journal.givesCheckpointAway);
    const replayed = clock.now();
    const recovery = new Recovery(state);
    let crashed = false as boolean;
    let entries = 0;
    await journal.replay(from, (position, payload) => {
      crashed = payload[0] !== RecordType.closed;
      entries++;
      visitRecords(position, payload, recovery);
    });
    if (afterReplay !== undefined) await afterReplay();
    recovery.finish();
    if (crashed) directory.passOverLost();
    if (journal.position > 0) {
      // These timings explain a slow start.
      log.info('Loaded the store', {
        messages: this.core.queues.table.used - this.core.queues.groupStates.count,
        checkpointBytes: checkpoint?.data.length ?? 0,
        checkpointMs: replayed - began,
        replayedBytes: journal.position - from,
        replayMs: clock.now() - replayed,
      });
    }
    journal.start(this.core.pipeline);
    const housekeeping = new Housekeeping(state, this.changes, { from, entries });
    this.#housekeeping = housekeeping;
    this.core.pipeline.lacksSpace = () => housekeeping.makeRoom();
    this.core.pipeline.tick = () => housekeeping.tick();
    this.core.queues.table.onSparse = () => this.#shrinkSoon();
    this.core.pipeline.recoveryBytes = () => this.#recoveryBytes();
    this.logs.rewinds.housekeepingIdle = () => housekeeping.idle();
    if (OutboxPort !== undefined && peerPartitions !== undefined)
      this.#outboxPort = new OutboxPort(this.core, peerPartitions, state);
    this.queues.deadLetters.resume();
    this.queues.heldLeases.inherit();
    if (this.#inheritsLeases) this.core.calls.holdsFloors = true;
    else this.queues.heldLeases.requeueRest();
    this.#outboxPort?.poll();
    for (const log of this.logs.byId.values()) {
      this.logs.retain(log);
      this.logs.windows.resume(log, this.#inheritsLeases);
    }
    // Start dispatch and housekeeping a tick later. Dispatch may dead-letter messages, and routers register only once the
    // broker is open.
    this.core.timeouts.set(this.core.clock.now(), () => {
      this.queues.dispatcher.serveDirty();
      housekeeping.start();
    });
    this.core.scheduler.poke();
    this.core.memory.stored.add(this.queues.admission);
    this.#stopMetering = startMetering(this.core, this.logs);
  }

  /** See `JournalListener.recoveryBytes`. A checkpoint is about as large as the state in memory, without bodies. */
  #recoveryBytes(): number {
    const { table } = this.core.queues;
    return this.queues.admission.memoryBytes - table.memory.bytes + table.used * SETTLEMENT_BYTES;
  }

  #afterCommit(): void {
    this.queues.dispatcher.serveDirty();
    this.#outboxPort?.poll();
    this.#housekeeping?.poll();
    if (!this.core.pipeline.writesAgain) return;
    const { pipeline, leadership, journal } = this.core;
    // A retry cannot succeed after fencing or a store failure, so do not leave callers waiting for it.
    if (!leadership.held) pipeline.refuseWaiters(notLeader(), false);
    else if (journal.broken)
      pipeline.refuseWaiters(
        new BrokerError(
          'unavailable',
          "The store has failed and accepts no more writes. See the broker's log for the cause",
        ),
        false,
      );
    this.#writeAgainSoon();
  }

  /** Schedules a retry of lost entries, because callers may be waiting and no other write may trigger one. */
  #writeAgainSoon(): void {
    if (this.#writesAgainSoon) return;
    this.#writesAgainSoon = true;
    const { timeouts, clock, pipeline, scheduler } = this.core;
    timeouts.set(clock.now() + WRITE_AGAIN_MS, () => {
      this.#writesAgainSoon = false;
      pipeline.tryAgain();
    });
    scheduler.poke();
  }

  /** Waits before the message table shrinks, because the next burst would only make it grow again. */
  #shrinkSoon(): void {
    if (this.#shrinksSoon) return;
    this.#shrinksSoon = true;
    const { timeouts, clock, queues, scheduler } = this.core;
    timeouts.set(clock.now() + SHRINK_AFTER_MS, () => {
      this.#shrinksSoon = false;
      queues.table.shrink();
    });
    scheduler.poke();
  }

  stats(): BrokerStats {
    const { queues } = this.core;
    const { groupedQueues } = queues.directory;
    const outboxMessages = this.#outboxPort?.outboxMessages ?? 0;
    return {
      queues: groupedQueues - (this.#outboxPort?.queues ?? 0),
      subChannels: queues.byId.size - groupedQueues,
      logs: this.logs.byId.size - (this.#outboxPort?.logs ?? 0),
      messages: queues.ownedSlots - outboxMessages - queues.groupStates.count,
      outboxMessages,
      memoryBytes: this.queues.admission.memoryBytes,
      liveBytes: queues.live.total - this.logs.pages.storedBytes,
      checkpoints: this.#housekeeping?.checkpoints ?? 0,
      cleanedBytes: this.#housekeeping?.cleanedBytes ?? 0,
      damagedMessages: queues.damaged,
      logDeadLetters: [this.logs.windows.deadLetterCounts],
      deletedQueueEvents: queues.directory.deletedQueueEvents,
      resourceAlarm: this.queues.admission.resourceAlarm(),
      alarms: this.queues.admission.resourceAlarms(),
      outage: this.#outage(),
    };
  }

  #outage(): string | undefined {
    if (this.core.journal.broken) return 'the store has failed and accepts no more writes';
    return isFarBehind(this.core) ? 'the store is not responding, so deliveries are paused' : undefined;
  }

  #groupedQueues(): Set<GroupedQueue> {
    const groupedQueues = new Set<GroupedQueue>();
    for (const queue of this.core.queues.byId.values()) groupedQueues.add(queue.groupedQueue);
    return groupedQueues;
  }

  endWaits(): void {
    const groupedQueues = this.#groupedQueues();
    this.queues.dispatcher.endWaits(groupedQueues);
    for (const groupedQueue of groupedQueues) this.queues.locks.endWaits(groupedQueue);
  }

  beginStop(): void {
    this.queues.admission.stopping = true;
    this.endWaits();
    this.queues.pendingDeadLetters.endWaits();
    this.live.close();
  }

  drain(): void {
    this.queues.admission.draining = true;
    this.core.pipeline.refuseWaiters(shuttingDown(), true);
    this.beginStop();
    this.#outboxPort?.stop();
    this.logs.closeAll();
  }

  /** Applies registry changes. If they record a store feature for the first time, the store's format is raised first. */
  change(changes: readonly Change[]): Promise<readonly number[]> {
    const features = newFeaturesIn(changes, this.registry);
    const housekeeping = this.#housekeeping;
    if (features.length === 0 || housekeeping === undefined) return this.changes.change(changes);
    const parts = { state: this, housekeeping, requireOnAllNodes: this.#requireOnAllNodes };
    const raised = raiseFormat(parts, features, () => this.changes.change(changes));
    this.#raising = Promise.allSettled([this.#raising, raised]).then(() => undefined);
    return raised;
  }

  checkpoint(): Promise<void> {
    return this.#housekeeping?.run() ?? Promise.resolve();
  }

  snapshot(): Snapshot {
    if (this.#housekeeping === undefined)
      throw new BrokerError('unavailable', 'The store is still being loaded');
    return new Snapshot(this, this.#housekeeping);
  }

  rest(): Promise<void> {
    return this.#housekeeping?.rest() ?? Promise.resolve();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** See `OpenBroker.empty`. */
  async empty(): Promise<void> {
    const scope = { ready: true, delayed: true, inFlight: true };
    // All purges start in this tick, so no message can move from a queue that is still full to one that is already empty.
    const purges = this.queues.names('').map((name) => this.queues.purge(name, scope, true));
    for (const log of this.logs.byId.values()) this.logs.dropBefore(log, log.endKey);
    this.logs.windows.empty();
    for (const groupedQueue of this.#groupedQueues()) this.queues.locks.markUnused(groupedQueue);
    this.queues.commits.clearStates();
    this.live.clearCache();
    await Promise.all([...purges, this.flush()]);
  }

  /**
   * Corrects the stored times after the clock was set back. `empty` must follow, because until then the times in a log are
   * out of order.
   */
  #rewind(ms: number): void {
    const now = this.core.clock.now();
    for (const log of this.logs.byId.values()) log.lastStoredAt = Math.min(log.lastStoredAt, now);
    for (const queue of this.#groupedQueues()) {
      queue.lastReceiveAt = Math.min(queue.lastReceiveAt, now);
      queue.lastWaitEndedAt = Math.min(queue.lastWaitEndedAt, now);
      queue.receivers?.rewind(ms);
      for (const lock of queue.locks?.held ?? []) lock.endsAt -= ms;
    }
  }

  flush(): Promise<void> {
    this.core.pipeline.flushDeferred();
    return this.core.journal.flush();
  }

  /**
   * Flushes into the disk's reserve. On a full disk, acknowledgements wait in memory, and without this flush their messages
   * would come back after the restart.
   */
  async #flushIntoReserve(): Promise<void> {
    const { journal } = this.core;
    if (journal.withRoom === undefined || journal.broken) return;
    await this.#housekeeping?.rest();
    await journal.withRoom(() => this.flush(), { newExtent: false });
  }

  async #close(): Promise<void> {
    this.drain();
    this.core.memory.stored.delete(this.queues.admission);
    this.#stopMetering?.();
    this.core.scheduler.stop();
    await this.flush()
      .catch(() => this.#flushIntoReserve())
      .catch(() => undefined);
    await this.#raising;
    const checkpoints = this.#lastCheckpoint();
    await this.#housekeeping?.close(checkpoints);
    const { leadership } = this.core;
    // Followers read no checkpoint, and this node may have followers that it does not know of yet.
    if ((!checkpoints || leadership !== UNCONTESTED) && leadership.held) {
      this.core.pipeline.flushDeferred();
      this.core.pipeline.deferred(1).u8(RecordType.closed);
    }
    this.core.pipeline.close();
    await this.core.journal.close();
  }
}
