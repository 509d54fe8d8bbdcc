import type { ByteWriter } from '../../base/bytes.ts';
import { Slice } from '../../base/slices.ts';
import type { CoreContext } from '../core-context.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { SlotList } from '../queue/state/slot-list.ts';
import type { QueueSettings } from '../queue-types.ts';
import { assertQueueCounts } from './checkpoint-counts.ts';
import type { DedupTables } from './dedup-tables.ts';
import type { IndexTables } from './index-tables.ts';
import { blockAfter, Runs, type Range } from './row-blocks.ts';

/** The queues that are encoded in one step. */
const STEP_QUEUES = 128;
/** A checkpoint encodes fewer queues in its own tick. */
export const PREPARED_QUEUES_MIN = 4096;

/** The row of a plain queue, with the state that it was made from. */
interface Prepared extends Range {
  readonly queue: GroupedQueue;
  readonly settings: QueueSettings;
  readonly sequence: number;
  readonly head: number;
  readonly tail: number;
  readonly ready: number;
  readonly readyBytes: number;
}

/** Whether the queue has no groups, no deduplication ids, and no message that is delayed or has a priority. */
function isPlain({ members, dedup, delayed, base }: GroupedQueue): boolean {
  return members.size === 1 && dedup.size + delayed.count === 0 && base.list(0).count === base.ready;
}

function sequenceOf({ nextSequence, reservedBelow }: GroupedQueue): number {
  return Math.max(nextSequence, reservedBelow);
}

/** It compares the state itself, so the code that changes a queue need not report to the checkpoint. */
function isCurrent(prepared: Prepared): boolean {
  const { queue } = prepared;
  const { head, tail, count } = queue.base.list(0);
  return (
    prepared.settings === queue.settings &&
    prepared.sequence === sequenceOf(queue) &&
    prepared.head === head &&
    prepared.tail === tail &&
    prepared.ready === count &&
    prepared.readyBytes === queue.base.readyBytes &&
    !queue.base.deleted &&
    isPlain(queue)
  );
}

/** The durable queues of one checkpoint. Many are encoded in slices before the checkpoint's own tick, which encodes only those that have changed. */
export class QueueRows {
  readonly #core: CoreContext;
  readonly #dedup: DedupTables;
  readonly #tables: IndexTables;
  /** In the order of `#durableQueues`. */
  readonly #prepared: Prepared[] = [];

  constructor(core: CoreContext, dedup: DedupTables, tables: IndexTables) {
    this.#core = core;
    this.#dedup = dedup;
    this.#tables = tables;
  }

  get areMany(): boolean {
    return this.#core.queues.directory.groupedQueues >= PREPARED_QUEUES_MIN;
  }

  async prepare(): Promise<void> {
    const slice = new Slice();
    let block: ByteWriter | undefined;
    for (const [at, queue] of this.#durableQueues().entries()) {
      if (at % STEP_QUEUES === 0 && slice.isSpent()) await slice.next();
      if (queue.base.deleted || !isPlain(queue)) continue;
      block = blockAfter(block);
      const start = block.length;
      this.#writeRow(block, queue);
      const { settings, base } = queue;
      const { head, tail, count: ready } = base.list(0);
      const sequence = sequenceOf(queue);
      this.#prepared.push({
        block,
        start,
        end: block.length,
        queue,
        settings,
        sequence,
        head,
        tail,
        ready,
        readyBytes: base.readyBytes,
      });
    }
  }

  /** Writes the number of durable queues, and their rows. */
  write(w: ByteWriter): void {
    const queues = this.#durableQueues();
    const current = this.#prepared.filter(isCurrent);
    const runs = new Runs((bytes) => this.#tables.insert(w, bytes));
    let next = 0;
    w.varint(queues.length);
    for (const queue of queues) {
      const prepared = current[next];
      if (prepared?.queue === queue) {
        runs.add(prepared);
        next++;
      } else {
        runs.flush();
        this.#writeRow(w, queue);
      }
    }
    runs.flush();
  }

  #durableQueues(): GroupedQueue[] {
    const queues: GroupedQueue[] = [];
    for (const { isGroup, groupedQueue } of this.#core.queues.byId.values())
      if (!isGroup && groupedQueue.settings.durable) queues.push(groupedQueue);
    return queues;
  }

  #writeRow(w: ByteWriter, queue: GroupedQueue): void {
    assertQueueCounts(queue, this.#core.journal.violated);
    w.u32(queue.base.id);
    w.text(queue.base.name);
    w.block(bytesOf(queue.settings));
    w.u64(sequenceOf(queue));
    writeList(w, queue.delayed);
    this.#dedup.write(w, queue, (bytes) => this.#tables.insert(w, bytes));
    w.varint(queue.members.size);
    for (const member of queue.members) {
      w.u32(member.id);
      if (member.isGroup) w.text(member.name);
      w.varint(member.delayedCount);
      w.varint(member.held);
      w.u64(member.readyBytes);
      const { lists } = member;
      w.varint(lists.length);
      for (const list of lists) writeList(w, list);
    }
  }
}

/** Settings objects are immutable, so each is encoded once and reused in later checkpoints. */
const ENCODED = new WeakMap<QueueSettings, Uint8Array>();

function bytesOf(settings: QueueSettings): Uint8Array {
  let bytes = ENCODED.get(settings);
  if (bytes === undefined)
    ENCODED.set(settings, (bytes = new TextEncoder().encode(JSON.stringify(settings))));
  return bytes;
}

function writeList(w: ByteWriter, list: SlotList): void {
  w.u32(list.head + 1);
  w.u32(list.tail + 1);
  w.u32(list.count);
}
