import type { BrokerError } from '../errors.ts';
import type { Journal, JournalListener, Position } from '../ports/journal.ts';
import { EntryWriter } from './entry-writer.ts';
import { RecordType } from './records.ts';

/** Body bytes per journal entry, and body bytes that all writers together append between flushes. */
const ENTRY_BYTES = 1 << 20;
const AHEAD_BYTES = 16 << 20;

/** Writes message bodies to a journal and reports their new positions. */
export class BodyWriter {
  readonly #placed: (from: Position, to: Position) => void;
  readonly #journal: Journal;
  readonly #aheadBytes: number;
  readonly #losses = new Losses();
  readonly #writer = new EntryWriter(ENTRY_BYTES);
  #open: { readonly from: Position; readonly offset: number }[] = [];
  #openBytes = 0;
  #ahead = 0;

  /** Starts the journal. `writers` is the number of writers that share the `AHEAD_BYTES` budget. */
  constructor(journal: Journal, writers: number, placed: (from: Position, to: Position) => void) {
    this.#placed = placed;
    this.#journal = journal;
    this.#aheadBytes = Math.max(ENTRY_BYTES, AHEAD_BYTES / writers);
    journal.start(this.#losses);
  }

  async add(from: Position, bytes: Uint8Array): Promise<void> {
    const w = this.#writer;
    if (this.#open.length === 0) w.begin(Math.max(ENTRY_BYTES, bytes.byteLength + 64));
    w.u8(RecordType.relocate);
    w.u64(from);
    w.u32(bytes.byteLength);
    this.#open.push({ from, offset: w.offset });
    w.bytes(bytes);
    this.#openBytes += bytes.byteLength;
    this.#ahead += bytes.byteLength;
    if (this.#openBytes >= ENTRY_BYTES) this.#close();
    if (this.#ahead >= this.#aheadBytes) await this.flush();
  }

  async flush(): Promise<void> {
    this.#close();
    this.#ahead = 0;
    await this.#journal.flush();
    this.#losses.check();
  }

  #close(): void {
    if (this.#open.length === 0) return;
    const base = this.#journal.append(this.#writer.take(), true);
    for (const { from, offset } of this.#open) this.#placed(from, base + offset);
    this.#open = [];
    this.#openBytes = 0;
  }
}

/** A journal listener that remembers a failed write, for `check` to throw. */
export class Losses implements JournalListener {
  #error: BrokerError | undefined;

  committed(): void {
    // Callers wait for `flush` instead.
  }

  lost(_from: Position, error: BrokerError): void {
    this.#error = error;
  }

  check(): void {
    if (this.#error !== undefined) throw this.#error;
  }
}
