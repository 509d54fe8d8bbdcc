import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FailingFiles } from '../../../test/support/core/failing-files.ts';
import { entryOf, RecordingLog, TestStore } from '../../../test/support/core/disk-store.ts';
import type { OpenStore } from '../../../test/support/core/disk-store.ts';
import { nodeFiles } from './files/node-files.ts';

let files: FailingFiles;
let store: TestStore;

beforeEach(() => {
  files = new FailingFiles(nodeFiles);
  store = new TestStore({ files, log: new RecordingLog() });
});

afterEach(async () => {
  files.heal();
  await store.dispose();
});

describe('a store directory', () => {
  it('belongs to one process at a time', async () => {
    const open = await store.open();
    await expect(store.open()).rejects.toMatchObject({ kind: 'precondition' });
    await open.journal.close();
    await (await store.open()).journal.close();
  });

  it('that cannot be made or written to is refused by name', async () => {
    const open = await store.open();
    await open.journal.close();
    store.directory = join(store.directory, 'format', 'store');
    await expect(store.open()).rejects.toMatchObject({
      kind: 'precondition',
      message: expect.stringMatching(
        /Cannot write to the store directory .*store: not a directory \(ENOTDIR\)/,
      ) as string,
    });
  });

  it('is unlocked after a failed opening', async () => {
    files.failCreates('EROFS');
    await expect(store.open()).rejects.toThrow(/Cannot write to the store directory .*\(EROFS\)/);
    files.heal();
    await store.open();
  });
});

describe('commits', () => {
  it('use one write for all appends of a tick', async () => {
    const open = await store.open();
    await open.put('first');
    const before = open.journal.stats().groups;
    for (let i = 0; i < 40; i++) open.journal.append(entryOf(String(i)), i % 2 === 0);
    await open.journal.flush();
    expect(open.journal.stats().groups).toBe(before + 1);
  });

  it('of many entries begin before the tick ends, so that the disk works while the rest is encoded', async () => {
    const open = await store.open({ extentBytes: 1 << 20 });
    await open.put('first');
    // If the disk is busy with another write, a round makes only one commit.
    let most = 0;
    for (let round = 0; round < 30 && most < 2; round++) {
      const before = open.journal.stats().groups;
      for (let i = 0; i < 200; i++) open.journal.append(entryOf(String(i)), true);
      await open.journal.flush();
      most = Math.max(most, open.journal.stats().groups - before);
    }
    expect(most).toBe(2);
  });

  const SYNCS_BEFORE = 3;

  /**
   * Opens a store with one entry and preallocated space after it. Until that space is used, only entries cause syncs.
   */
  async function openPreallocated(): Promise<OpenStore> {
    const open = await store.open({ extentBytes: 1 << 20 });
    await open.put('first');
    // The syncs of the format file, the reserve and the zero fill.
    await expect.poll(() => files.syncs).toBe(SYNCS_BEFORE);
    return open;
  }

  it('of consecutive unsynced entries are not synced', async () => {
    const open = await openPreallocated();
    await open.put('loose', false);
    const before = open.journal.stats().syncs;
    await open.put('loose', false);
    await open.put('loose', false);
    expect(open.journal.stats().syncs).toBe(before);
    expect(files.syncs).toBe(SYNCS_BEFORE);
    await open.put('synced');
    expect(files.syncs).toBe(SYNCS_BEFORE + 1);
  });

  it('of an unsynced entry after a synced one are synced, so that the next needs no separate sync', async () => {
    const open = await openPreallocated();
    const before = open.journal.stats().syncs;
    for (let i = 0; i < 5; i++) {
      await open.put('loose', false);
      await open.put('synced');
    }
    expect(open.journal.stats().syncs).toBe(before + 10);
    expect(files.syncs).toBe(SYNCS_BEFORE);
  });

  it('in interval mode are synced by the clock', async () => {
    const open = await store.open({ sync: 'interval', syncIntervalMs: 50 });
    await open.put('one');
    expect(open.journal.stats().syncs).toBe(0);
    open.clock.advance(50);
    await expect.poll(() => open.journal.stats().syncs).toBe(1);
    open.clock.advance(500);
    expect(open.journal.stats().syncs).toBe(1);
  });
});

describe('reading', () => {
  async function writeLarge(count: number): Promise<{ open: OpenStore; positions: number[] }> {
    const open = await store.open();
    const positions = Array.from({ length: count }, () =>
      open.journal.append(entryOf('b'.repeat(200_000)), true),
    );
    await open.journal.flush();
    return { open, positions };
  }

  it("leaves a thread of Node's pool for commits, however many reads there are", async () => {
    let running = 0;
    let most = 0;
    const openCounting: typeof nodeFiles.open = async (path, mode) => {
      const file = await nodeFiles.open(path, mode);
      const read = file.read.bind(file);
      file.read = (target, offset) => {
        most = Math.max(most, ++running);
        return read(target, offset).finally(() => running--);
      };
      return file;
    };
    store = new TestStore({
      files: { ...nodeFiles, open: openCounting },
      extentBytes: 16 << 20,
      freshBytesMax: 1,
    });
    const { open, positions } = await writeLarge(40);
    await Promise.all(positions.map((position) => open.journal.read(position, 200_000)));
    expect(most).toBe(3);
  });

  it('keeps few of the newest entries in memory once writing has stopped', async () => {
    store = new TestStore({ extentBytes: 16 << 20, freshBytesMax: 16 << 20 });
    const { open, positions } = await writeLarge(20);
    const isInMemory = (index: number) => open.journal.peek(positions[index]!, 1000) !== undefined;
    expect(isInMemory(0)).toBe(true);
    await expect.poll(() => (open.clock.advance(10_000), isInMemory(0))).toBe(false);
    expect(isInMemory(19)).toBe(true);
    expect(Buffer.from(await open.journal.read(positions[0]!, 3)).toString()).toBe('bbb');
  });

  it('keeps few of the newest entries in memory while its readers keep up, and all once one has lagged', async () => {
    store = new TestStore({ extentBytes: 64 << 20, freshBytesMax: 16 << 20 });
    const { journal } = await store.open();
    const entry = entryOf('b'.repeat(1 << 20));
    const writeAndRead = async (): Promise<number> => {
      const positions: number[] = [];
      while (positions.length < 7) {
        positions.push(journal.append(entry.slice(), true));
        await journal.flush();
        expect(journal.peek(positions.at(-1)!, 10)).toBeDefined();
      }
      return positions[0]!;
    };
    expect(journal.peek(await writeAndRead(), 10)).toBeUndefined();
    expect(journal.peek(await writeAndRead(), 10)).toBeDefined();
  });

  it('reuses the memory of blocks that were only borrowed, and never that of bytes which it has given away', async () => {
    store = new TestStore({ extentBytes: 64 << 20, freshBytesMax: 1, readCacheBytesMax: 8 << 20 });
    const { journal } = await store.open();
    const bodyOf = (index: number): string => `${index}`.padEnd(16_000, 'b');
    const positions = Array.from({ length: 2000 }, (_, i) => journal.append(entryOf(bodyOf(i)), true));
    await journal.flush();
    const given = new Map<number, Uint8Array>();
    const blocksOf = new Map<ArrayBufferLike, Set<number>>();
    for (const [i, position] of positions.entries()) {
      const borrowed = journal.peek(position, 16_000, true);
      if (borrowed === undefined) given.set(i, await journal.read(position, 16_000, true));
      else {
        expect(Buffer.from(borrowed).toString()).toBe(bodyOf(i));
        blocksOf.set(
          borrowed.buffer,
          (blocksOf.get(borrowed.buffer) ?? new Set<number>()).add(position >> 20),
        );
        if (i === 200) given.set(i, journal.peek(position, 16_000)!);
      }
    }
    // A block overlaps the next one, so only numbers further apart show that its memory was used again.
    expect([...blocksOf.values()].some((numbers) => Math.max(...numbers) - Math.min(...numbers) > 1)).toBe(
      true,
    );
    for (const [i, bytes] of given) expect(Buffer.from(bytes).toString()).toBe(bodyOf(i));
  });

  it('loads old entries in blocks, and then finds the adjacent ones in memory', async () => {
    store = new TestStore({ extentBytes: 4 << 20, freshBytesMax: 1 << 20 });
    const open = await store.open();
    const body = 'b'.repeat(1000);
    const positions: number[] = [];
    for (let i = 0; i < 9000; i++)
      positions.push(open.journal.append(entryOf(`${i}`.padEnd(1000, 'b')), true));
    await open.journal.flush();
    expect(open.journal.peek(positions[0]!, 1000)).toBeUndefined();
    expect(open.journal.peek(positions[8999]!, 1000)).toBeDefined();
    let reads = 0;
    for (let i = 0; i < 9000; i++) {
      let bytes = open.journal.peek(positions[i]!, 1000);
      if (bytes === undefined) {
        reads += 1;
        bytes = await open.journal.read(positions[i]!, 1000);
      }
      expect(Buffer.from(bytes).toString()).toBe(
        `${i}${body}`.slice(0, 1000).replace(/b*$/, '').padEnd(1000, 'b'),
      );
      if (i % 100 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    // Read-ahead serves nearly all reads.
    expect(reads).toBeLessThan(20);
  });
});

describe('a killed process', () => {
  it('loses nothing it said was committed', { timeout: 60_000 }, async () => {
    const script = `
      const { openDiskJournal } = await import('./src/journal/disk/index.ts');
      const { SystemClock } = await import('./src/base/clock.ts');
      const { silentLog } = await import('./src/base/log.ts');
      const journal = await openDiskJournal({ directory: process.argv[1], clock: new SystemClock(), log: silentLog, minFreeBytes: 0 });
      await journal.checkpoint();
      await journal.replay(0, () => undefined);
      const positions = [];
      let head = 0;
      let serial = Number(process.argv[2]);
      const send = () => {
        const text = String(serial++).padEnd(200, '.');
        const entry = Buffer.alloc(24 + text.length);
        entry.write(text, 24);
        positions.push([journal.append(entry, true), serial - 1]);
      };
      journal.start({
        committed: (below) => {
          const done = [];
          while (head < positions.length && positions[head][0] < below) done.push(positions[head++][1]);
          process.stdout.write(done.join('\\n') + '\\n');
          for (let i = 0; i < done.length; i++) send();
        },
        lost: () => process.exit(1),
      });
      for (let i = 0; i < 200; i++) send();`;
    let confirmed = -1;
    for (let round = 0; round < 3; round++) {
      const child = spawn(
        process.execPath,
        ['--input-type=module', '-e', script, store.directory, String(confirmed + 1)],
        { stdio: ['ignore', 'pipe', 'inherit'] },
      );
      let output = '';
      child.stdout.on('data', (chunk: Buffer) => {
        output += chunk.toString();
        if (output.length > 20_000 * (round + 1)) child.kill('SIGKILL');
      });
      await new Promise((resolve) => child.once('close', resolve));
      // The last line may be cut off.
      const lines = output
        .split('\n')
        .slice(0, -1)
        .filter((line) => line !== '');
      confirmed = Math.max(confirmed, ...lines.map(Number));
      const open = await store.open();
      const serials = open.replayed.map((entry) => Number(entry.text.replaceAll('.', '')));
      expect(serials).toEqual(Array.from({ length: serials.length }, (_, i) => i));
      expect(serials.at(-1)).toBeGreaterThanOrEqual(confirmed);
      confirmed = serials.at(-1) ?? -1;
      await open.journal.close();
    }
  });
});
