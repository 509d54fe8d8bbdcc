import { Slice } from '../../../base/slices.ts';
import type { ChannelName } from '../../channel-name.ts';
import { PARKED } from '../../commit-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError, shuttingDown } from '../../errors.ts';
import { notLeader } from '../../ports/leadership.ts';
import type { PurgeResult, PurgeScope } from '../../queue-types.ts';
import { PurgeBits } from '../../records/records.ts';
import { reportRemoval } from '../reports/drops.ts';
import { refuseWhenFarBehind } from '../state/backlog.ts';
import type { Channels } from '../channels.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import { slotsOf } from '../state/slot-list.ts';
import { applyPurge } from './purge.ts';
import type { Sweeper } from './sweeper.ts';

/** A purge of more ready messages than this takes several steps, each with a record of its own. */
export const PURGE_STEP_MESSAGES = 50_000;

interface Parts {
  readonly channels: Channels;
  readonly effects: Effects;
  readonly sweeper: Sweeper;
  readonly admission: { readonly stopping: boolean };
  readonly serveDirty: () => void;
}

/** Purges queues. The last step removes whatever is in the scope then, so a purge takes effect as of its end. */
export class Purger {
  readonly #core: CoreContext;
  readonly #parts: Parts;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  async purge(name: ChannelName, scope: PurgeScope, isOneStep: boolean): Promise<PurgeResult> {
    const { groupedQueue, only } = this.#parts.channels.forConsumer(name, false);
    refuseWhenFarBehind(this.#core);
    const purged = { dropReason: 'purged', reason: 'the queue was purged', client: scope.client } as const;
    const gone: Mutable<PurgeResult> = { ready: 0, delayed: 0, inFlight: 0 };
    if (!isOneStep && scope.ready && only === undefined && groupedQueue.ready > PURGE_STEP_MESSAGES)
      gone.ready = await this.#purgeOldest(groupedQueue, purged);
    // Wait for a running rewind, so that the messages it restores are purged too.
    while (groupedQueue.rewinding !== undefined) await groupedQueue.rewinding;
    if (groupedQueue.base.deleted) throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    const bits =
      (scope.ready ? PurgeBits.ready : 0) |
      (scope.delayed ? PurgeBits.delayed : 0) |
      (scope.inFlight ? PurgeBits.inFlight : 0);
    const member = only === undefined ? undefined : this.#core.queues.byName.get(only);
    if (only !== undefined && member === undefined) return { ready: 0, delayed: 0, inFlight: 0 };
    // Apply overdue deadlines first: a message whose delay has ended counts as ready.
    const now = this.#core.clock.now();
    this.#parts.sweeper.sweep(now, Infinity);
    // Messages that are not durable yet are not purged.
    const below = this.#firstArriving(groupedQueue);
    const remove = (): void => {
      if (member === undefined) {
        this.#parts.effects.purge(groupedQueue, bits, below, now);
        // The record must precede later sends, because a full purge clears the dedup window.
        this.#core.pipeline.flushDeferred();
        add(gone, applyPurge(this.#core, groupedQueue, { scope: bits, below, only: undefined }));
      }
      // A purge record covers neither a single group nor messages behind a pending one.
      if (member !== undefined || below < groupedQueue.nextSequence)
        this.#removeEach(groupedQueue, { bits, member, gone });
      if (scope.retries === true)
        this.#removeEach(groupedQueue, { bits: PurgeBits.delayed, member, gone, isPurged: this.#isRetry });
    };
    reportRemoval(this.#core, groupedQueue, purged, remove);
    this.#parts.serveDirty();
    if (!groupedQueue.settings.durable) return gone;
    return new Promise((resolve, reject) => {
      this.#core.pipeline.deferred(0);
      this.#core.pipeline.syncDeferred({
        position: -1,
        commit: () => {
          resolve(gone);
        },
        lose: reject,
      });
    });
  }

  /** Removes the oldest ready messages in slices, until few are left. Resolves with their number. */
  async #purgeOldest(
    groupedQueue: GroupedQueue,
    purged: Parameters<typeof reportRemoval>[2],
  ): Promise<number> {
    const core = this.#core;
    const slice = new Slice();
    const end = this.#firstArriving(groupedQueue);
    let count = 0;
    while (groupedQueue.ready > PURGE_STEP_MESSAGES && !groupedQueue.isRewinding) {
      const now = core.clock.now();
      // End the due delays first, because replay ends the delays that were over at the purge record's time.
      this.#parts.sweeper.sweep(now, Infinity);
      const oldest = oldestReady(core, groupedQueue);
      if (oldest >= end) break;
      const order = {
        scope: PurgeBits.ready,
        below: Math.min(oldest + PURGE_STEP_MESSAGES, end),
        only: undefined,
      };
      reportRemoval(core, groupedQueue, purged, () => {
        this.#parts.effects.purge(groupedQueue, order.scope, order.below, now);
        core.pipeline.flushDeferred();
        count += applyPurge(core, groupedQueue, order).ready;
      });
      if (slice.isSpent()) await slice.next();
      if (!core.leadership.held) throw notLeader();
      if (this.#parts.admission.stopping) throw shuttingDown();
    }
    return count;
  }

  /**
   * Whether a delayed message waits for a retry. Parked messages and held dead letters do not, although they too have a
   * delay, which never ends.
   */
  readonly #isRetry = (slot: number): boolean => {
    const { queues } = this.#core;
    return queues.wasOut(slot) && (queues.table.extras.get(slot)?.delayedTo ?? 0) < PARKED;
  };

  #removeEach(
    groupedQueue: GroupedQueue,
    order: {
      bits: number;
      member: Queue | undefined;
      gone: Mutable<PurgeResult>;
      isPurged?: (slot: number) => boolean;
    },
  ): void {
    const { queues } = this.#core;
    const { table } = queues;
    const members = order.member === undefined ? [...groupedQueue.members] : [order.member];
    const ready = members.flatMap((member) => member.lists.flatMap((list) => [...slotsOf(table, list)]));
    const isOurs = (slot: number): boolean =>
      (order.member === undefined || table.queue(slot) === order.member.id) &&
      order.isPurged?.(slot) !== false;
    const delayed = [...slotsOf(table, groupedQueue.delayed)].filter(isOurs);
    const inFlight = groupedQueue.inFlight.values().filter(isOurs);
    const take = (bit: number, slots: readonly number[]): number => {
      if ((order.bits & bit) === 0 || slots.length === 0) return 0;
      this.#parts.effects.remove(
        groupedQueue,
        slots.map((slot) => table.sequence(slot)),
      );
      for (const slot of slots) queues.remove(queues.byId.get(table.queue(slot)) as Queue, slot);
      return slots.length;
    };
    order.gone.ready += take(PurgeBits.ready, ready);
    order.gone.delayed += take(PurgeBits.delayed, delayed);
    order.gone.inFlight += take(PurgeBits.inFlight, inFlight);
  }

  /** The lowest pending sequence, or the next sequence if no message is pending. */
  #firstArriving(groupedQueue: GroupedQueue): number {
    let arriving = false;
    for (const member of groupedQueue.members) if (member.arriving > 0) arriving = true;
    let lowest = groupedQueue.nextSequence;
    if (!arriving) return lowest;
    const { table, byId } = this.#core.queues;
    for (let slot = 0; slot < table.end; slot++) {
      if (table.state(slot) !== State.pending || byId.get(table.queue(slot))?.groupedQueue !== groupedQueue)
        continue;
      lowest = Math.min(lowest, table.sequence(slot));
    }
    return lowest;
  }
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

function add(sum: Mutable<PurgeResult>, more: PurgeResult): void {
  sum.ready += more.ready;
  sum.delayed += more.delayed;
  sum.inFlight += more.inFlight;
}

/** Infinity if no message is ready. */
function oldestReady({ queues: { table } }: CoreContext, { members }: GroupedQueue): number {
  let oldest = Infinity;
  for (const { lists } of members)
    for (const { head } of lists) if (head >= 0) oldest = Math.min(oldest, table.sequence(head));
  return oldest;
}
