import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it, vi } from 'vitest';
import { spaceOf, totalKiBFromDf } from './free-space.ts';

const MIB = 1 << 20;
const [FUSE, NFS] = [0x65735546, 0x6969];

describe('free space on Linux, with transfers of 1 MiB', () => {
  it.each([
    { system: 'virtiofs', type: FUSE, df: 4_000_004, unit: 4096 },
    { system: 'virtiofs without df', type: FUSE, df: undefined, unit: 4096 },
    { system: 'CephFS through FUSE', type: FUSE, df: 1_024_000_000, unit: MIB },
    { system: 'NFS without df', type: NFS, df: undefined, unit: MIB },
  ])('is counted in fragments of $unit bytes on $system', async ({ system, type, df, unit }) => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('linux');
    vi.spyOn(fs.promises, 'statfs').mockResolvedValue({
      type,
      bsize: MIB,
      blocks: 1e6,
      bavail: 1000,
    } as never);
    const totalKiB = vi.fn(() =>
      df === undefined ? Promise.reject(new Error('ENOENT')) : Promise.resolve(df),
    );
    for (let call = 0; call < 2; call++)
      expect(await spaceOf(system, totalKiB)).toEqual({ freeBytes: 1000 * unit, totalBytes: 1e6 * unit });
    expect(totalKiB).toHaveBeenCalledOnce();
  });
});

it.skipIf(process.platform !== 'linux')("reads the size of a file system from the machine's df", async () => {
  const { totalBytes } = await spaceOf(tmpdir());
  expect(((await totalKiBFromDf(tmpdir())) * 1024) / totalBytes).toBeCloseTo(1, 1);
});
