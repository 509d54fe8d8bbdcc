import { DamagedBytes, type Position } from '../../core/ports/journal.ts';
import { BACKUP_READ_BYTES_MAX, BACKUP_READ_RANGES_MAX } from '../../ops/api/requests/limits.ts';
import type { ByteRange, ReadRequest, SnapshotBytes } from '../../ops/backup/node-snapshots.ts';

/** Reads from the snapshot of one partition, over the admin API. */
export type FetchRanges = (of: ReadRequest['of'], ranges: readonly ByteRange[]) => Promise<SnapshotBytes>;

/** Reads a snapshot's checkpoint and bodies in requests of a size that does not hold up the broker. */
export class SnapshotReader {
  readonly #fetch: FetchRanges;
  /** The bodies that will be read, in order. */
  #expected: Iterator<ByteRange, undefined> | undefined;
  /** The first expected body that has not been fetched. */
  #next: ByteRange | undefined;
  #cache = new Map<Position, Uint8Array | DamagedBytes>();

  constructor(fetch: FetchRanges) {
    this.#fetch = fetch;
  }

  readState(bytes: number): Promise<Uint8Array> {
    return this.#readInParts('state', [0, bytes]);
  }

  expect(bodies: Iterable<ByteRange, undefined>): void {
    this.#expected = bodies[Symbol.iterator]();
    this.#next = this.#expected.next().value;
    this.#cache = new Map();
  }

  async readBody(position: Position, length: number): Promise<Uint8Array> {
    if (this.#next?.[0] === position) await this.#fetchNext();
    const body = this.#cache.get(position) ?? (await this.#readInParts('bodies', [position, length]));
    if (body instanceof DamagedBytes) throw body;
    return body;
  }

  /** Fetches as many of the expected bodies as fit into one request. One that is larger than a request is passed over. */
  async #fetchNext(): Promise<void> {
    const ranges: ByteRange[] = [];
    let total = 0;
    while (this.#next !== undefined && ranges.length < BACKUP_READ_RANGES_MAX) {
      total += this.#next[1];
      if (total > BACKUP_READ_BYTES_MAX) break;
      ranges.push(this.#next);
      this.#next = this.#expected?.next().value;
    }
    if (ranges.length === 0) this.#next = this.#expected?.next().value;
    this.#cache = new Map();
    if (ranges.length === 0) return;
    const { bytes, damaged } = await this.#fetch('bodies', ranges);
    const all = Buffer.from(bytes, 'base64');
    let at = 0;
    for (const [start, length] of ranges) this.#cache.set(start, all.subarray(at, (at += length)));
    for (const { start, reason } of damaged) this.#cache.set(start, new DamagedBytes(reason));
  }

  async #readInParts(of: ReadRequest['of'], [start, length]: ByteRange): Promise<Uint8Array> {
    const all = Buffer.alloc(length);
    for (let at = 0; at < length; at += BACKUP_READ_BYTES_MAX) {
      const part = await this.#fetch(of, [[start + at, Math.min(BACKUP_READ_BYTES_MAX, length - at)]]);
      const [damage] = part.damaged;
      if (damage !== undefined) throw new DamagedBytes(damage.reason);
      all.write(part.bytes, at, 'base64');
    }
    return all;
  }
}
