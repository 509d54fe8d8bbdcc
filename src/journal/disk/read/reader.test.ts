import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { ENTRY_HEADER_BYTES } from '../../../core/ports/journal.ts';
import type { Journal } from '../../../core/ports/journal.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { openDiskJournal } from '../index.ts';
import { nodeFiles } from '../files/node-files.ts';
import { Reader } from './reader.ts';

const ENTRY_BYTES = 1024;
const ENTRIES = 12_000;
const MIB = 1 << 20;

describe("the reader's cache", () => {
  let directory = '';
  const reads: Promise<number>[] = [];
  let readBytes = 0;
  let journal: Journal;
  let clock: ManualClock;
  const positions: number[] = [];

  const counting: FileLayer = {
    ...nodeFiles,
    open: async (path, mode) => {
      const file = await nodeFiles.open(path, mode);
      const read = file.read.bind(file);
      file.read = (target, offset) => {
        readBytes += target.byteLength;
        const count = read(target, offset);
        reads.push(count);
        return count;
      };
      return file;
    },
  };

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'polymq-'));
    clock = new ManualClock();
    const options = {
      directory,
      clock,
      log: silentLog,
      files: counting,
      freshBytesMax: 0,
    };
    journal = await openDiskJournal(options);
    await journal.replay(0, () => undefined);
    journal.start({ committed: () => undefined, lost: () => undefined });
    positions.length = 0;
    for (let index = 0; index < ENTRIES; index++) {
      positions.push(journal.append(randomBytes(ENTRY_BYTES + ENTRY_HEADER_BYTES), true));
    }
    await journal.flush();
    readBytes = 0;
  });

  afterEach(async () => {
    await journal.close();
    rmSync(directory, { recursive: true, force: true });
  });

  it('reads little more than was requested when groups of adjacent entries are far apart', async () => {
    // This is the pattern of draining 64 queues that were filled in rotation: adjacent reads, then a jump.
    const rounds = 10;
    for (let round = 0; round < rounds; round++) {
      const first = round * 1100;
      const some = positions.slice(first, first + 64);
      await Promise.all(some.map((position) => journal.read(position, ENTRY_BYTES)));
    }
    expect(readBytes).toBeLessThan(3 * rounds * 64 * ENTRY_BYTES);
  });

  it('releases the blocks that are no longer read, and keeps those that are', async () => {
    const [unused, used] = [positions[0]!, positions[6000]!];
    for (const position of [unused, used]) await journal.read(position, ENTRY_BYTES);
    // The journal checks its disk between two ticks, so time passes as fast as that allows.
    const releases = vi.spyOn(Reader.prototype, 'releaseUnused');
    await expect
      .poll(
        () => {
          clock.advance(5000);
          journal.peek(used, ENTRY_BYTES);
          return releases.mock.calls.length;
        },
        { interval: 5 },
      )
      .toBeGreaterThanOrEqual(3);
    expect(journal.peek(unused, ENTRY_BYTES)).toBeUndefined();
    expect(journal.peek(used, ENTRY_BYTES)).toBeDefined();
    expect(await journal.read(unused, ENTRY_BYTES)).toHaveLength(ENTRY_BYTES);
  });

  it('keeps only a few blocks behind a single sequential reader', async () => {
    for (const position of positions) await journal.read(position, ENTRY_BYTES);
    expect(journal.peek(positions[2500]!, ENTRY_BYTES)).toBeUndefined();
    expect(journal.peek(positions[8000]!, ENTRY_BYTES)).toBeDefined();
    expect(await journal.read(positions[2500]!, ENTRY_BYTES)).toHaveLength(ENTRY_BYTES);
  });

  it('prefetches for several interleaved sequential readers', async () => {
    const places = 4;
    let misses = 0;
    for (let step = 0; step < ENTRIES / places; step++) {
      for (let place = 0; place < places; place++) {
        const position = positions[(place * ENTRIES) / places + step]!;
        if (journal.peek(position, ENTRY_BYTES) !== undefined) continue;
        misses++;
        await journal.read(position, ENTRY_BYTES);
      }
      await Promise.all(reads.splice(0));
    }
    expect(misses).toBeLessThan(5 * places);
  });

  it('reads large blocks for a streaming caller that skips entries', async () => {
    let misses = 0;
    reads.length = 0;
    for (const position of positions.filter((_, index) => index % 200 < 40)) {
      if (journal.peek(position, ENTRY_BYTES) !== undefined) continue;
      misses++;
      await journal.read(position, ENTRY_BYTES, true);
    }
    expect(misses).toBeLessThan(20);
    expect(reads.length).toBeLessThan(30);
  });

  it('limits the large blocks that streaming callers make it read at once', async () => {
    reads.length = 0;
    const apart = positions.filter((_, index) => index % 1050 === 0);
    const results = apart.map((position) => journal.read(position, ENTRY_BYTES, true));
    await Promise.all(results);
    const small = (await Promise.all(reads)).filter((bytes) => bytes > 64 << 10 && bytes < 128 << 10);
    expect(small).toHaveLength(apart.length - 8);
  });

  it('prefetches large blocks for a single sequential reader', async () => {
    let misses = 0;
    for (const position of positions) {
      if (journal.peek(position, ENTRY_BYTES) !== undefined) continue;
      misses++;
      await journal.read(position, ENTRY_BYTES);
    }
    expect(misses).toBeLessThan(60);
    expect(readBytes).toBeLessThan(2 * ENTRIES * ENTRY_BYTES + 4 * MIB);
  });
});
