import { ENTRY_HEADER_BYTES, type Checkpoint, type Position } from '../../core/ports/journal.ts';
import { emptyImage, type MemoryImage } from '../../journal/memory/entry-table.ts';
import { MemoryJournal } from '../../journal/memory/memory-journal.ts';
import type { PartitionHead } from '../../ops/backup/node-snapshots.ts';
import type { SnapshotReader } from './snapshot-reader.ts';

/** What a journal is opened on. */
export interface SnapshotSource {
  readonly head: PartitionHead;
  readonly reader: SnapshotReader;
  /** Makes the export look for damaged bodies first, which reads every body twice. */
  readonly detectsDamage: boolean;
  /** Called with the bytes that are about to be read. */
  readonly onExpected: (bytes: number) => void;
}

/**
 * A partition's snapshot as a journal, so that it can be exported like a stopped store. Bodies are read from the broker. What the
 * export writes, when it delivers the messages that were between partitions, stays in memory at positions after the snapshot's.
 */
export class SnapshotJournal extends MemoryJournal {
  readonly detectsDamage: boolean;
  readonly #source: SnapshotSource;

  constructor(source: SnapshotSource, image: MemoryImage) {
    super({ image });
    this.#source = source;
    this.detectsDamage = source.detectsDamage;
  }

  /** Opens the snapshot, with `state` as its checkpoint. */
  static async open(source: SnapshotSource, state: Checkpoint['data']): Promise<SnapshotJournal> {
    const { position, extentBytes, tail } = source.head;
    const nextExtent = Math.floor(position / extentBytes) + 1;
    const first = new SnapshotJournal(source, {
      ...emptyImage(extentBytes),
      checkpoints: [{ position, data: state }],
      nextExtent,
    });
    first.start({ committed: () => undefined, lost: () => undefined });
    // Even an empty tail counts: a journal that ends without a clean shutdown makes sequence numbers jump ahead, as they must here.
    first.append(Buffer.concat([Buffer.alloc(ENTRY_HEADER_BYTES), Buffer.from(tail, 'base64')]), true);
    return first.reopen();
  }

  /** Closes this journal, and opens another with what was written to it. */
  async reopen(): Promise<SnapshotJournal> {
    await this.close();
    return new SnapshotJournal(this.#source, this.image());
  }

  override read(position: Position, length: number): Promise<Uint8Array> {
    return this.#isRemote(position)
      ? this.#source.reader.readBody(position, length)
      : super.read(position, length);
  }

  readAhead(bodies: Iterable<readonly [Position, number]>): void {
    let bytes = 0;
    for (const [, length] of this.#remoteOf(bodies)) bytes += length;
    this.#source.reader.expect(this.#remoteOf(bodies));
    this.#source.onExpected(bytes);
  }

  *#remoteOf(bodies: Iterable<readonly [Position, number]>): Generator<readonly [Position, number]> {
    for (const body of bodies) if (this.#isRemote(body[0])) yield body;
  }

  #isRemote(position: Position): boolean {
    return position < this.#source.head.position;
  }
}
