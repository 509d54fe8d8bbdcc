import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import { storedLeaseEnd } from '../../base/clock.ts';
import { runAtOnce } from '../../base/slices.ts';
import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import { EventLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import type { LogSettings } from '../log-types.ts';
import { featuresInUse, formatFor, newestFeatureFormat, STORE_FORMAT } from '../ports/store-features.ts';
import type { DedupEntry } from '../queue/state/grouped-queue.ts';
import type { Queue } from '../queue/state/queue.ts';
import { KeyedGroups } from '../queue/state/keyed-groups.ts';
import { CHUNK_SLOTS, State } from '../queue/state/message-table.ts';
import type { QueueService } from '../queue/queue-service.ts';
import type { SlotList } from '../queue/state/slot-list.ts';
import type { QueueSettings } from '../queue-types.ts';
import type { RegistryStore } from '../registry/registry-store.ts';
import { readBatchLogs, writeBatchLogs } from './batch-checkpoint.ts';
import { CheckpointDraft } from './checkpoint-draft.ts';
import { readGroupStates, writeGroupStates } from './group-state-checkpoint.ts';
import { CheckpointImage } from './checkpoint-image.ts';
import { restoreTable } from './table-image.ts';
import { LOG_LIST } from './log-rows.ts';
import { readPagedLogs, writePagedLogs } from './page-checkpoint.ts';
import { assertLogCounts } from './checkpoint-counts.ts';

/*
 * Checkpoint layout: magic, version, length of the description, the description (channels, settings, lists,
 * extras, deadlines, registry, aliases, shared extents, next sequences of deleted queues, batch logs, group states, index pages, outcomes of calls),
 * padding to eight bytes, then the message table chunk by chunk in its in-memory layout. The last chunk holds only the used
 * part of each column. Lists are linked through the table, so their order needs no separate encoding and
 * loading takes one read.
 */
const MAGIC = 0x31435150;
/** The oldest format with today's message table. Later formats add parts at the end of the description, which older checkpoints lack. */
const OLDEST_FORMAT = 3;
const HEAD_BYTES = 16;
const DESCRIPTION_SHARE_MAX = 1 / 8;

export interface PartitionState {
  readonly core: CoreContext;
  readonly queues: QueueService;
  readonly logs: LogService;
  readonly registry: RegistryStore;
}

/** Serializes a snapshot of the whole state. The pending slots in `arriving` count as enqueued. Close the image, unless it is read to its end. */
export function writeCheckpoint(
  state: PartitionState,
  arriving: readonly number[],
  draft = new CheckpointDraft(state),
): CheckpointImage {
  const { tables, logRows } = draft;
  const { core, queues, logs, registry } = state;
  const { table } = core.queues;
  const w = new ByteWriter(64 * 1024);
  w.u32(queues.channels.ids.next);
  w.varint(core.queues.directory.freeIds.length);
  for (const id of core.queues.directory.freeIds) w.u32(id);
  assertLogCounts(logs.byId.values(), core.journal.violated);
  draft.queueRows.write(w);
  w.varint(arriving.length);
  for (const slot of arriving) w.varint(slot);
  writeExtras(w, core);
  logRows.dropOutdated();
  logRows.write(w, LOG_LIST, [...logs.byId.values()]);
  writeNames(w, queues, draft);
  // The table never shrinks in memory, but a drained backlog must not leave large checkpoints behind.
  let end = table.end;
  while (end > 0 && table.state(end - 1) === State.free) end--;
  // Include the slots of pending messages, even if they are free by now. A message that was dispatched early can be removed
  // before its entry is durable.
  for (const slot of arriving) end = Math.max(end, slot + 1);
  w.varint(end);
  writeShared(w, core);
  writeRetired(w, core);
  writeBatchLogs(w, logs, logRows);
  writeGroupStates(w, core.queues);
  writePagedLogs(w, logs);
  core.calls.save(w);
  const description = tables.partsOf(w);
  const length = description.reduce((sum, part) => sum + part.length, 0);
  const head = new ByteWriter(HEAD_BYTES);
  head.u32(MAGIC);
  const pending = [...core.pendingFormats].map(({ format }) => format);
  head.u32(Math.max(STORE_FORMAT, formatFor(featuresInUse(registry)), ...pending));
  head.u64(length);
  const padding = new Uint8Array((8 - (length % 8)) % 8);
  const parts: Uint8Array[] = [head.buffer.subarray(0, HEAD_BYTES), ...description, padding];
  return new CheckpointImage(parts, table, Math.min(end, table.chunks.length * CHUNK_SLOTS));
}

function writeExtras(w: ByteWriter, core: CoreContext): void {
  const { table, deadlines } = core.queues;
  w.varint(table.extras.size);
  for (const [slot, extras] of table.extras) {
    w.varint(slot);
    w.u64(extras.expiresAt);
    w.u64(extras.delayedTo);
    w.varint(extras.maxReceiveCount);
    w.text(extras.maxReceiveQueue);
    w.text(extras.reRoutedFrom);
    w.varint(extras.uncounted);
  }
  w.varint(deadlines.size);
  deadlines.forEach((slot, deadline) => {
    w.varint(slot);
    w.u64(table.state(slot) === State.inFlight ? storedLeaseEnd(core.clock, deadline) : deadline);
  });
}

function writeNames(w: ByteWriter, queues: QueueService, { registry, tables }: CheckpointDraft): void {
  registry.write(w, (bytes) => tables.insert(w, bytes));
  w.varint(queues.channels.aliases.size);
  for (const [alias, channel] of queues.channels.aliases) {
    w.text(alias);
    w.text(channel);
  }
}

function writeShared(w: ByteWriter, { queues }: CoreContext): void {
  w.varint(queues.live.shared.size);
  for (const extent of queues.live.shared) w.u64(extent);
}

function readShared(r: ByteReader, { queues: { live } }: CoreContext): void {
  // An older version wrote this checkpoint without the list, so any extent may be shared.
  if (r.done) live.shareAll();
  else for (let left = r.varint(); left > 0; left--) live.shareExtent(r.u64());
}

function writeRetired(w: ByteWriter, { queues }: CoreContext): void {
  const { retired } = queues.directory;
  w.varint(retired.size);
  for (const [name, nextSequence] of retired) {
    w.text(name);
    w.u64(nextSequence);
  }
}

function readRetired(r: ByteReader, { queues }: CoreContext): void {
  // An older version wrote this checkpoint without the sequences of deleted queues.
  if (r.done) return;
  for (let left = r.varint(); left > 0; left--) queues.directory.retired.set(r.text(), r.u64());
}

/** Loads a checkpoint into an empty state, or throws `internal`. If `owned`, may keep and modify `data`. */
export function readCheckpoint(state: PartitionState, data: Uint8Array, owned = false): void {
  const head = new ByteReader(data, 0, HEAD_BYTES);
  if (head.u32() !== MAGIC)
    throw new BrokerError('internal', 'Cannot read the checkpoint: its header is invalid');
  const version = head.u32();
  const newest = newestFeatureFormat();
  if (version > newest || (version < OLDEST_FORMAT && version !== 1)) {
    throw new BrokerError(
      'internal',
      `Cannot read checkpoint format ${String(version)}: this version of Polymq supports formats up to ${String(newest)}. Use the version that wrote it, or a newer one`,
    );
  }
  const isFormat1 = version === 1;
  const end = HEAD_BYTES + head.u64();
  const r = new ByteReader(data, HEAD_BYTES, end);
  const { core, queues, logs, registry } = state;
  queues.channels.ids.next = r.u32();
  for (let left = r.varint(); left > 0; left--) core.queues.directory.freeIds.push(r.u32());
  for (let left = r.varint(); left > 0; left--) readGroupedQueue(r, core);
  const arriving: number[] = [];
  for (let left = r.varint(); left > 0; left--) arriving.push(r.varint());
  const deadlines = readExtras(r, core);
  for (let left = r.varint(); left > 0; left--) readLog(r, core, logs);
  readNames(r, queues, registry);
  // Using the table in place also keeps the description in memory, so that must be small.
  const inPlace = owned && data.byteOffset % 8 === 0 && end < data.length * DESCRIPTION_SHARE_MAX;
  restoreTable(core, { data, inPlace, at: Math.ceil(end / 8) * 8, isFormat1, slots: r.varint(), arriving });
  for (const [slot, deadline] of deadlines) {
    if (core.queues.table.state(slot) !== State.free) core.queues.deadlines.set(slot, deadline);
  }
  readShared(r, core);
  readRetired(r, core);
  readBatchLogs(r, logs);
  readGroupStates(r, core.queues);
  readPagedLogs(r, logs);
  core.calls.load(r);
  dissolveKeyedGroups(core);
}

/**
 * Returns the messages of the groups that a `groupKey` has formed to their base queues. The journal does not say when such a
 * group ends, so a later record may give its id to another group.
 */
function dissolveKeyedGroups({ queues }: CoreContext): void {
  const groups = queues.byId.values().filter(({ key }) => key !== undefined);
  for (const base of new Set(groups.map(({ groupedQueue }) => groupedQueue.base)))
    runAtOnce(new KeyedGroups(queues, base).dissolve());
}

function readGroupedQueue(r: ByteReader, core: CoreContext): void {
  const id = r.u32();
  const name = r.text() as ChannelName;
  const base = core.queues.createQueue(id, name, JSON.parse(r.text()) as QueueSettings);
  const { groupedQueue } = base;
  groupedQueue.nextSequence = r.u64();
  readList(r, groupedQueue.delayed);
  for (let left = r.varint(); left > 0; left--) {
    const dedupId = r.text();
    core.queues.dedupIds.restore(groupedQueue, dedupId, JSON.parse(r.text()) as DedupEntry);
  }
  for (let left = r.varint(); left > 0; left--) {
    const memberId = r.u32();
    const group = memberId === id ? undefined : (r.text() as ChannelName);
    const { directory } = core.queues;
    if (group === undefined) readMember(r, base);
    else if (group === name) readMember(r, directory.createKeyedGroup(memberId, groupedQueue));
    else readMember(r, directory.createGroup(memberId, group, groupedQueue));
  }
  if (groupedQueue.ready > 0) core.queues.noteFirstReady(groupedQueue);
}

function readMember(r: ByteReader, member: Queue): void {
  member.delayedCount = r.varint();
  member.held = r.varint();
  // `readyBytes` is recomputed from the table, because format 1 counted it differently.
  r.skip(8);
  const levels = r.varint();
  for (let i = 0; i < levels; i++) {
    const list = member.list(i);
    readList(r, list);
    member.ready += list.count;
  }
  member.groupedQueue.ready += member.ready;
}

function readList(r: ByteReader, list: SlotList): void {
  list.head = r.u32() - 1;
  list.tail = r.u32() - 1;
  list.count = r.u32();
}

function readExtras(r: ByteReader, core: CoreContext): [number, number][] {
  for (let left = r.varint(); left > 0; left--) {
    const slot = r.varint();
    const expiresAt = r.u64();
    const delayedTo = r.u64();
    const maxReceiveCount = r.varint();
    const maxReceiveQueue = r.text();
    const reRoutedFrom = r.text();
    const uncounted = r.varint();
    core.queues.table.extras.set(slot, {
      expiresAt,
      delayedTo,
      maxReceiveCount,
      maxReceiveQueue,
      reRoutedFrom,
      uncounted,
    });
  }
  const deadlines: [number, number][] = [];
  for (let left = r.varint(); left > 0; left--) deadlines.push([r.varint(), r.u64()]);
  return deadlines;
}

function readLog(r: ByteReader, core: CoreContext, logs: LogService): void {
  const id = r.u32();
  const name = r.text() as ChannelName;
  const log = logs.adopt(new EventLog(id, name, JSON.parse(r.text()) as LogSettings));
  log.lastStoredAt = r.u64();
  const first = r.u64();
  const end = r.u64();
  log.index.startAt(first);
  for (let s = first; s < end; s++) {
    const position = r.u64();
    const length = r.u32();
    log.index.push(position, length, r.u64());
    log.bytes += length;
    core.queues.live.add(position, length);
  }
  log.committed = end - 1;
  for (let left = r.varint(); left > 0; left--) {
    const cursor = r.text();
    log.cursors.set(cursor, r.u64());
  }
}

function readNames(r: ByteReader, queues: QueueService, registry: RegistryStore): void {
  for (let left = r.varint(); left > 0; left--) {
    const kind = r.text();
    const key = r.text();
    const version = r.varint();
    const json = r.text();
    registry.put({ kind, key, version, value: JSON.parse(json) }, json.length);
  }
  for (let left = r.varint(); left > 0; left--) {
    const alias = r.text();
    queues.channels.aliases.set(alias, r.text() as ChannelName);
  }
}
