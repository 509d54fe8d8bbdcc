import { describe, expect, it, onTestFinished } from 'vitest';
import { TestStore } from '../../../../test/support/core/disk-store.ts';
import { randomFrom } from '../../../../test/support/harness/random.ts';
import { seedOr } from '../../../../test/support/harness/switches.ts';
import { unpackFolder } from '../../../../test/upgrade/archive.ts';
import { DamagedBytes, ENTRY_HEADER_BYTES } from '../../../core/ports/journal.ts';
import type { Journal } from '../../../core/ports/journal.ts';
import { stampEntry, verifyRun } from '../entry.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { repairStore, verifyStore } from '../index.ts';
import { nodeFiles } from '../files/node-files.ts';
import { findSegments, walkSegment } from '../recovery/scan.ts';

const MIB = 1 << 20;
const SEED = seedOr(7);

/** A range of an entry that stands for one message. */
interface Body {
  readonly position: number;
  readonly bytes: Buffer;
}

function newStore(): TestStore {
  const store = new TestStore({ extentBytes: 16 * MIB, freshBytesMax: 0 });
  onTestFinished(() => store.dispose());
  return store;
}

/** Writes entries of these sizes, each divided into bodies, and a checkpoint behind them. Returns the bodies by entry. */
async function fill(store: TestStore, sizes: readonly number[], bodyBytes = 1000): Promise<Body[][]> {
  const { journal } = await store.open();
  const entries = sizes.map((size, index) => {
    const payload = Buffer.alloc(size, `entry ${index} of ${size};`);
    const position = journal.append(Buffer.concat([Buffer.alloc(ENTRY_HEADER_BYTES), payload]), true);
    return bodiesOf(position, payload, bodyBytes);
  });
  await journal.writeCheckpoint(journal.position, [Buffer.from('state')]);
  await journal.close();
  return entries;
}

function bodiesOf(position: number, payload: Buffer, bodyBytes: number): Body[] {
  return Array.from({ length: Math.ceil(payload.length / bodyBytes) }, (_, i) => ({
    position: position + i * bodyBytes,
    bytes: payload.subarray(i * bodyBytes, (i + 1) * bodyBytes),
  }));
}

/** Reads all bodies, checks that none is altered, and returns the positions of those that are refused as damaged. */
async function refusedOf(journal: Journal, bodies: readonly Body[]): Promise<number[]> {
  const refused: number[] = [];
  for (const { position, bytes } of bodies) {
    try {
      const read = journal.peek(position, bytes.length) ?? (await journal.read(position, bytes.length));
      if (!bytes.equals(read)) throw new Error(`The body at position ${position} was altered`);
    } catch (error) {
      if (!(error instanceof DamagedBytes)) throw error;
      refused.push(position);
    }
  }
  return refused.sort((a, b) => a - b);
}

function flip(store: TestStore, name: string, flips: ReadonlyMap<number, number>): void {
  const bytes = store.read(name);
  for (const [offset, mask] of flips) bytes.writeUInt8(bytes.readUInt8(offset) ^ mask, offset);
  store.write(name, bytes);
}

function hitBy(flips: ReadonlyMap<number, number>, bodies: readonly Body[]): number[] {
  const offsets = [...flips.keys()];
  return bodies
    .filter(({ position, bytes }) => offsets.some((at) => at >= position && at < position + bytes.length))
    .map(({ position }) => position);
}

async function expectRepaired(store: TestStore): Promise<void> {
  expect((await verifyStore(store.directory)).damages).not.toEqual([]);
  await repairStore(store.directory, { apply: true });
  expect((await verifyStore(store.directory)).damages).toEqual([]);
}

const FIRST_SEGMENT = 'segment-0000000000-000001';

describe('reads from a damaged segment', () => {
  it('lose no body to a changed byte in any field of a header', async () => {
    const store = newStore();
    const random = randomFrom(SEED);
    const entries = await fill(
      store,
      Array.from({ length: 2 * ENTRY_HEADER_BYTES }, () => 3000),
    );
    const flips = new Map([[5, 0x40]]);
    for (let field = 0; field < ENTRY_HEADER_BYTES; field++)
      flips.set(entries[2 * field + 1]![0]!.position - ENTRY_HEADER_BYTES + field, 1 + random.below(255));
    flip(store, FIRST_SEGMENT, flips);
    const { journal } = await store.open();
    expect(await refusedOf(journal, entries.flat())).toEqual([]);
    await journal.close();
    await expectRepaired(store);
  });

  it.each(['in order', 'at random'])(
    'refuse exactly the bodies with a flipped bit, read %s',
    async (order) => {
      const store = newStore();
      const random = randomFrom(SEED);
      const sizes = Array.from({ length: 120 }, (_, i) =>
        i % 40 === 7 ? 1.1 * MIB : 2 ** (5 + random.next() * 12),
      );
      const entries = await fill(store, sizes.map(Math.floor));
      const flips = new Map<number, number>();
      for (const bodies of entries.filter((_, i) => i === 47 || random.chance(0.1))) {
        const { position, bytes } = bodies[random.below(bodies.length)]!;
        flips.set(position + random.below(bytes.length), 1 << random.below(8));
      }
      flip(store, FIRST_SEGMENT, flips);
      const bodies = entries.flat();
      const keys = new Map(bodies.map((body, i) => [body, order === 'in order' ? i : random.next()]));
      const { journal } = await store.open();
      expect(
        await refusedOf(
          journal,
          bodies.toSorted((a, b) => keys.get(a)! - keys.get(b)!),
        ),
      ).toEqual(hitBy(flips, bodies));
      await journal.close();
      await expectRepaired(store);
      expect(await refusedOf((await store.open()).journal, bodies)).toEqual([]);
    },
  );

  it('refuse the entries that a zeroed sector touches, before and after a repair', async () => {
    const store = newStore();
    const entries = await fill(
      store,
      Array.from({ length: 20 }, () => 3000),
    );
    store.write(FIRST_SEGMENT, store.read(FIRST_SEGMENT).fill(0, 8192, 12_288));
    const touched = entries.slice(2, 5).flatMap((bodies) => bodies.map(({ position }) => position));
    const { journal } = await store.open();
    expect(await refusedOf(journal, entries.flat())).toEqual(touched);
    await journal.close();
    await expectRepaired(store);
    expect(await refusedOf((await store.open()).journal, entries.flat())).toEqual(touched);
  });

  it('notice a byte that changes after its entry was verified', async () => {
    const store = newStore();
    const [bodies = []] = await fill(store, [MIB], 100_000);
    const { journal } = await store.open();
    expect(await refusedOf(journal, bodies)).toEqual([]);
    store.flip(FIRST_SEGMENT, bodies[4]!.position + 5);
    expect(await refusedOf(journal, bodies)).toEqual([bodies[4]!.position]);
  });

  it('verify a store written by version 0.1.0', async () => {
    const store = newStore();
    unpackFolder('939d9ab/stopped-store', store.directory);
    const segment = (await findSegments(nodeFiles, store.directory, 64 * MIB))[0]!;
    const entries: Body[][] = [];
    await walkSegment(nodeFiles, {
      segment,
      from: segment.start,
      to: undefined,
      visit: (bytes, at, position, length) =>
        entries.push(
          bodiesOf(position + ENTRY_HEADER_BYTES, bytes.subarray(at + ENTRY_HEADER_BYTES, at + length), 100),
        ),
    });
    const random = randomFrom(SEED);
    const chosen = entries.slice(1, -1).filter((bodies, i) => i % 10 === 0 && bodies.length > 0);
    const flips = new Map(
      chosen.map((bodies) => [bodies[random.below(bodies.length)]!.position, 1 << random.below(8)]),
    );
    expect(segment.start).toBe(0);
    expect(flips.size).toBeGreaterThan(3);
    flip(store, FIRST_SEGMENT, flips);
    const { journal } = await store.open();
    const bodies = entries.slice(1).flat();
    expect(await refusedOf(journal, bodies)).toEqual(hitBy(flips, bodies));
    await journal.close();
    await expectRepaired(store);
    expect(await refusedOf((await store.open()).journal, bodies)).toEqual([]);
  });
});

describe('reads from an intact segment', () => {
  it('are not misled by a body that imitates an entry header', async () => {
    const store = newStore();
    const { journal } = await store.open();
    const entry = Buffer.alloc(300_000, 'x');
    const start = 32;
    for (let at = 1000; at < entry.length - 1000; at += 1000) {
      stampEntry(entry.subarray(at, at + 900), start + at, 1, 0);
      entry.write('changed', at + 100);
    }
    expect(journal.append(entry, true)).toBe(start + ENTRY_HEADER_BYTES);
    await journal.close();
    const bodies = bodiesOf(start + ENTRY_HEADER_BYTES, entry.subarray(ENTRY_HEADER_BYTES), 7000);
    expect(await refusedOf((await store.open()).journal, bodies.reverse())).toEqual([]);
    expect(store.names('damaged-')).toEqual([]);
  });

  it.each([10_000, MIB, 8 * MIB])(
    'read entries of %i bytes little more than twice, however many bodies they hold',
    async (size) => {
      const store = newStore();
      const bodies = (
        await fill(
          store,
          Array.from({ length: (8 * MIB) / size }, () => size),
        )
      ).flat();
      let readBytes = 0;
      const files: FileLayer = {
        ...nodeFiles,
        open: async (path, mode) => {
          const file = await nodeFiles.open(path, mode);
          const read = file.read.bind(file);
          file.read = (target, offset) => {
            readBytes += target.byteLength;
            return read(target, offset);
          };
          return file;
        },
      };
      const { journal } = await store.open({ files });
      expect(await refusedOf(journal, bodies)).toEqual([]);
      expect(readBytes).toBeLessThan(2.5 * 8 * MIB);
    },
  );
});

describe('verifyRun', () => {
  const base = 2 ** 33 - 100;
  const ends = [24, 100, 1200, 1300];
  const run = Buffer.alloc(1300, 'payload');
  ends.forEach((end, i) => stampEntry(run.subarray(ends[i - 1] ?? 0, end), base + (ends[i - 1] ?? 0), 3, 0));

  it('accepts intact entries up to the limit, and leaves their bytes unchanged', () => {
    const bytes = Buffer.from(run);
    expect(verifyRun(bytes, { from: 0, to: 1300 }, base, 3)).toBe(1300);
    expect(verifyRun(bytes, { from: 24, to: 1299 }, base, 3)).toBe(1200);
    expect(bytes).toEqual(run);
  });

  it('never accepts a changed byte', () => {
    for (let at = 0; at < run.length; at++) {
      const bytes = Buffer.from(run);
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at);
      expect(verifyRun(bytes, { from: 0, to: 1300 }, base, 3)).toBeLessThanOrEqual(at);
    }
  });
});
