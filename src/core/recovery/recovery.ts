import { isPastRetention, isPastTtl } from '../queue/state/ages.ts';
import { applySettings } from '../queue/state/settings-changes.ts';
import { State } from '../queue/state/message-table.ts';
import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { isBatch, readBatch } from '../records/batch-codec.ts';
import { applyRewrite } from '../log/batches/batch-rewrites.ts';
import { setCursor, EventLog, isBatchLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import type { LogSettings } from '../log-types.ts';
import { DEFAULT_LOG_SETTINGS } from '../log-types.ts';
import { requireKnownFeature, STORE_FEATURE_KIND } from '../ports/store-features.ts';
import { setExtras } from '../queue/enqueue/enqueue-record.ts';
import type { StoredState } from '../queue/state/group-states.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { Queue } from '../queue/state/queue.ts';
import { applyTransfer } from '../queue/enqueue/transfer-record.ts';
import { applyPurge } from '../queue/settle/purge.ts';
import type { QueueService } from '../queue/queue-service.ts';
import { placeBack } from '../queue/settle/returns.ts';
import type { QueueSettings } from '../queue-types.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../queue-types.ts';
import type { RegistryStore } from '../registry/registry-store.ts';
import { MessageView, mintedId } from '../message-codec.ts';
import { StagedSlots } from './staged-slots.ts';
import { IMPORT_BEGUN, unfinishedImport } from './unfinished-import.ts';
import type {
  BatchEdit,
  EnqueueRecord,
  Requeue,
  LoggedEvent,
  OpenChannel,
  RecordVisitor,
  Stored,
} from '../records/records.ts';
import { ChannelKind } from '../records/records.ts';
import type { PageRecord } from '../records/page-records.ts';
import type { ByteReader } from '../../base/bytes.ts';
import type { WindowChange } from '../log/windows/window.ts';

interface Parts {
  readonly core: CoreContext;
  readonly queues: QueueService;
  readonly logs: LogService;
  readonly registry: RegistryStore;
}

/**
 * Applies journal records to an empty state or one loaded from a checkpoint. Records about missing channels
 * or messages are skipped, because an earlier unsynced record may have been lost in a machine crash.
 */
export class Recovery implements RecordVisitor {
  readonly #parts: Parts;
  /** Sequence-to-slot indexes, built for a queue when a record names a message that is not at its front. */
  readonly #found = new Map<GroupedQueue, Map<number, number>>();
  /** Maps the old position of each compacted body to its new one. */
  readonly #moved = new Map<number, number>();

  readonly #staged: StagedSlots;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#staged = new StagedSlots(parts.core);
    parts.core.queues.keepsEmpty = true;
  }

  openChannel({ id, kind, name, baseId, settings }: OpenChannel): void {
    const { core, queues, logs } = this.#parts;
    queues.channels.ids.next = Math.max(queues.channels.ids.next, id + 1);
    const channel = name as ChannelName;
    if (kind === ChannelKind.log) {
      if (logs.byId.has(id)) return;
      logs.adopt(
        new EventLog(id, channel, { ...DEFAULT_LOG_SETTINGS, ...(JSON.parse(settings) as LogSettings) }),
      );
      return;
    }
    const before = core.queues.byId.get(id);
    if (baseId === 0) {
      if (before !== undefined) return;
      core.queues.createQueue(id, channel, {
        ...DEFAULT_QUEUE_SETTINGS,
        ...(JSON.parse(settings) as QueueSettings),
      });
      return;
    }
    // A message group's id or name is reused only after the former group became empty. Anything still staged
    // there belongs to an abandoned rewind.
    for (const former of [before, core.queues.byName.get(name)]) {
      if (former === undefined || core.queues.dropIfEmpty(former)) continue;
      this.#staged.dropIn(former);
      core.queues.dropIfEmpty(former);
    }
    // The queue may be deleted or non-durable. The record then only shows that the id was reused.
    const groupedQueue = core.queues.byId.get(baseId)?.groupedQueue;
    if (groupedQueue !== undefined) core.queues.directory.createGroup(id, channel, groupedQueue);
  }

  channelSettings(id: number, settings: string): void {
    const groupedQueue = this.#parts.core.queues.byId.get(id)?.groupedQueue;
    if (groupedQueue !== undefined) {
      applySettings(this.#parts.core.queues, groupedQueue, {
        ...DEFAULT_QUEUE_SETTINGS,
        ...(JSON.parse(settings) as QueueSettings),
      });
    }
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined)
      log.settings = { ...DEFAULT_LOG_SETTINGS, ...(JSON.parse(settings) as LogSettings) };
  }

  deleteChannel(id: number): void {
    const groupedQueue = this.#parts.core.queues.byId.get(id)?.groupedQueue;
    if (groupedQueue !== undefined) {
      this.#found.delete(groupedQueue);
      this.#staged.drop(groupedQueue);
      this.#parts.queues.drop(groupedQueue);
    }
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined) this.#parts.logs.drop(log);
  }

  send(enqueued: EnqueueRecord, position: number, stored: Stored, payload: Uint8Array | undefined): void {
    const { core } = this.#parts;
    const queue = core.queues.byId.get(enqueued.queue);
    if (queue === undefined) return;
    const { groupedQueue } = queue;
    groupedQueue.nextSequence = Math.max(groupedQueue.nextSequence, enqueued.sequence + 1);
    const { sequence, enqueuedAt } = enqueued;
    const slot = core.queues.allocate(queue, enqueued, position, stored);
    if (payload === undefined) core.queues.live.share(position);
    setExtras(core, slot, enqueued);
    core.queues.arrive(queue, slot);
    this.#found.get(groupedQueue)?.set(sequence, slot);
    if (enqueued.dedupId !== '') {
      const entry = {
        at: enqueuedAt,
        id:
          payload === undefined
            ? mintedId(groupedQueue.mintId, sequence)
            : new MessageView(payload, core.translators).id,
        channel: queue.name,
        sequence,
        enqueuedAt,
        expiresAt: enqueued.expiresAt,
        delayedTo: enqueued.delayedTo,
      };
      core.queues.dedupIds.remember(groupedQueue, enqueued.dedupId, entry);
    }
  }

  stage(enqueued: EnqueueRecord, position: number, stored: Stored): void {
    this.#staged.add(enqueued, position, stored);
  }

  rewound(baseId: number, first: number): void {
    const groupedQueue = this.#parts.core.queues.byId.get(baseId)?.groupedQueue;
    if (groupedQueue === undefined) return;
    this.#found.delete(groupedQueue);
    this.#staged.letIn(groupedQueue, first);
  }

  #slot(groupedQueue: GroupedQueue, sequence: number): number {
    const { queues } = this.#parts.core;
    const { table } = queues;
    const leased = groupedQueue.inFlight.get(sequence);
    if (leased !== undefined) return leased;
    const front = groupedQueue.base.front;
    if (front >= 0 && table.sequence(front) === sequence) return front;
    let index = this.#found.get(groupedQueue);
    if (index === undefined) {
      index = indexOf(this.#parts.core, groupedQueue);
      this.#found.set(groupedQueue, index);
    }
    const slot = index.get(sequence);
    // The slot may have been freed and taken by another message since.
    if (slot === undefined || table.sequence(slot) !== sequence) return -1;
    return queues.byId.get(table.queue(slot))?.groupedQueue === groupedQueue ? slot : -1;
  }

  #each(
    baseId: number,
    sequences: readonly number[],
    run: (groupedQueue: GroupedQueue, queue: Queue, slot: number) => void,
  ): void {
    const { queues } = this.#parts.core;
    const groupedQueue = queues.byId.get(baseId)?.groupedQueue;
    if (groupedQueue === undefined) return;
    for (const sequence of sequences) {
      const slot = this.#slot(groupedQueue, sequence);
      const queue = slot < 0 ? undefined : queues.byId.get(queues.table.queue(slot));
      if (queue !== undefined) run(groupedQueue, queue, slot);
    }
  }

  deliver(baseId: number, at: number, leaseEndsAt: number, sequences: readonly number[]): void {
    const { queues } = this.#parts.core;
    this.#each(baseId, sequences, (_groupedQueue, queue, slot) => {
      queues.pick(queue, slot);
      queues.lease(queue, slot, at, leaseEndsAt);
    });
  }

  remove(baseId: number, sequences: readonly number[]): void {
    const { queues } = this.#parts.core;
    this.#each(baseId, sequences, (groupedQueue, queue, slot) => {
      this.#found.get(groupedQueue)?.delete(queues.table.sequence(slot));
      if (this.#isAcknowledged(queue, slot))
        queues.replayedAcks.add(baseId, queues.table.sequence(slot), queues.table.count(slot));
      queues.remove(queue, slot);
    });
  }

  /**
   * Whether a replayed removal was an acknowledgement. The record has no reason, so the answer is yes if the message was
   * leased, and the end of the lease would not have removed the message.
   */
  #isAcknowledged(queue: Queue, slot: number): boolean {
    const { table, deadlines } = this.#parts.core.queues;
    const { deadLetters } = this.#parts.queues;
    const leaseEndsAt = table.state(slot) === State.inFlight ? deadlines.of(slot) : undefined;
    return (
      leaseEndsAt !== undefined &&
      !deadLetters.overLimit(queue, slot) &&
      !isPastTtl(this.#parts.core, slot, leaseEndsAt) &&
      !isPastRetention(this.#parts.core, queue.groupedQueue, slot, leaseEndsAt)
    );
  }

  requeue(back: Requeue): void {
    const { core } = this.#parts;
    const groupedQueue = core.queues.byId.get(back.queue)?.groupedQueue;
    if (groupedQueue === undefined) return;
    if (back.newSequence > 0) {
      groupedQueue.nextSequence = Math.max(
        groupedQueue.nextSequence,
        back.newSequence + back.sequences.length,
      );
    }
    back.sequences.forEach((sequence, i) => {
      const slot = this.#slot(groupedQueue, sequence);
      if (slot < 0) return;
      const newSequence = back.newSequence > 0 ? back.newSequence + i : 0;
      placeBack(core, [slot], {
        newSequence,
        delayedTo: back.delayedTo,
        uncounted: back.uncounted,
      });
      // Fetched only now, because `#slot` may have just built the index.
      const index = this.#found.get(groupedQueue);
      index?.delete(sequence);
      index?.set(core.queues.table.sequence(slot), slot);
    });
  }

  extend(baseId: number, leaseEndsAt: number, sequences: readonly number[]): void {
    const { queues } = this.#parts.core;
    this.#each(baseId, sequences, (groupedQueue, _queue, slot) => {
      if (groupedQueue.inFlight.has(queues.table.sequence(slot))) queues.extend(slot, leaseEndsAt);
    });
  }

  transfer(fromBase: number, sequence: number, enqueued: EnqueueRecord): void {
    const { core } = this.#parts;
    const target = core.queues.byId.get(enqueued.queue);
    this.#each(fromBase, [sequence], (groupedQueue, queue, slot) => {
      this.#found.get(groupedQueue)?.delete(sequence);
      if (target === undefined) {
        core.queues.remove(queue, slot);
        return;
      }
      target.groupedQueue.nextSequence = Math.max(target.groupedQueue.nextSequence, enqueued.sequence + 1);
      core.queues.pick(queue, slot);
      applyTransfer(core, { queue, slot, target, enqueued });
      core.queues.arrive(target, slot);
      this.#found.get(target.groupedQueue)?.set(enqueued.sequence, slot);
    });
  }

  purge(baseId: number, scope: number, belowSequence: number, at: number): void {
    const groupedQueue = this.#parts.core.queues.byId.get(baseId)?.groupedQueue;
    if (groupedQueue === undefined) return;
    this.#found.delete(groupedQueue);
    // The end of a delay leaves no record of its own.
    endDelays(this.#parts.core, groupedQueue, at);
    applyPurge(this.#parts.core, groupedQueue, { scope, below: belowSequence, only: undefined });
  }

  replace(baseId: number, sequence: number, position: number, stored: Stored): void {
    const { queues } = this.#parts.core;
    this.#each(baseId, [sequence], (_groupedQueue, queue, slot) =>
      queues.replace(queue, slot, position, stored),
    );
  }

  groupState(baseId: number, group: string, state: StoredState): void {
    const { byId, groupStates } = this.#parts.core.queues;
    const groupedQueue = byId.get(baseId)?.groupedQueue;
    if (groupedQueue === undefined) return;
    if (state.length === 0) groupStates.remove(groupedQueue, group as ChannelName);
    else groupStates.set(groupedQueue, group as ChannelName, state);
  }

  logAppend({ log: id, sequence, storedAt, position, length, payload }: LoggedEvent): void {
    const log = this.#parts.logs.byId.get(id);
    if (log === undefined) return;
    if (log.index.size === 0) log.index.startAt(sequence);
    if (sequence !== log.index.end) return;
    log.index.push(position, length, storedAt);
    log.bytes += length;
    log.lastStoredAt = storedAt;
    log.committed = sequence;
    this.#parts.core.queues.live.add(position, length);
    const { batches } = log;
    if (batches === undefined) return;
    const batch = isBatch(payload) ? readBatch(payload, storedAt) : undefined;
    if (batch === undefined) batches.addMessage(storedAt);
    else batches.addBatch(batch, batch.offset, storedAt);
    batches.commit(batches.next);
  }

  batchTrim(id: number, startOffset: number): void {
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined && isBatchLog(log)) this.#parts.logs.trim(log, startOffset);
  }

  batchRewrite(id: number, edits: readonly BatchEdit[]): void {
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined && isBatchLog(log)) applyRewrite(this.#parts.core, log, edits);
  }

  window(id: number, name: string, change: string): void {
    this.#parts.logs.byId.get(id)?.batches?.changeWindow(name, JSON.parse(change) as WindowChange | null);
  }

  indexPage(id: number, page: PageRecord): void {
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined) this.#parts.logs.pages.install(log, page);
  }

  cursor(id: number, name: string, sequence: number): void {
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined) setCursor(log, name, sequence);
  }

  logTrim(id: number, firstSequence: number): void {
    const log = this.#parts.logs.byId.get(id);
    if (log !== undefined) this.#parts.logs.trim(log, firstSequence);
  }

  registryPut(kind: string, key: string, version: number, value: string): void {
    if (kind === STORE_FEATURE_KIND) requireKnownFeature(key);
    this.#parts.registry.put({ kind, key, version, value: JSON.parse(value) }, value.length);
  }

  registryRemove(kind: string, key: string): void {
    this.#parts.registry.remove(kind, key);
  }

  aliasSet(alias: string, channel: string): void {
    this.#parts.queues.channels.aliases.set(alias, channel as ChannelName);
  }

  aliasRemove(alias: string): void {
    this.#parts.queues.channels.aliases.delete(alias);
  }

  callOutcome(r: ByteReader): void {
    this.#parts.core.calls.restore(r);
  }

  relocate(from: number, position: number): void {
    this.#moved.set(from, position);
  }

  /** Call after the last record. Updates the positions of moved bodies and drops empty message groups. `placeOf` moves further bodies. */
  finish(placeOf?: (position: number) => number | undefined): void {
    const { core, logs } = this.#parts;
    // Refuse an unfinished import, unless the store has channels. Such a store has been served since the import, and has
    // only lost its checkpoint.
    if (this.#moved.has(IMPORT_BEGUN) && core.queues.byId.size + logs.byId.size === 0)
      throw unfinishedImport();
    if (this.#moved.size > 0) relocateBodies(core, logs, (position) => this.#placeOf(position));
    if (placeOf !== undefined) relocateBodies(core, logs, placeOf);
    this.#staged.dropAll();
    core.queues.keepsEmpty = false;
    for (const queue of core.queues.byId.values()) core.queues.dropIfEmpty(queue);
    // An id may have been freed and reused during the replay.
    core.queues.directory.freeIds = [...new Set(core.queues.directory.freeIds)].filter(
      (id) => !core.queues.byId.has(id),
    );
    this.#found.clear();
  }

  #placeOf(position: number): number | undefined {
    let place = this.#moved.get(position);
    for (let next = place; next !== undefined; next = this.#moved.get(next)) place = next;
    return place;
  }
}

function endDelays(core: CoreContext, groupedQueue: GroupedQueue, at: number): void {
  const { queues } = core;
  const { table } = queues;
  for (let slot = groupedQueue.delayed.head; slot >= 0;) {
    const next = table.next(slot);
    const queue = queues.byId.get(table.queue(slot));
    if (queue !== undefined && (queues.deadlines.of(slot) ?? Infinity) <= at) queues.endDelay(queue, slot);
    slot = next;
  }
}

function indexOf(core: CoreContext, groupedQueue: GroupedQueue): Map<number, number> {
  const { table } = core.queues;
  const index = new Map<number, number>();
  for (const member of groupedQueue.members) {
    for (const list of member.lists) {
      for (let slot = list.head; slot >= 0; slot = table.next(slot)) index.set(table.sequence(slot), slot);
    }
  }
  for (let slot = groupedQueue.delayed.head; slot >= 0; slot = table.next(slot))
    index.set(table.sequence(slot), slot);
  return index;
}

/** Points messages and events at the new positions that `placeOf` returns. Shared bodies stay shared. */
function relocateBodies(
  core: Pick<CoreContext, 'queues'>,
  logs: LogService,
  placeOf: (position: number) => number | undefined,
): void {
  const { table, live } = core.queues;
  const move = (position: number, place: number, length: number): void => {
    const isShared = live.isSharedAt(position);
    live.remove(position, length);
    live.add(place, length);
    if (isShared) live.share(place);
  };
  for (let slot = 0; slot < table.end; slot++) {
    if (table.state(slot) === 0) continue;
    const position = table.position(slot);
    const place = position < 0 ? undefined : placeOf(position);
    if (place === undefined) continue;
    table.chunk(slot).position[table.index(slot)] = place;
    move(position, place, table.length(slot));
  }
  for (const log of logs.byId.values()) {
    for (let s = log.index.first; s < log.index.end; s++) {
      const position = log.index.position(s);
      const place = placeOf(position);
      if (place === undefined) continue;
      log.index.setPosition(s, place);
      move(position, place, log.index.length(s));
    }
  }
}
