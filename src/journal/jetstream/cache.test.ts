import { describe, expect, it } from 'vitest';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import type { Journal, Position } from '../../core/ports/journal.ts';
import { EntryWriter } from '../../core/records/entry-writer.ts';
import { JournalCache, SWEEP_MS } from './cache.ts';
import { openJetStreamJournal } from './index.ts';
import { journalNames } from './names.ts';
import { IDLE_SWEEPS } from './reader.ts';

const MIB = 1 << 20;
const ENTRY_BYTES = 4_000;
/** So many entries fill most of an arena. */
const ENTRIES_PER_MIB = 256;

interface Entry {
  readonly position: Position;
  readonly payload: Buffer;
}

interface Partition {
  readonly journal: Journal;
  readonly writer: EntryWriter;
  readonly entries: Entry[];
}

/** The journals of one node. The cache has a clock of its own, so it sweeps only when a test says so. */
class Node {
  /** The full-size arenas that any journal has used. */
  readonly arenas = new Set<ArrayBufferLike>();
  readonly #clock = new ManualClock();
  readonly #cacheClock = new ManualClock();
  readonly #cache: JournalCache;
  #count = 0;

  constructor(cacheMiB: number) {
    this.#cache = new JournalCache(this.#cacheClock, cacheMiB * MIB);
  }

  async open(): Promise<Partition> {
    const clock = this.#clock;
    const journal = await this.finish(
      openJetStreamJournal({
        stream: this.#connect(),
        checkpoints: this.#connect(),
        names: journalNames('sim', 0),
        leaderEpoch: 1,
        cache: this.#cache,
        clock,
        monotonicMs: () => clock.now(),
        log: silentLog,
      }),
    );
    await this.finish(journal.replay(0, () => undefined));
    journal.start({ committed: () => undefined, lost: () => undefined });
    return { journal, writer: new EntryWriter(MIB, journal.arena?.bind(journal)), entries: [] };
  }

  #connect(): SimulatedConnection {
    const parts = { stream: new SimulatedStream(), clock: this.#clock, random: randomFrom(1) };
    return new SimulatedConnection({ ...parts, payloadBytesMax: MIB });
  }

  append({ journal, writer, entries }: Partition, mebibytes: number): void {
    for (let i = 0; i < mebibytes * ENTRIES_PER_MIB; i++) {
      const payload = Buffer.alloc(ENTRY_BYTES, `${++this.#count},`);
      writer.begin(ENTRY_BYTES);
      writer.bytes(payload);
      const entry = writer.take();
      if (entry.buffer.byteLength === MIB) this.arenas.add(entry.buffer);
      entries.push({ position: journal.append(entry, true), payload });
    }
  }

  async commit(partition: Partition, mebibytes: number): Promise<void> {
    for (let i = 0; i < mebibytes; i++) {
      this.append(partition, 1);
      await this.finish(partition.journal.flush());
    }
  }

  /** Reads every entry, from NATS if necessary, and checks its bytes. */
  async readAll({ journal, entries }: Partition): Promise<void> {
    const read = async (): Promise<void> => {
      for (const { position, payload } of entries)
        expect(payload.equals(await journal.read(position, ENTRY_BYTES))).toBe(true);
    };
    await this.finish(read());
  }

  sweep(times = 1): void {
    for (let i = 0; i < times; i++) this.#cacheClock.advance(SWEEP_MS);
  }

  async finish<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    work.finally(() => (state.isDone = true)).catch(() => undefined);
    while (!state.isDone) {
      this.#clock.advance(5);
      await new Promise((resolve) => setImmediate(resolve));
    }
    return work;
  }
}

function isInMemory({ journal }: Partition, entry: Entry | undefined): boolean {
  return entry !== undefined && journal.peek(entry.position, ENTRY_BYTES) !== undefined;
}

function mebibytesInMemory(partition: Partition): number {
  return partition.entries.filter((entry) => isInMemory(partition, entry)).length / ENTRIES_PER_MIB;
}

describe("the cache of a node's journals", () => {
  it('has one limit for all of them, and evicts from the largest', async () => {
    const node = new Node(8);
    const small = await node.open();
    const large = await node.open();
    await node.commit(small, 2);
    await node.commit(large, 12);
    expect(mebibytesInMemory(small)).toBe(2);
    expect(mebibytesInMemory(large)).toBeGreaterThan(4);
    expect(mebibytesInMemory(large)).toBeLessThan(6.3);
  });

  it('counts fetched messages against the same limit', async () => {
    const node = new Node(4);
    const partition = await node.open();
    await node.commit(partition, 12);
    await node.readAll(partition);
    // The message that was read last stays in memory even after its eviction.
    expect(mebibytesInMemory(partition)).toBeLessThan(4.7);
  });

  it('keeps what readers have not reached, and evicts what all of them have passed', async () => {
    const node = new Node(64);
    const partition = await node.open();
    await node.commit(partition, 8);
    const slowReader = partition.entries[3 * ENTRIES_PER_MIB];
    expect([slowReader, partition.entries.at(-1)].map((one) => isInMemory(partition, one))).toEqual([
      true,
      true,
    ]);
    node.sweep();
    expect(isInMemory(partition, slowReader)).toBe(true);
    expect(mebibytesInMemory(partition)).toBeLessThan(6);
  });

  it('keeps a backlog without readers until the journal is at rest, and then only its newest entries', async () => {
    const node = new Node(64);
    const partition = await node.open();
    await node.commit(partition, 6);
    node.sweep(IDLE_SWEEPS - 1);
    expect(mebibytesInMemory(partition)).toBe(6);
    node.sweep(IDLE_SWEEPS + 1);
    expect(isInMemory(partition, partition.entries.at(-1))).toBe(true);
    expect(mebibytesInMemory(partition)).toBeLessThanOrEqual(1.1);
  });

  it('releases the fetched messages of a journal at rest', async () => {
    const node = new Node(64);
    const partition = await node.open();
    await node.commit(partition, 6);
    node.sweep(IDLE_SWEEPS);
    await node.readAll(partition);
    node.sweep(IDLE_SWEEPS + 1);
    expect(mebibytesInMemory(partition)).toBeLessThanOrEqual(1.1);
  });

  it('never evicts uncommitted entries, whose arenas another journal would overwrite', async () => {
    const node = new Node(2);
    const waiting = await node.open();
    const other = await node.open();
    await node.commit(waiting, 1);
    node.append(waiting, 6);
    isInMemory(waiting, waiting.entries.at(-1));
    node.sweep(IDLE_SWEEPS + 1);
    node.append(other, 6);
    await node.finish(Promise.all([waiting.journal.flush(), other.journal.flush()]));
    await node.readAll(waiting);
    await node.readAll(other);
  });

  it("gives one journal's free arenas to another, and releases those that stay unused", async () => {
    const node = new Node(64);
    const first = await node.open();
    const second = await node.open();
    await node.commit(first, 12);
    node.sweep(IDLE_SWEEPS);
    const allocated = node.arenas.size;
    await node.commit(second, 4);
    expect(node.arenas.size).toBeLessThanOrEqual(allocated + 1);
    node.sweep(3 * IDLE_SWEEPS);
    await node.commit(second, 4);
    expect(node.arenas.size).toBeGreaterThanOrEqual(allocated + 3);
  });

  it('no longer counts a closed journal', async () => {
    const node = new Node(8);
    const closed = await node.open();
    const open = await node.open();
    await node.commit(closed, 4);
    await node.finish(closed.journal.close());
    await node.commit(open, 8);
    expect(mebibytesInMemory(open)).toBe(8);
  });
});
