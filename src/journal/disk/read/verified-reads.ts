import { join } from 'node:path';
import { BrokerError } from '../../../core/errors.ts';
import { DamagedBytes, type Position } from '../../../core/ports/journal.ts';
import { copyOf, isCopied } from '../../recent/views.ts';
import type { Diagnosis, SegmentBytes, Span } from '../recovery/entry-diagnosis.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { writeWhole } from '../files/files.ts';
import { damagedName, tornName } from '../layout.ts';
import { PAGE_BYTES, SegmentVerifier, type Window } from './segment-verifier.ts';
import type { Segment, SegmentStore } from '../segments.ts';

/** Segments whose running checksums are remembered; each takes about a thousandth of its size in memory. */
const VERIFIERS_MAX = 256;
/** Damaged entries that are remembered, so that each of their messages does not examine them again. */
const DAMAGED_ENTRIES_MAX = 16;

interface DamagedEntry {
  readonly diagnosis: Diagnosis;
  /** The file with a copy of the entry; undefined when it could not be written. */
  readonly keptIn: Promise<string | undefined>;
}

export interface VerifiedReadsOptions {
  readonly segments: SegmentStore;
  readonly files: FileLayer;
  readonly directory: string;
}

/** Every read of message bytes from a segment file goes through here and is verified against the entries' checksums. */
export class VerifiedReads {
  readonly #options: VerifiedReadsOptions;
  /** Least recently used first. */
  readonly #verifiers = new Map<Segment, SegmentVerifier>();
  readonly #damaged: DamagedEntry[] = [];

  constructor(options: VerifiedReadsOptions) {
    this.#options = options;
  }

  at(position: Position): Segment | undefined {
    return this.#options.segments.at(position);
  }

  /**
   * Fills the window from the disk, and returns the part of it that is verified. See `SegmentVerifier.verify`.
   * `previous` is the read of the bytes in front, if under way: it finds the entry in which this window begins.
   */
  async fill(segment: Segment, window: Window, wanted: Span, previous?: Promise<unknown>): Promise<Span> {
    await this.#options.segments.read(segment, window.bytes, window.start - segment.start);
    await previous?.catch(() => undefined);
    return this.#verifierOf(segment).verify(window, wanted);
  }

  /** Reads one range that lies inside the segment. Rejects with `DamagedBytes` when it is not what was written. */
  async read(segment: Segment, position: Position, length: number): Promise<Uint8Array> {
    const wanted = { start: position, end: position + length };
    const known = this.#damagedAt(position);
    if (known !== undefined) return this.#salvage(segment, known, wanted);
    const bytes = await this.#readIntact(segment, wanted);
    if (bytes !== undefined) return bytes;
    const diagnosis = await this.#verifierOf(segment).diagnose(position);
    if (diagnosis.state !== 'intact')
      return this.#salvage(segment, this.#damagedAt(position) ?? this.#record(segment, diagnosis), wanted);
    const again = await this.#readIntact(segment, wanted, diagnosis.start);
    if (again !== undefined) return again;
    throw new BrokerError(
      'internal',
      `Reads of ${this.#options.segments.path(segment)} at offset ${position - segment.start} return different data each time. Check the disk`,
    );
  }

  forget(segment: Segment): void {
    this.#verifiers.delete(segment);
  }

  async #readIntact(segment: Segment, wanted: Span, first?: Position): Promise<Uint8Array | undefined> {
    const start = Math.max(segment.start, wanted.start - PAGE_BYTES);
    const bytes = Buffer.allocUnsafeSlow(Math.min(segment.end, wanted.end + PAGE_BYTES) - start);
    await this.#options.segments.read(segment, bytes, start - segment.start);
    const verified = await this.#verifierOf(segment).verify({ bytes, start }, wanted, first);
    if (verified.end < wanted.end) return undefined;
    const [at, length] = [wanted.start - start, wanted.end - wanted.start];
    return isCopied(length) ? copyOf(bytes.buffer, at, length) : bytes.subarray(at, at + length);
  }

  /** Returns a range of a damaged entry if the damage is known to lie elsewhere. */
  async #salvage(
    segment: Segment,
    { diagnosis, keptIn }: DamagedEntry,
    { start, end }: Span,
  ): Promise<Uint8Array> {
    const offset = start - diagnosis.start;
    if (diagnosis.state === 'located' && end <= diagnosis.end) {
      const isHit = diagnosis.flips.some(({ position }) => start <= position && position < end);
      if (!isHit) return copyOf(diagnosis.bytes.buffer, offset, end - start);
    }
    const found =
      diagnosis.state === 'dropped' ? undefined : await this.#bytesOf(segment).read(start, end - start);
    const file = await keptIn;
    throw new DamagedBytes(
      REASONS[diagnosis.state],
      file === undefined ? undefined : { file, offset },
      found,
    );
  }

  #damagedAt(position: Position): DamagedEntry | undefined {
    return this.#damaged.find(({ diagnosis }) => diagnosis.start <= position && position < diagnosis.end);
  }

  #record(segment: Segment, diagnosis: Diagnosis): DamagedEntry {
    // A full or failing disk must not hold up the messages after the damaged one.
    const damaged = { diagnosis, keptIn: this.#keep(segment, diagnosis).catch(() => undefined) };
    if (this.#damaged.push(damaged) > DAMAGED_ENTRIES_MAX) this.#damaged.shift();
    return damaged;
  }

  /** Copies a damaged entry to a file of its own, because its segment is deleted once nothing refers to it. */
  async #keep(segment: Segment, { start, end, state }: Diagnosis): Promise<string> {
    const { files, directory } = this.#options;
    if (state === 'dropped') return join(directory, tornName(start));
    const bytes = await this.#bytesOf(segment).read(start, end - start);
    await writeWhole(files, directory, damagedName(start), [bytes]);
    return join(directory, damagedName(start));
  }

  #verifierOf(segment: Segment): SegmentVerifier {
    const verifier = this.#verifiers.get(segment) ?? new SegmentVerifier(this.#bytesOf(segment));
    this.#verifiers.delete(segment);
    this.#verifiers.set(segment, verifier);
    for (const oldest of this.#verifiers.keys()) {
      if (this.#verifiers.size <= VERIFIERS_MAX) break;
      this.#verifiers.delete(oldest);
    }
    return verifier;
  }

  #bytesOf(segment: Segment): SegmentBytes {
    return {
      epoch: segment.epoch,
      start: segment.start,
      get end() {
        return segment.end;
      },
      read: async (position, length) => {
        const bytes = Buffer.allocUnsafeSlow(length);
        if (length > 0) await this.#options.segments.read(segment, bytes, position - segment.start);
        return bytes;
      },
    };
  }
}

const REASONS: Record<Diagnosis['state'], string> = {
  intact: 'its journal entry cannot be read',
  located: 'one of its bytes has changed on the disk',
  damaged:
    'its journal entry fails the checksum, and the damage cannot be narrowed down to one of the messages in that entry',
  dropped: 'a repair has dropped its damaged journal entry',
};
