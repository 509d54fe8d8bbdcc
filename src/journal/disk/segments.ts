import { join } from 'node:path';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import type { Done, FileLayer, StoreFile } from './files/file-layer.ts';
import { parseSpareName, segmentName, spareName } from './layout.ts';

/** How many segment files are kept open for reading. */
const READERS_MAX = 128;
/**
 * Reads in progress. Further ones would wait in Node's pool of four threads, in front of every commit, and then all end in one turn of the
 * event loop.
 */
const READS_MAX = 3;
/** Smaller and larger reads take turns, so that a few small messages do not wait behind another client's large ones. */
const SMALL_READ_BYTES = 128 * 1024;

/** One file of the log. It covers the extent in its name, and later ones if its only entry is larger. */
export interface Segment {
  readonly extent: number;
  readonly epoch: number;
  readonly extents: number;
  readonly start: Position;
  /** End of what was written to it, or of what is valid in it. */
  end: Position;
  /** Holds bytes that were written and not synced. */
  dirty: boolean;
  /** It receives no more writes. */
  finished: boolean;
  /** The preallocated length of the file. Writes below it do not extend the file. */
  allocatedBytes: number;
  /** The zero fill in progress. Nothing else may be written at or after `from` until it ends. */
  allocating: { readonly from: number; readonly ended: Promise<unknown> } | undefined;
  unallocatable: boolean;
  /** The handle for writing. Undefined until the file is ready, and again after the last write. */
  file: StoreFile | undefined;
  reader: Promise<StoreFile> | undefined;
  /** The number of reads in progress, and a callback for when they have all ended. */
  readers: number;
  whenUnread: (() => void) | undefined;
  readonly discarded: Set<number>;
}

/** A file to write to, and its length if it is a recycled one. */
interface NewFile {
  readonly file: StoreFile;
  readonly bytes: number;
}

export interface SegmentStoreOptions {
  readonly directory: string;
  readonly files: FileLayer;
  readonly extentBytes: number;
  readonly epoch: number;
  /** How many freed files are kept for reuse. */
  readonly sparesMax: number;
  readonly log: Log;
}

/** Creates, reads and frees the segment files of a store. Freed files are recycled instead of deleted. */
export class SegmentStore {
  readonly #options: SegmentStoreOptions;
  /** Maps every extent to the segment that covers it. */
  readonly #byExtent = new Map<number, Segment>();
  readonly #segments = new Set<Segment>();
  readonly #open = new Set<Segment>();
  #reads = 0;
  readonly #waitingReads: Record<'small' | 'large', (() => void)[]> = { small: [], large: [] };
  #spares: string[] = [];
  #spareNumber = 0;
  #keepsSpares = true;
  /** The file of the next segment, created in advance. */
  #prepared: { readonly extent: number; readonly path: string; readonly file: Promise<NewFile> } | undefined;
  /** Runs renames and deletions one at a time in the background. `idle` and `close` wait for them. */
  #housekeeping: Promise<void> = Promise.resolve();
  /** Called when a segment is freed and can no longer be read. */
  onFreed: (segment: Segment) => void = () => undefined;

  constructor(options: SegmentStoreOptions) {
    this.#options = options;
  }

  get usedBytes(): number {
    let bytes = 0;
    for (const segment of this.#segments) bytes += segment.end - segment.start;
    return bytes;
  }

  /** The extents of all segments, in ascending order. */
  extents(): number[] {
    return [...this.#byExtent.keys()].sort((a, b) => a - b);
  }

  at(position: Position): Segment | undefined {
    return this.#byExtent.get(Math.floor(position / this.#options.extentBytes));
  }

  path(segment: Segment): string {
    return join(this.#options.directory, segmentName(segment.extent, segment.epoch));
  }

  /** Registers an existing segment file. */
  adopt(extent: number, epoch: number, endOffset: number): Segment {
    const extents = Math.max(1, Math.ceil(endOffset / this.#options.extentBytes));
    const segment = this.#make(extent, epoch, extents);
    segment.end = segment.start + endOffset;
    return segment;
  }

  /** Unregisters a segment without touching its file. */
  forget(segment: Segment): void {
    this.#segments.delete(segment);
    for (let i = 0; i < segment.extents; i++) this.#byExtent.delete(segment.extent + i);
  }

  /** Keeps the spare files of an earlier run, up to the limit, and deletes the rest. */
  adoptSpares(names: readonly string[]): void {
    for (const name of names) {
      const number = parseSpareName(name);
      if (number === undefined) continue;
      this.#spareNumber = Math.max(this.#spareNumber, number + 1);
      if (this.#spares.length < this.#options.sparesMax) this.#spares.push(name);
      else this.#later(() => this.#options.files.remove(join(this.#options.directory, name)));
    }
  }

  /** Creates the file of a segment before it is needed. */
  prepare(extent: number): void {
    if (this.#prepared?.extent === extent) return;
    this.#dropPrepared();
    const path = join(this.#options.directory, segmentName(extent, this.#options.epoch));
    const file = this.#createFile(path);
    this.#prepared = { extent, path, file };
    // `#takeFile` handles the error.
    file.catch(() => undefined);
  }

  #dropPrepared(): void {
    const prepared = this.#prepared;
    this.#prepared = undefined;
    if (prepared === undefined) return;
    this.#later(async () => {
      await (await prepared.file).file.close();
      await this.#options.files.remove(prepared.path);
    });
  }

  #takeFile(extent: number, path: string): Promise<NewFile> {
    const prepared = this.#prepared;
    if (prepared?.extent !== extent) return this.#createFile(path);
    this.#prepared = undefined;
    // A creation that failed in advance may succeed now.
    return prepared.file.catch(() => this.#createFile(path));
  }

  /** Creates a segment. `ready` is called once its file exists and the name is durable. */
  create(extent: number, extents: number, ready: Done): Segment {
    const segment = this.#make(extent, this.#options.epoch, extents);
    this.#takeFile(extent, this.path(segment)).then(
      ({ file, bytes }) => {
        segment.allocatedBytes = bytes;
        if (this.#segments.has(segment)) segment.file = file;
        else this.#later(() => file.close());
        ready(null);
      },
      (error: unknown) => ready(error as NodeJS.ErrnoException),
    );
    return segment;
  }

  /** Reads from a segment; rejects with `internal` when it is shorter than it should be. */
  async read(segment: Segment, target: Uint8Array, offset: number): Promise<void> {
    segment.readers += 1;
    const { small, large } = this.#waitingReads;
    const [own, other] = target.byteLength <= SMALL_READ_BYTES ? [small, large] : [large, small];
    if (++this.#reads > READS_MAX) await new Promise<void>((resolve) => own.push(resolve));
    try {
      const file = await this.#readerOf(segment);
      const count = await file.read(target, offset);
      if (count === target.byteLength) return;
    } catch (error) {
      throw new BrokerError('internal', `Cannot read ${this.path(segment)} at offset ${offset}`, {
        cause: error,
      });
    } finally {
      this.#reads--;
      (other.shift() ?? own.shift())?.();
      segment.readers -= 1;
      if (segment.readers === 0) segment.whenUnread?.();
    }
    throw new BrokerError(
      'internal',
      `${this.path(segment)} is damaged: it ends before offset ${offset + target.byteLength}`,
    );
  }

  /** Ends writing to the segment. Its file is closed once it is synced. */
  finish(segment: Segment): void {
    segment.finished = true;
    if (!segment.dirty) this.#closeWriter(segment);
  }

  #closeWriter(segment: Segment): void {
    const { file, allocating } = segment;
    segment.file = undefined;
    if (file === undefined) return;
    this.#later(async () => {
      await allocating?.ended;
      await file.close();
    });
  }

  /** Frees a segment. Its file becomes a spare or is deleted. */
  free(segment: Segment): void {
    if (!this.#segments.has(segment)) return;
    this.forget(segment);
    this.#open.delete(segment);
    this.onFreed(segment);
    this.#closeWriter(segment);
    const closeReader = closingReader(segment);
    this.#later(async () => {
      await closeReader();
      const path = this.path(segment);
      const isWanted = this.#keepsSpares && this.#spares.length < this.#options.sparesMax;
      if (segment.extents === 1 && isWanted) await this.#toSpare(path);
      else await this.#options.files.remove(path);
    });
  }

  /** Sets whether freed files are kept as spares. False, on a nearly full disk, also deletes all spares. */
  keepSpares(keeps: boolean): void {
    this.#keepsSpares = keeps;
    if (keeps) return;
    const spares = this.#spares;
    this.#spares = [];
    for (const name of spares)
      this.#later(() => this.#options.files.remove(join(this.#options.directory, name)));
  }

  /** Deletes spare files beyond `most`. A file that was prepared for the next segment counts as one. */
  trimSpares(most: number): void {
    if (most === 0) this.#dropPrepared();
    const kept = this.#prepared === undefined ? most : most - 1;
    for (const name of this.#spares.splice(kept))
      this.#later(() => this.#options.files.remove(join(this.#options.directory, name)));
  }

  /** Resolves when the deletions that were asked for so far are done. */
  idle(): Promise<void> {
    return this.#housekeeping;
  }

  get spares(): number {
    return this.#spares.length;
  }

  async close(): Promise<void> {
    this.#dropPrepared();
    for (const segment of this.#segments) {
      this.#closeWriter(segment);
      this.#later(closingReader(segment));
    }
    await this.#housekeeping;
  }

  #make(extent: number, epoch: number, extents: number): Segment {
    const start = extent * this.#options.extentBytes;
    const segment: Segment = {
      extent,
      epoch,
      extents,
      start,
      end: start,
      dirty: false,
      finished: false,
      allocatedBytes: 0,
      allocating: undefined,
      unallocatable: extents > 1,
      file: undefined,
      reader: undefined,
      readers: 0,
      whenUnread: undefined,
      discarded: new Set(),
    };
    this.#segments.add(segment);
    for (let i = 0; i < extents; i++) this.#byExtent.set(extent + i, segment);
    return segment;
  }

  async #createFile(path: string): Promise<NewFile> {
    const { files, directory } = this.#options;
    const spare = this.#spares.pop();
    if (spare !== undefined) await files.rename(join(directory, spare), path);
    const file = await files.open(path, 'create');
    try {
      await files.syncDirectory(directory);
      return { file, bytes: spare === undefined ? 0 : await file.size() };
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  async #toSpare(path: string): Promise<void> {
    const name = spareName(this.#spareNumber++);
    await this.#options.files.rename(path, join(this.#options.directory, name));
    this.#spares.push(name);
    // The disk may have become full meanwhile.
    if (!this.#keepsSpares) this.keepSpares(false);
  }

  #readerOf(segment: Segment): Promise<StoreFile> {
    this.#open.delete(segment);
    this.#open.add(segment);
    segment.reader ??= this.#options.files.open(this.path(segment), 'read').catch((error: unknown) => {
      segment.reader = undefined;
      throw error;
    });
    if (this.#open.size > READERS_MAX) {
      for (const oldest of this.#open) {
        if (oldest.readers > 0) continue;
        this.#open.delete(oldest);
        this.#later(closingReader(oldest));
        break;
      }
    }
    return segment.reader;
  }

  #later(task: () => Promise<void>): void {
    this.#housekeeping = this.#housekeeping.then(task).catch((error: unknown) => {
      this.#options.log.warn('Failed to clean up a store file', { error: String(error) });
    });
  }
}

/** Detaches a segment's read handle. The returned function closes it after the running reads end. */
function closingReader(segment: Segment): () => Promise<void> {
  const reader = segment.reader;
  segment.reader = undefined;
  const unread =
    segment.readers === 0
      ? Promise.resolve()
      : new Promise<void>((resolve) => {
          segment.whenUnread = resolve;
        });
  return async () => {
    await unread;
    if (reader !== undefined) await (await reader).close();
  };
}
