import { ByteWriter } from '../../base/bytes.ts';
import { Slice } from '../../base/slices.ts';
import type { RegistryStore } from '../registry/registry-store.ts';
import type { RegistryEntry } from '../registry/types.ts';

/** The entries that are encoded in one step. */
const STEP_ENTRIES = 128;
/** A checkpoint encodes a registry that takes less memory in its own tick. */
const PREPARED_BYTES_MIN = 2 * 1024 * 1024;

function writeRow(w: ByteWriter, { kind, key, version, value }: RegistryEntry): void {
  w.text(kind);
  w.text(key);
  w.varint(version);
  w.text(JSON.stringify(value));
}

/** The registry of one checkpoint. A large one is encoded in slices before the checkpoint's own tick. Entries are immutable. */
export class RegistryTable {
  readonly #registry: RegistryStore;
  readonly #encoded = new ByteWriter(0);
  readonly #entries: RegistryEntry[] = [];
  readonly #rows = new Map<RegistryEntry, number>();
  /** Where each row begins in `#encoded`, and where the last one ends. */
  readonly #offsets = [0];

  constructor(registry: RegistryStore) {
    this.#registry = registry;
  }

  get isLarge(): boolean {
    return this.#registry.memoryBytes >= PREPARED_BYTES_MIN;
  }

  async prepare(): Promise<void> {
    const slice = new Slice();
    for (const entry of [...this.#registry.all()]) {
      this.#rows.set(entry, this.#entries.push(entry) - 1);
      writeRow(this.#encoded, entry);
      this.#offsets.push(this.#encoded.length);
      if (this.#entries.length % STEP_ENTRIES === 0 && slice.isSpent()) await slice.next();
    }
  }

  /** `insert` puts prepared bytes at the writer's current place. It gets each run of rows that have not changed. */
  write(w: ByteWriter, insert: (bytes: Uint8Array) => void): void {
    const entries = [...this.#registry.all()];
    w.varint(entries.length);
    for (let at = 0; at < entries.length;) {
      const entry = entries[at] as RegistryEntry;
      const first = this.#rows.get(entry);
      at++;
      if (first === undefined) {
        writeRow(w, entry);
        continue;
      }
      let end = first + 1;
      for (; at < entries.length && entries[at] === this.#entries[end]; at++) end++;
      insert(this.#encoded.buffer.subarray(this.#offsets[first], this.#offsets[end]));
    }
  }
}
