// In a cluster, a message that is dispatched early takes a copy of its journal entry to its consumer's node. If the leader fails before
// the commit, that node gives the entry to the next leader, so the repeated send is not delivered again. See docs/adr/0015.
import { ByteReader } from '../../../base/bytes.ts';
import type { CallNumber } from '../../call-types.ts';
import type { CoreContext } from '../../core-context.ts';
import type { OutgoingMessage } from '../../message.ts';
import { bodyBytesAt } from '../../message-codec.ts';
import type { EarlyEntry } from '../../reclaim-types.ts';
import { readOutcome } from '../../records/call-outcomes.ts';
import { readEnqueueRecord, writeRequeue } from '../../records/records.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { setExtras } from './enqueue-record.ts';
import type { Acceptance } from './acceptance.ts';

/**
 * The largest entry that is dispatched early in a cluster, because a copy travels with the message and stays on the
 * consumer's node for a moment. A larger entry is stored first.
 */
export const EARLY_ENTRY_BYTES_MAX = 64 * 1024;
/** How many sequences a queue reserves at a time. */
const RESERVED_SEQUENCES = 65_536;

/** Whether the open entry of a numbered send will have only one message and the call's result, which is all that `restoreEntry` reads. */
export function isRestorable(
  { pipeline, calls }: CoreContext,
  messages: readonly OutgoingMessage[],
  call: CallNumber,
): boolean {
  const [message] = messages;
  const isPlain = messages.length === 1 && message?.past === undefined && message?.dedupId === undefined;
  return isPlain && pipeline.main.offset <= EARLY_ENTRY_BYTES_MAX && calls.of(call) !== undefined;
}

/**
 * Returns whether the message's sequence is reserved in the journal, which early dispatch requires. Otherwise a later leader
 * could give the sequence to another message, which a node that missed the change of leader could then acknowledge. If it is
 * not reserved, this adds a new reservation to the open entry. No message is dispatched early while that entry is pending.
 */
export function checkReservation({ pipeline }: CoreContext, { queue, sequence }: Acceptance): boolean {
  const { groupedQueue } = queue;
  if (sequence < groupedQueue.reservedBelow) return true;
  const newSequence = sequence + RESERVED_SEQUENCES;
  groupedQueue.reservedBelow = newSequence;
  // A requeue of no messages only raises the queue's next sequence.
  writeRequeue(pipeline.main, {
    queue: queue.id,
    sequences: [],
    newSequence,
    delayedTo: 0,
    uncounted: false,
  });
  return false;
}

/**
 * Writes an entry of a former leader again, unless the journal already has its call. Returns the slot of its message, in the
 * state `picked`. If the queue has been deleted since, only the call's result is written.
 */
export function restoreEntry(
  core: CoreContext,
  { queue: name, bytes }: EarlyEntry,
  hasMessage: (groupedQueue: GroupedQueue, sequence: number) => boolean,
): number | undefined {
  const { queues: store, pipeline, calls } = core;
  const r = new ByteReader(bytes);
  r.u8();
  const enqueued = readEnqueueRecord(r);
  const length = r.u32();
  const offset = r.at;
  r.skip(length);
  r.u8();
  const { call, stored } = readOutcome(r);
  const outcome = calls.of(call);
  if (outcome === undefined || outcome.stored !== undefined) return undefined;
  outcome.stored = stored;
  const queue = store.byName.get(name);
  // Also check for the message itself. The journal may have it, even after forgetting the calls of its publisher's node.
  const isWanted = queue?.id === enqueued.queue && !hasMessage(queue.groupedQueue, enqueued.sequence);
  pipeline.main.begin(bytes.length);
  if (isWanted) pipeline.main.bytes(bytes.subarray(0, offset + length));
  calls.write(pipeline.main, call, stored);
  if (!isWanted) {
    pipeline.appendKept(pipeline.main, { commit: () => undefined });
    return undefined;
  }
  const bodyBytes = bodyBytesAt(bytes, offset, length);
  const slot = store.allocateUnplaced(queue, enqueued, offset, { length, bodyBytes });
  setExtras(core, slot, enqueued);
  store.arrivePicked(queue, slot);
  queue.groupedQueue.sent++;
  const delivery = store.early.begin(slot);
  let base = -1;
  pipeline.appendKept(pipeline.main, {
    placed: (position) => {
      if (base < 0) store.place(slot, position);
      else if (store.early.isOf(slot, delivery)) store.shift(slot, position - base);
      base = position;
    },
    commit: () => {
      if (store.early.isOf(slot, delivery)) store.early.end(slot);
    },
    refused: () => delivery.end(),
  });
  return slot;
}
