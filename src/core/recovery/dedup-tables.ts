import { ByteWriter } from '../../base/bytes.ts';
import { Slice } from '../../base/slices.ts';
import type { DedupEntry, GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { QueueStore } from '../queue/state/queue-store.ts';

/** The ids that are encoded in one step. */
const STEP_IDS = 512;
/** With fewer ids in all windows, a checkpoint encodes them in its own tick. */
const PREPARED_IDS_MIN = 2048;
const ID_BYTES_USUAL = 256;

type Row = readonly [dedupId: string, entry: DedupEntry];

/** The oldest ids of one window, encoded. It may hold ids that have expired since, which a restart ignores. */
interface Encoded {
  readonly chunks: Uint8Array[];
  count: number;
  last: Row | undefined;
  /** `DedupWindows.forgotten` when the encoding began. */
  readonly forgotten: number;
}

function writeRow(w: ByteWriter, [dedupId, entry]: Row): void {
  w.text(dedupId);
  w.text(JSON.stringify(entry));
}

function rowsAfter({ last }: Encoded, { dedup }: GroupedQueue): Iterable<Row> {
  return last === undefined ? dedup : dedup.after(last[0]);
}

/** The deduplication windows of one checkpoint. Long ones are encoded in slices before the checkpoint's own tick. */
export class DedupTables {
  readonly #queues: QueueStore;
  readonly #encoded = new Map<GroupedQueue, Encoded>();

  constructor(queues: QueueStore) {
    this.#queues = queues;
  }

  get areLong(): boolean {
    return this.#queues.dedupIds.count >= PREPARED_IDS_MIN;
  }

  async prepare(): Promise<void> {
    const slice = new Slice();
    const scratch = new ByteWriter(STEP_IDS * ID_BYTES_USUAL);
    for (const { isGroup, groupedQueue } of [...this.#queues.byId.values()]) {
      if (isGroup || !groupedQueue.settings.durable) continue;
      // Ids that arrive meanwhile are left to `write`, so that this ends under any load.
      for (let left = groupedQueue.dedup.size; left > 0; left -= STEP_IDS) {
        this.#encodeMore(groupedQueue, scratch);
        if (slice.isSpent()) await slice.next();
      }
    }
  }

  /** `insert` puts prepared bytes at the writer's current place. */
  write(w: ByteWriter, groupedQueue: GroupedQueue, insert: (bytes: Uint8Array) => void): void {
    if (groupedQueue.dedup.size === 0) {
      w.varint(0);
      return;
    }
    const encoded = this.#stillValid(groupedQueue);
    const rest = [...rowsAfter(encoded, groupedQueue)];
    w.varint(encoded.count + rest.length);
    for (const chunk of encoded.chunks) insert(chunk);
    for (const row of rest) writeRow(w, row);
  }

  #encodeMore(groupedQueue: GroupedQueue, scratch: ByteWriter): void {
    const encoded = this.#stillValid(groupedQueue);
    const end = encoded.count + STEP_IDS;
    scratch.length = 0;
    for (const row of rowsAfter(encoded, groupedQueue)) {
      writeRow(scratch, row);
      encoded.last = row;
      if (++encoded.count === end) break;
    }
    encoded.chunks.push(Buffer.from(scratch.buffer.subarray(0, scratch.length)));
    this.#encoded.set(groupedQueue, encoded);
  }

  /** What is encoded of a window, or nothing if a purge or a failed write has removed ids from it since. */
  #stillValid(groupedQueue: GroupedQueue): Encoded {
    const { forgotten } = this.#queues.dedupIds;
    const encoded = this.#encoded.get(groupedQueue);
    const [dedupId, entry] = encoded?.last ?? [];
    if (
      encoded?.forgotten === forgotten &&
      dedupId !== undefined &&
      groupedQueue.dedup.get(dedupId) === entry
    )
      return encoded;
    return { chunks: [], count: 0, last: undefined, forgotten };
  }
}
