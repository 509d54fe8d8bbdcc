import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import type { RecentBytes } from '../recent/recent-bytes.ts';
import type { CacheShare, JournalCache } from './cache.ts';
import type { ExtentIndex, Place } from './extent-index.ts';
import { GROUP_HEADER_BYTES, readGroup, type GroupHeader } from './group.ts';
import { readMessage, type ReadParts } from './range.ts';
import type { StoredMessage } from './stream.ts';
import { firstFrom } from './survey.ts';
import { byVote } from './vote.ts';
import { guessSeq, RunSearch } from './run-search.ts';

/** A journal that is neither written nor read during this many sweeps is at rest. */
export const IDLE_SWEEPS = 10;
/** A sweep leaves this much of the newest entries, so that a journal with little traffic rarely has to fetch. */
const RECENT_BYTES_AT_REST = 1 << 20;
/** The number of messages that are prefetched for a sequential reader. */
const AHEAD = 3;
/** Attempts for a fetch that gets no answer. They are few because the caller tries again later. */
const TRIES = 5;
/**
 * The number of wrong answers after which a message counts as lost. Replicas may differ after their leader
 * changes. If the wrong replica leads, only half of the reads can succeed, and a third of those reach it too. That
 * leaves one chance in 43 million to miss a stored message.
 */
const WRONG_ANSWERS_MAX = 32;
/** A message whose publish failed is published again within this many sequences. */
const COPY_WITHIN = 32;
/** Enough for any run, because every third guess halves it. */
const GUESSES_MAX = 64;

type ReaderParts = ReadParts & { readonly cache: JournalCache; readonly log: Log };

interface Block {
  readonly place: Place;
  readonly bytes: Uint8Array;
}

/**
 * Reads the log by position, from memory if possible, and otherwise by fetching the stream message that holds the
 * position.
 */
export class Reader implements CacheShare {
  readonly #parts: ReaderParts;
  readonly #recent: RecentBytes;
  readonly #index: ExtentIndex;
  /** The cache, by sequence, with the least recently used message first. */
  readonly #blocks = new Map<number, Block>();
  readonly #loading = new Map<number, Promise<Block>>();
  readonly #runs = new RunSearch();
  #blockBytes = 0;
  #last: Block | undefined;
  #committed: Position = 0;
  /** The lowest position that was read since the last sweep. */
  #lowestRead: Position = Infinity;
  #idleSweeps = 0;
  #isClosed = false;

  constructor(parts: ReaderParts, recent: RecentBytes, index: ExtentIndex) {
    this.#parts = parts;
    this.#recent = recent;
    this.#index = index;
  }

  get bytes(): number {
    return this.#recent.bytes + this.#blockBytes;
  }

  /** The recent entries below this position may now be evicted. */
  committed(below: Position): void {
    this.#committed = below;
    this.#grew();
  }

  evict(bytes: number): void {
    if (this.#recent.bytes > this.#blockBytes) this.#recent.trim(this.#committed, this.#recent.bytes - bytes);
    else this.#trimBlocks(this.#blockBytes - bytes);
  }

  /** Readers move forward, so the recent entries that all of them have passed are rarely read again. */
  sweep(): void {
    if (this.#lowestRead !== Infinity) {
      this.#recent.trim(Math.min(this.#lowestRead, this.#committed), RECENT_BYTES_AT_REST);
      this.#lowestRead = Infinity;
      this.#idleSweeps = 0;
    } else if (++this.#idleSweeps >= IDLE_SWEEPS) {
      this.#recent.trim(this.#committed, RECENT_BYTES_AT_REST);
      this.#trimBlocks(0);
      this.#last = undefined;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#trimBlocks(0);
    this.#parts.cache.remove(this);
  }

  peek(position: Position, length: number): Uint8Array | undefined {
    if (position < this.#lowestRead) this.#lowestRead = position;
    const last = this.#last === undefined ? undefined : view(this.#last, position, length);
    if (last !== undefined) return last;
    const recent = this.#recent.view(position, length);
    if (recent !== undefined) return recent;
    const run = this.#index.find(position);
    const place = run && this.#runs.narrow(run, position);
    const block = place === undefined || place.count !== undefined ? undefined : this.#blocks.get(place.seq);
    if (block === undefined) return undefined;
    this.#use(block);
    return view(block, position, length);
  }

  async read(position: Position, length: number): Promise<Uint8Array> {
    const found = this.peek(position, length);
    if (found !== undefined) return found;
    const parts: Uint8Array[] = [];
    for (let at = position; at < position + length;) {
      const kept = Math.min(position + length - at, this.#recent.bytesFrom(at));
      const recent = kept > 0 ? this.#recent.view(at, kept) : undefined;
      if (recent !== undefined) {
        parts.push(recent);
        at += recent.byteLength;
        continue;
      }
      const run = this.#index.find(at);
      const block = run && (await this.#search(run, at));
      if (block === undefined) throw missing(position, length);
      const { place } = block;
      this.#use(block);
      const end = Math.min(place.end, position + length);
      parts.push(block.bytes.subarray(at - place.start, end - place.start));
      at = end;
    }
    return parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts);
  }

  /** Fetches the message that holds `position`. In a run, each message that is fetched narrows the search. */
  async #search(run: Place, position: Position): Promise<Block | undefined> {
    if (run.count === undefined) return this.#load(run);
    for (let attempt = 0; attempt < GUESSES_MAX; attempt++) {
      const rest = this.#runs.narrow(run, position);
      if ((rest.count ?? 1) < 1) break;
      const block = await this.#load(run, guessSeq(rest, position, attempt)).catch((caught: unknown) => {
        if (BrokerError.from(caught).kind !== 'internal') throw caught;
      });
      if (block === undefined) break;
      this.#runs.learn(run, block.place);
      if (view(block, position, 1) !== undefined) return block;
    }
    return this.#walk(run, position);
  }

  /** Reads through a run on the stream's leader. A replica that has messages at other sequences can mislead the search. */
  async #walk(run: Place, position: Position): Promise<Block | undefined> {
    for (let { seq } = run; seq < run.seq + (run.count ?? 1) + COPY_WITHIN;) {
      const shown = await firstFrom(this.#parts.stream, seq);
      if (shown === undefined) break;
      const block = await this.#blockOf(run, shown);
      if (block !== undefined && view(block, position, 1) !== undefined) return block;
      seq = shown.seq + 1;
    }
    return undefined;
  }

  /** A run has one writer. A vote settles its epoch, because a replica may hold what another leader wrote at the same positions. */
  async #blockOf(run: Place, shown: StoredMessage): Promise<Block | undefined> {
    const agreed = this.#runs.epochOf(run);
    const isSure = agreed !== undefined && headerAt(run, shown)?.epoch === agreed;
    const message = isSure ? shown : await byVote(this.#parts, shown);
    const header = headerAt(run, message);
    if (header === undefined) return undefined;
    const bytes = message.payload.subarray(GROUP_HEADER_BYTES);
    const place = { seq: shown.seq, start: header.start, end: header.start + bytes.byteLength };
    this.#runs.learn(run, place, header.epoch);
    return { place, bytes };
  }

  /** Evicts the messages that start in [from, to), which have been removed from the stream. */
  forget(from: Position, to: Position): void {
    for (const [seq, { place }] of this.#blocks)
      if (place.start >= from && place.start < to) this.#remove(seq);
    if (this.#last !== undefined && this.#last.place.start >= from && this.#last.place.start < to)
      this.#last = undefined;
  }

  #use(block: Block): void {
    if (block === this.#last) return;
    const isSequential = this.#last !== undefined && this.#last.place.end === block.place.start;
    this.#last = block;
    if (this.#blocks.delete(block.place.seq)) this.#blocks.set(block.place.seq, block);
    if (!isSequential) return;
    let { end, seq } = block.place;
    for (let i = 0; i < AHEAD; i++) {
      const next = this.#index.find(end);
      if (next === undefined || this.#recent.bytesFrom(next.start) > 0) return;
      seq = Math.min(Math.max(seq + 1, next.seq), next.seq + (next.count ?? 1) - 1);
      // A failed prefetch is ignored. A read that needs the message fetches it again and gets the error.
      if (!this.#blocks.has(seq)) this.#load(next, seq).catch(() => undefined);
      if (seq + 1 === next.seq + (next.count ?? 1)) end = next.end;
    }
  }

  #load(place: Place, seq = place.seq): Promise<Block> {
    const known = this.#blocks.get(seq);
    if (known !== undefined) return Promise.resolve(known);
    const running = this.#loading.get(seq);
    if (running !== undefined) return running;
    const loading = this.#fetch(place, seq).finally(() => this.#loading.delete(seq));
    this.#loading.set(seq, loading);
    return loading;
  }

  async #fetch(place: Place, seq: number): Promise<Block> {
    let block: Block | undefined;
    if (place.count === undefined) {
      const { payload } = await readPlace(this.#parts, place, TRIES);
      block = { place, bytes: payload.subarray(GROUP_HEADER_BYTES) };
    } else {
      const shown = await readMessage(this.#parts, seq, TRIES);
      block = shown && (await this.#blockOf(place, shown));
    }
    if (block === undefined) throw missing(place.start, place.end - place.start);
    this.#keep(block);
    return block;
  }

  #keep(block: Block): void {
    if (this.#isClosed) return;
    this.#blocks.set(block.place.seq, block);
    this.#blockBytes += block.bytes.byteLength;
    this.#grew();
  }

  #grew(): void {
    this.#idleSweeps = 0;
    if (!this.#isClosed) this.#parts.cache.grew(this);
  }

  #trimBlocks(bytesMax: number): void {
    for (const seq of this.#blocks.keys()) {
      if (this.#blockBytes <= bytesMax) return;
      this.#remove(seq);
    }
  }

  #remove(seq: number): void {
    this.#blockBytes -= this.#blocks.get(seq)?.bytes.byteLength ?? 0;
    this.#blocks.delete(seq);
  }
}

/**
 * Fetches the message that the index names. Rejects with `unavailable` if no server answers within `tries`, and with
 * `internal` if every answer is a different message.
 */
export async function readPlace(
  parts: ReadParts & { readonly log: Log },
  place: Place,
  tries?: number,
): Promise<{ readonly header: GroupHeader; readonly payload: Uint8Array }> {
  const { stream, log } = parts;
  for (let attempt = 0; attempt < WRONG_ANSWERS_MAX; attempt++) {
    // Every second request goes to the stream's leader, because the same wrong replica may answer every direct get.
    const shown = await (attempt % 2 === 0
      ? readMessage(parts, place.seq, tries)
      : stream.next(place.seq).catch(() => undefined));
    let header = headerAt(place, shown);
    let message = shown;
    // Two leaders may have begun at the same position, with the first one's message stored on a single replica.
    if (shown !== undefined && header !== undefined && header.start % header.extentBytes === 0) {
      message = await byVote(parts, shown);
      if (message !== shown) header = headerAt(place, message);
    }
    if (message !== undefined && header !== undefined) return { header, payload: message.payload };
    if (attempt === 0)
      log.warn('A NATS server returned a missing or different copy of a stored message', {
        place,
        shown: shown?.seq,
      });
  }
  // The replay may have read the message from the only replica that has it at this sequence. The others then have the
  // copy that was published next.
  for (let { seq } = place; stream.mayDiffer === true && seq < place.seq + COPY_WITHIN;) {
    const shown = await firstFrom(stream, seq + 1);
    if (shown === undefined) break;
    const { payload } = await byVote(parts, shown);
    const header = headerAt(place, { ...shown, payload });
    if (header !== undefined) return { header, payload };
    ({ seq } = shown);
  }
  throw missing(place.start, place.end - place.start);
}

/** Returns the header if the message has the expected position and length, or lies within the expected run. */
function headerAt({ start, end, count }: Place, message: StoredMessage | undefined): GroupHeader | undefined {
  const header = message && readGroup(message.payload);
  if (message === undefined || header === undefined) return undefined;
  const messageEnd = header.start + message.payload.byteLength - GROUP_HEADER_BYTES;
  const fits =
    count === undefined
      ? header.start === start && messageEnd === end
      : header.start >= start && messageEnd <= end;
  return fits ? header : undefined;
}

function view(block: Block, position: Position, length: number): Uint8Array | undefined {
  const at = position - block.place.start;
  if (at < 0 || at + length > block.bytes.byteLength) return undefined;
  return block.bytes.subarray(at, at + length);
}

function missing(position: Position, length: number): BrokerError {
  return new BrokerError(
    'internal',
    `Cannot read ${length} bytes at position ${position}: the journal does not contain that range`,
  );
}
