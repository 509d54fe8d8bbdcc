import { runInTurns, type Steps } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import {
  RecordType,
  writeEnqueueRecord,
  writeRequeue,
  writeSequences,
  type EnqueueRecord,
  type Stored,
} from '../records/records.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import { arrivalTerms, type ArrivalTerms } from '../queue/enqueue/arrival-terms.ts';
import { setExtras } from '../queue/enqueue/enqueue-record.ts';
import { FORMS } from '../queue/enqueue/forms.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { Queue } from '../queue/state/queue.ts';
import { State } from '../queue/state/message-table.ts';
import type { QueueService } from '../queue/queue-service.ts';
import type { EventLog } from './event-log.ts';
import { eachOld, isOld, planOf, type Plan, type RewindScope } from './rewind-plan.ts';
import { RewindReport } from './rewind-report.ts';
import { StagedCopies } from './staged-copies.ts';
import type { LogEvent, RewindResult } from '../log-types.ts';
import { EventIndex } from './event-index.ts';
import type { IndexPages } from './pages/index-pages.ts';

/** Most events and body bytes in one read. */
const READ_EVENTS = 1000;
const READ_BYTES = 8 * 1024 * 1024;
/** How often to poll until no message of the queue is picked or dispatched early. */
const PICKED_AGAIN_MS = 1;
/** Estimated bytes that an entry needs for each copy. */
const STAGED_BYTES = 64;
const COMMIT_BYTES = 256;

/** What rewinds need from the log service. */
export interface RewindHost {
  readonly pages: IndexPages;
  find(name: ChannelName): EventLog | undefined;
  read(log: EventLog, from: number, limits: { max: number; maxBytes: number }): Promise<readonly LogEvent[]>;
}

/** A copy that the plan calls for. */
interface Wanted {
  /** The sequence of its event; 0 = not a copy of an event. */
  readonly event: number;
  /** The slot of the queue's current copy; -1 = none. */
  readonly slot: number;
  readonly channel: ChannelName;
  /** Known only if the event was read. */
  readonly bodyBytes?: number;
  readonly priority?: number | undefined;
}

/** A copy to be written. */
interface Copy {
  /** The sequence of the queue's current copy; 0 = none. */
  readonly held: number;
  readonly queue: Queue;
  readonly terms: ArrivalTerms;
  readonly enqueuedAt: number;
  readonly reRoutedFrom: string;
  readonly position: number;
  readonly stored: Stored;
}

/**
 * One running rewind. The new content is staged in slices, as records that have no effect until the commit
 * record replaces the old messages with them. A crash before that leaves the queue unchanged.
 */
export class RewindWork {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly #host: RewindHost;
  readonly #scope: RewindScope;
  readonly #slice: number;
  readonly #staged: StagedCopies;
  readonly #report: RewindReport;
  /** See `Plan.events`. */
  #events = new EventIndex(true);
  #restored = 0;
  #kept = 0;
  #removed = 0;
  #nextSequence: number;
  // Events that were read ahead in order to route them.
  #read: readonly LogEvent[] = [];
  #readAt = 0;

  /** Reserves sequences for the new content: after the old messages and before the pending ones. */
  constructor(
    core: CoreContext,
    parts: { queues: QueueService; host: RewindHost },
    what: Pick<RewindScope, 'groupedQueue' | 'log' | 'request' | 'memory'>,
  ) {
    const { groupedQueue, log } = what;
    this.#core = core;
    this.#queues = parts.queues;
    this.#host = parts.host;
    this.#slice = core.limits.rewindSliceMax;
    this.#staged = new StagedCopies(core, this.#slice);
    this.#report = new RewindReport(core, log);
    const events = log === undefined ? 0 : Math.max(log.committed + 1 - log.firstKey, 0);
    const held = groupedQueue.ready + groupedQueue.delayed.count + groupedQueue.inFlight.size;
    const first = groupedQueue.nextSequence;
    // An upper bound on the number of copies.
    groupedQueue.nextSequence += events + held;
    this.#scope = { ...what, first, upTo: log?.committed ?? 0 };
    this.#nextSequence = first;
    groupedQueue.departed = new Set();
    this.#putBehind();
  }

  /** Renumbers pending messages to follow the new content, since they are newer than all durable events. */
  #putBehind(): void {
    const { queues, pipeline } = this.#core;
    const { table, byId } = queues;
    const { groupedQueue } = this.#scope;
    // Include the moves in the deferred batch and the entries that are to be rewritten.
    pipeline.flushDeferred();
    // A set, because a slot may wait for two entries: its own, and the one that syncs it.
    const waiting = new Set(pipeline.waiting().flatMap(({ slots }) => slots ?? []));
    const arriving = [...waiting]
      .filter(
        (slot) =>
          table.state(slot) === State.pending && byId.get(table.queue(slot))?.groupedQueue === groupedQueue,
      )
      .sort((a, b) => table.sequence(a) - table.sequence(b));
    const delayOf = (slot: number): number => table.extras.get(slot)?.delayedTo ?? 0;
    // One record for each run of messages with the same delay.
    for (let at = 0; at < arriving.length;) {
      const delayedTo = delayOf(arriving[at] as number);
      const from = at;
      while (at < arriving.length && delayOf(arriving[at] as number) === delayedTo) at++;
      const together = arriving.slice(from, at);
      const newSequence = groupedQueue.nextSequence;
      groupedQueue.nextSequence += together.length;
      const sequences = together.map((slot) => table.sequence(slot));
      const back = { queue: groupedQueue.base.id, newSequence, delayedTo, uncounted: false, sequences };
      writeRequeue(pipeline.deferred(together.length * 20 + 64), back);
      together.forEach((slot, i) => queues.renumber(slot, newSequence + i));
    }
    pipeline.flushDeferred();
  }

  async run(): Promise<RewindResult> {
    this.#checkAlive();
    const plan = await planOf(this.#core, this.#host.pages, this.#scope);
    this.#events = plan.events;
    const rest = await this.#stageAll(plan);
    await untilAllIsSettled(this.#core, this.#scope.groupedQueue);
    this.#checkAlive();
    const durable = this.#commit(rest);
    // The first slice runs in this tick, which completes a small rewind.
    await runInTurns(this.#apply());
    await durable;
    this.#checkAlive();
    const removed = Math.max(this.#removed - this.#kept, 0);
    return { restored: this.#restored, kept: this.#kept, removed };
  }

  /** Discards what was staged, after a failure before the commit record. */
  async abandon(): Promise<void> {
    await runInTurns(this.#staged.drop());
  }

  #checkAlive(): void {
    const { groupedQueue, log } = this.#scope;
    if (groupedQueue.base.deleted)
      throw new BrokerError('not-found', `Queue '${groupedQueue.base.name}' was deleted`);
    if (log?.deleted === true) throw new BrokerError('not-found', `Log '${log.name}' was deleted`);
  }

  // Staging ----------------------------------------------------------------------------------------------------

  /** Stages all wanted copies except the last slice, which is returned for the commit entry. */
  async #stageAll(plan: Plan): Promise<readonly Wanted[]> {
    let wanted: Wanted[] = [];
    let looked = 0;
    for (const one of inOrder(plan, this.#scope, this.#core)) {
      if (++looked % this.#slice === 0) await nextTurn();
      const channel = one.slot < 0 ? await this.#route(one.event) : one;
      if (channel === undefined) continue;
      wanted.push({ ...one, ...channel });
      if (wanted.length < this.#slice) continue;
      await this.#stagePart(wanted);
      wanted = [];
    }
    return wanted;
  }

  /** The channel for a restored event. Undefined if it is filtered out or no longer in the log. */
  async #route(event: number): Promise<Pick<Wanted, 'channel' | 'bodyBytes' | 'priority'> | undefined> {
    const { groupedQueue, log, request } = this.#scope;
    const { route } = request;
    const { maxPriority, ordering } = groupedQueue.settings;
    const needsContent = route !== undefined || maxPriority > 0 || ordering !== undefined;
    if (!needsContent || log === undefined) return { channel: groupedQueue.base.name };
    while (this.#readAt < this.#read.length && (this.#read[this.#readAt]?.sequence ?? 0) < event)
      this.#readAt++;
    if (this.#readAt >= this.#read.length) {
      this.#read = await this.#host.read(log, event, { max: READ_EVENTS, maxBytes: READ_BYTES });
      this.#readAt = 0;
    }
    const found = this.#read[this.#readAt];
    // Retention may have dropped it meanwhile.
    if (found?.sequence !== event) return undefined;
    const { message } = found;
    const channel = route === undefined ? groupedQueue.base.name : route(message, event);
    // A stored priority of 0 is the same as none.
    return channel && { channel, bodyBytes: message.body.length, priority: message.priority || undefined };
  }

  /** Writes one slice as its own entry and waits until it is durable, so that only one is pending. */
  async #stagePart(wanted: readonly Wanted[]): Promise<void> {
    this.#checkAlive();
    const { pipeline } = this.#core;
    this.#write(wanted);
    if (pipeline.main.offset === 0) pipeline.main.abandon();
    else await this.#append();
    await nextTurn();
  }

  /** Opens an entry and writes stage records into it. Throws if memory is short, or a copy's channel is rejected. */
  #write(wanted: readonly Wanted[]): void {
    const { main } = this.#core.pipeline;
    const restored = wanted.filter(({ slot }) => slot < 0).map(({ channel }) => channel);
    this.#scope.memory.requireRoomFor(restored, this.#queues.channels);
    const admitted = this.#queues.admission.admitStored(FORMS.seek);
    main.begin(wanted.length * STAGED_BYTES + COMMIT_BYTES);
    try {
      for (const one of wanted) {
        const copy = this.#copyOf(one, admitted);
        if (copy !== undefined) this.#stage(copy, one.event);
      }
    } catch (caught) {
      main.abandon();
      throw BrokerError.from(caught);
    }
  }

  /** Builds a copy from the current state. Undefined if it is no longer wanted. */
  #copyOf({ event, slot, channel, bodyBytes, priority }: Wanted, admitted: AdmittedBatch): Copy | undefined {
    const { log, request } = this.#scope;
    if (slot >= 0 && isOld(this.#core, this.#scope, slot)) {
      this.#kept++;
      return this.#slotCopy(slot, admitted);
    }
    if (event === 0 || log === undefined || event < log.firstKey) return undefined;
    const entry = this.#events.atOffset(event);
    const storedAt = this.#events.storedAt(entry);
    // The message was settled after the plan was made, so ask again whether its event is wanted.
    if (slot >= 0 && !request.wants(event, storedAt, false)) return undefined;
    const length = this.#events.length(entry);
    // Set aside as damaged.
    if (length === 0) return undefined;
    this.#restored++;
    const queue = admitted.queueFor(channel);
    return {
      held: 0,
      queue,
      // Use the terms that the fan-out gave, or would have given, to its copy of the event.
      terms: arrivalTerms(queue, { priority }, storedAt, undefined),
      enqueuedAt: storedAt,
      reRoutedFrom: '',
      position: this.#events.position(entry),
      // If the event was not read, its whole length counts as body.
      stored: { length, bodyBytes: bodyBytes ?? length },
    };
  }

  /** A message that stays in the queue keeps the terms of its arrival. */
  #slotCopy(slot: number, admitted: AdmittedBatch): Copy {
    const { table } = this.#core.queues;
    const extras = table.extras.get(slot);
    // A rewind drops the delay of a requeued message, but keeps the sender's initial delay.
    const isScheduled = table.state(slot) === State.delayed && !this.#core.queues.wasOut(slot);
    return {
      held: table.sequence(slot),
      // A group of `KeyedGroups` has no record, and its name is that of its queue.
      queue: admitted.queueFor(this.#core.queues.queueOf(slot).name),
      terms: {
        delayedTo: isScheduled ? (extras?.delayedTo ?? 0) : 0,
        expiresAt: extras?.expiresAt ?? 0,
        priority: table.priority(slot),
        maxReceiveCount: extras?.maxReceiveCount ?? 0,
        maxReceiveQueue: extras?.maxReceiveQueue ?? '',
      },
      enqueuedAt: table.enqueuedAt(slot),
      reRoutedFrom: extras?.reRoutedFrom ?? '',
      position: table.position(slot),
      stored: { length: table.length(slot), bodyBytes: table.bodyBytes(slot) },
    };
  }

  #stage({ held, queue, terms, enqueuedAt, reRoutedFrom, position, stored }: Copy, event: number): void {
    const { queues, pipeline } = this.#core;
    const { main } = pipeline;
    const sequence = this.#nextSequence++;
    const enqueued: EnqueueRecord = {
      queue: queue.id,
      sequence,
      enqueuedAt,
      dedupId: '',
      reRoutedFrom,
      ...terms,
    };
    main.u8(RecordType.stage);
    writeEnqueueRecord(main, enqueued);
    main.u64(position);
    main.u32(stored.length);
    main.u32(stored.bodyBytes);
    const slot = queues.allocate(queue, enqueued, position, stored);
    queues.live.share(position);
    setExtras(this.#core, slot, enqueued);
    this.#report.staged(slot, held);
    this.#staged.add({ slot, queue, event, held });
  }

  // The change itself ------------------------------------------------------------------------------------------

  /** Writes the commit record. The old messages count as removed now, though they are still listed. */
  #commit(rest: readonly Wanted[]): Promise<void> {
    const { pipeline } = this.#core;
    const { main } = pipeline;
    const { groupedQueue, first } = this.#scope;
    pipeline.flushDeferred();
    this.#write(rest);
    main.u8(RecordType.rewound);
    main.u32(groupedQueue.base.id);
    main.u64(first);
    const departed = this.#withdraw();
    if (departed.length > 0) {
      main.u8(RecordType.remove);
      main.u32(groupedQueue.base.id);
      writeSequences(main, departed);
    }
    const durable = this.#append();
    groupedQueue.rewoundBelow = first;
    return durable;
  }

  /** Withdraws staged copies whose originals have left the queue since. Returns their sequences. */
  #withdraw(): number[] {
    const { groupedQueue, log, request } = this.#scope;
    const departed = groupedQueue.departed ?? new Set<number>();
    groupedQueue.departed = undefined;
    return this.#staged.withdraw(departed, (event) => {
      this.#kept--;
      if (event === 0 || log === undefined || event < log.firstKey) return false;
      if (!request.wants(event, this.#events.storedAt(this.#events.atOffset(event)), false)) return false;
      this.#restored++;
      return true;
    });
  }

  /** Appends the open entry, and resolves when it is durable. Throws if the journal has closed. */
  #append(): Promise<void> {
    const { pipeline } = this.#core;
    let resolve: () => void;
    const durable = new Promise<void>((done) => (resolve = done));
    pipeline.appendKept(pipeline.main, {
      slots: [],
      commit: () => {
        resolve();
      },
    });
    return durable;
  }

  /** Removes the old messages, then enqueues the staged ones. */
  *#apply(): Steps {
    const { queues } = this.#core;
    const { groupedQueue } = this.#scope;
    yield* eachOld(this.#core, this.#scope, (slot) => {
      const queue = queues.queueOf(slot);
      this.#report.removing(queue, slot);
      queues.remove(queue, slot);
      this.#removed++;
    });
    groupedQueue.rewoundBelow = 0;
    yield* this.#staged.letIn(this.#report);
  }
}

/** Waits until no message is picked or dispatched early. That is soon, because dispatch is paused. */
export async function untilAllIsSettled(
  core: Pick<CoreContext, 'clock' | 'queues'>,
  groupedQueue: GroupedQueue,
): Promise<void> {
  while (!groupedQueue.base.deleted && (isPicked(groupedQueue) || holdsEarly(core, groupedQueue)))
    await new Promise<void>((resolve) => void core.clock.after(PICKED_AGAIN_MS, resolve));
}

/** Whether a message was dispatched before it is durable. A rewrite may still change its position. */
function holdsEarly({ queues }: Pick<CoreContext, 'queues'>, groupedQueue: GroupedQueue): boolean {
  if (queues.early.size === 0) return false;
  for (const slot of groupedQueue.inFlight.values()) if (queues.early.at(slot) !== undefined) return true;
  return false;
}

function isPicked(groupedQueue: GroupedQueue): boolean {
  for (const member of groupedQueue.members) if (member.picked > 0) return true;
  return false;
}

/** Merges events and other messages by time, then journal position. */
function* inOrder(
  plan: Plan,
  { groupedQueue }: Pick<RewindScope, 'groupedQueue'>,
  { queues }: Pick<CoreContext, 'queues'>,
): Generator<Wanted> {
  const { table, byId } = queues;
  const { events, slots, others } = plan;
  const channelOf = (slot: number): ChannelName =>
    byId.get(table.queue(slot))?.name ?? groupedQueue.base.name;
  let next = 0;
  const isBefore = (other: number, entry: number): boolean => {
    const apart = table.enqueuedAt(other) - events.storedAt(entry);
    return apart < 0 || (apart === 0 && table.position(other) < events.position(entry));
  };
  for (const [i, slot] of slots.entries()) {
    const entry = events.first + i;
    const event = events.endOffset(entry) - 1;
    for (; next < others.length && isBefore(others[next] as number, entry); next++) {
      const other = others[next] as number;
      yield { event: 0, slot: other, channel: channelOf(other) };
    }
    yield { event, slot, channel: slot < 0 ? groupedQueue.base.name : channelOf(slot) };
  }
  for (; next < others.length; next++) {
    const other = others[next] as number;
    yield { event: 0, slot: other, channel: channelOf(other) };
  }
}
