import type { CoreContext } from '../core-context.ts';
import type { Queue } from '../queue/state/queue.ts';
import { Chunk, CHUNK_SLOTS, SLOT_BYTES, State } from '../queue/state/message-table.ts';

/* The message table's format in a checkpoint, where it follows the description. See `checkpoint.ts`. */
const CHUNK_BYTES = CHUNK_SLOTS * SLOT_BYTES;
/** Format 1 chunks lack the `bodyBytes` column and are always stored whole. Format 2 was never released. */
const CHUNK_BYTES_1 = CHUNK_BYTES - CHUNK_SLOTS * 4;

/** Copies the first `slots` slots of a chunk, column by column. */
export function copyUsed({ columns, memory }: Chunk, slots: number): Uint8Array {
  return Buffer.concat(
    columns.map(({ start, bytesPerSlot }) => memory.subarray(start, start + slots * bytesPerSlot)),
  );
}

/** Builds a chunk whose first `slots` slots are read from `data`. */
function chunkOf(data: Uint8Array, slots: number): Chunk {
  const chunk = new Chunk();
  const bytes = chunk.memory;
  if (slots >= CHUNK_SLOTS) {
    bytes.set(data.subarray(0, CHUNK_BYTES));
    return chunk;
  }
  let at = 0;
  for (const { start, bytesPerSlot } of chunk.columns) {
    bytes.set(data.subarray(at, at + slots * bytesPerSlot), start);
    at += slots * bytesPerSlot;
  }
  return chunk;
}

function chunkOfFormat1(data: Uint8Array): Chunk {
  const chunk = new Chunk();
  chunk.memory.set(data.subarray(0, CHUNK_BYTES_1));
  // Format 1 counted the whole message length as body bytes.
  chunk.bodyBytes.set(chunk.length);
  return chunk;
}

/** Fills the empty table from `data[at..]` and updates queue counts. `inPlace`: full chunks aren't copied. */
export function restoreTable(
  core: CoreContext,
  source: {
    data: Uint8Array;
    inPlace: boolean;
    at: number;
    isFormat1: boolean;
    slots: number;
    arriving: readonly number[];
  },
): void {
  const { table, byId, live } = core.queues;
  const chunks: Chunk[] = [];
  const { isFormat1, slots } = source;
  const bytesPerChunk = isFormat1 ? CHUNK_BYTES_1 : CHUNK_BYTES;
  for (let i = 0; i * CHUNK_SLOTS < slots; i++) {
    const data = source.data.subarray(source.at + i * bytesPerChunk);
    const left = slots - i * CHUNK_SLOTS;
    if (isFormat1) chunks.push(chunkOfFormat1(data));
    else if (source.inPlace && left >= CHUNK_SLOTS) chunks.push(new Chunk(data.subarray(0, CHUNK_BYTES)));
    else chunks.push(chunkOf(data, left));
  }
  const arriving = new Set(source.arriving);
  const picked: number[] = [];
  // Also free the slots of messages that were never enqueued or were held in memory only.
  const isFree = (chunk: Chunk, i: number, slot: number): boolean =>
    chunk.state[i] === State.free ||
    (chunk.state[i] === State.pending && !arriving.has(slot)) ||
    (chunk.position[i] ?? 0) < 0 ||
    !byId.has(chunk.queue[i] ?? 0);
  table.restore(chunks, source.slots, isFree);
  for (let slot = 0; slot < source.slots; slot++) {
    const state = table.state(slot);
    if (state === State.free) {
      table.extras.delete(slot);
      continue;
    }
    const queue = byId.get(table.queue(slot)) as Queue;
    live.add(table.position(slot), table.length(slot));
    if (state === State.groupState) continue;
    queue.groupedQueue.bytes += table.length(slot);
    queue.groupedQueue.bodyBytes += table.bodyBytes(slot);
    if (state === State.ready) queue.countReadyBytes(table.bodyBytes(slot));
    else if (state === State.delayed) {
      if (core.queues.isParked(slot)) core.queues.countParked(queue, 1);
      core.queues.countDelayed(queue, slot, 1);
    } else if (state === State.inFlight) core.queues.addInFlight(queue, slot);
    else if (state === State.picked) {
      queue.countPicked(1);
      picked.push(slot);
    } else if (state === State.pending) {
      queue.arriving++;
      queue.arrivingBytes += table.bodyBytes(slot);
    }
  }
  for (const slot of source.arriving) {
    if (table.state(slot) === State.pending) core.queues.arrive(byId.get(table.queue(slot)) as Queue, slot);
  }
  for (const slot of picked.reverse()) core.queues.putBack(byId.get(table.queue(slot)) as Queue, slot);
  for (const queue of byId.values()) {
    queue.groupedQueue.enroll(queue);
    core.queues.armRetention(queue.groupedQueue);
  }
}
