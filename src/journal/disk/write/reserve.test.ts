import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import type { Journal } from '../../../core/ports/journal.ts';
import { entryOf, RecordingLog } from '../../../../test/support/core/disk-store.ts';
import { SimulatedDisk } from '../../../../test/support/simulated/disk.ts';
import { openDiskJournal } from '../index.ts';

const directory = '/store';

async function open(disk: SimulatedDisk, log = new RecordingLog()): Promise<[Journal, string[]]> {
  const options = { directory, extentBytes: 1 << 20, minFreeBytes: 0, clock: new ManualClock(), log };
  const journal = await openDiskJournal({ ...options, files: disk.boot() });
  const texts: string[] = [];
  await journal.replay(0, (_, payload) => texts.push(Buffer.from(payload).toString()));
  return [journal, texts];
}

/** A disk with a store of these entries, whose process is gone. */
async function diskWith(...texts: readonly string[]): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk(1);
  const [journal] = await open(disk);
  journal.start({ committed: () => undefined, lost: () => undefined });
  for (const text of texts) journal.append(entryOf(text), true);
  await journal.flush();
  return disk;
}

describe('a store on a disk that something has filled', () => {
  it('opens, again and again', async () => {
    const disk = await diskWith('kept');
    disk.capacityBytes = disk.usedBytes;
    for (let i = 0; i < 5; i++) expect((await open(disk))[1]).toEqual(['kept']);
  });

  it('opens without a copy of a torn tail that there is no room for', async () => {
    const disk = await diskWith('kept', 'x'.repeat(600_000));
    const segment = disk.paths().find((path) => path.includes('segment-')) ?? '';
    await (await disk.boot().open(segment, 'write')).truncate(500_000);
    disk.capacityBytes = disk.usedBytes;
    const log = new RecordingLog();
    expect((await open(disk, log))[1]).toEqual(['kept']);
    expect(log.lines.map(({ fields }) => fields['keptIn'])).toContain('not saved: the disk is full');
    expect(disk.paths().filter((path) => path.endsWith('.tmp'))).toEqual([]);
    expect((await open(disk))[1]).toEqual(['kept']);
  });
});
