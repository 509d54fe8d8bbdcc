import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { EntryWriter } from '../../core/records/entry-writer.ts';
import { ENTRY_HEADER_BYTES, type Journal } from '../../core/ports/journal.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { JournalCache, openJetStreamJournal } from './index.ts';
import { journalNames } from './names.ts';

const MIB = 1 << 20;
const GIVE_UP_MS = 500;

/** A journal that keeps 1 MiB of recent entries in memory. Entries are encoded into its arenas, as the core does it. */
class Scene {
  readonly clock = new ManualClock();
  readonly stream = this.#connect();
  readonly memory = new Set<ArrayBufferLike>();
  journal!: Journal;
  #writer!: EntryWriter;
  #count = 0;

  static async open(): Promise<Scene> {
    const scene = new Scene();
    const { clock, stream } = scene;
    const parts = { stream, checkpoints: scene.#connect(), names: journalNames('sim', 0), log: silentLog };
    const times = { clock, monotonicMs: () => clock.now(), giveUpMs: GIVE_UP_MS };
    const journal = await scene.finish(
      openJetStreamJournal({ ...parts, ...times, leaderEpoch: 1, cache: new JournalCache(clock, MIB) }),
    );
    await scene.finish(journal.replay(0, () => undefined));
    journal.start({ committed: () => undefined, lost: () => undefined });
    scene.journal = journal;
    scene.#writer = new EntryWriter(MIB, journal.arena?.bind(journal));
    return scene;
  }

  #connect(): SimulatedConnection {
    const parts = { stream: new SimulatedStream(), clock: this.clock, random: randomFrom(1) };
    return new SimulatedConnection({ ...parts, payloadBytesMax: MIB });
  }

  append(bytes: number) {
    const payload = Buffer.alloc(bytes, `${++this.#count},`);
    this.#writer.begin(bytes);
    this.#writer.bytes(payload);
    const entry = this.#writer.take();
    this.memory.add(entry.buffer);
    return {
      payload,
      appended: entry.subarray(ENTRY_HEADER_BYTES),
      position: this.journal.append(entry, true),
    };
  }

  /** Commits this many MiB, one at a time. */
  async fill(mebibytes: number): Promise<void> {
    for (let i = 0; i < mebibytes; i++) {
      for (let j = 0; j < 16; j++) this.append(65_000);
      await this.finish(this.journal.flush());
    }
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      this.clock.advance(5);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  async finish<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    work.finally(() => (isDone = true)).catch(() => undefined);
    await this.until(() => isDone);
    return work;
  }
}

const same = (found: Uint8Array | undefined, expected: Buffer): boolean =>
  found !== undefined && expected.equals(found);

describe('the arenas of the JetStream journal', () => {
  it('are reused, without changing the bytes that earlier reads returned', async () => {
    const scene = await Scene.open();
    await scene.fill(2);
    const early = [100, 100_000].map((bytes) => scene.append(bytes));
    const views = early.map(({ position, payload }) => scene.journal.peek(position, payload.length));
    await scene.fill(30);
    expect(scene.memory.size).toBeLessThan(12);
    expect(early.some(({ position }) => scene.journal.peek(position, 1) !== undefined)).toBe(false);
    for (const [i, { position, payload }] of early.entries()) {
      expect(same(views[i], payload)).toBe(true);
      expect(same(await scene.finish(scene.journal.read(position, payload.length)), payload)).toBe(true);
    }
  });

  it('keep uncommitted entries intact, however much is appended after them', async () => {
    const scene = await Scene.open();
    await scene.fill(3);
    const waiting = Array.from({ length: 100 }, () => scene.append(90_000));
    await scene.finish(scene.journal.flush());
    await scene.fill(3);
    for (const { position, payload } of waiting)
      expect(same(await scene.finish(scene.journal.read(position, payload.length)), payload)).toBe(true);
  });

  it('keep lost and refused entries intact, because the caller may append them again', async () => {
    const scene = await Scene.open();
    await scene.fill(3);
    scene.stream.isSevered = true;
    const lost = Array.from({ length: 4 }, () => scene.append(400_000));
    await scene.until(() => scene.journal.resourceAlarm === 'NATS is not responding');
    const refused = Array.from({ length: 8 }, () => scene.append(400_000));
    scene.stream.isSevered = false;
    await scene.until(() => scene.journal.resourceAlarm === undefined);
    await scene.fill(8);
    for (const { appended, payload } of [...lost, ...refused]) expect(same(appended, payload)).toBe(true);
  });
});
