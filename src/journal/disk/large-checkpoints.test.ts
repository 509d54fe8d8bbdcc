import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { RecordingLog } from '../../../test/support/core/disk-store.ts';
import { SimulatedDisk } from '../../../test/support/simulated/disk.ts';
import { Checkpoints } from './checkpoints.ts';
import { nodeFiles } from './files/node-files.ts';

describe('the checkpoint of very deep queues', () => {
  it('can be read into a buffer of 2 GiB', async () => {
    const file = await nodeFiles.open(fileURLToPath(import.meta.url), 'read');
    try {
      // Only the first page of the buffer is touched.
      expect(await file.read(Buffer.allocUnsafeSlow(2 ** 31), 0)).toBe(await file.size());
    } finally {
      await file.close();
    }
  });

  it('is not written if its file would have 4 GiB, because the journal before it would be deleted', async () => {
    const disk = new SimulatedDisk(1);
    const files = disk.boot();
    await files.makeDirectory('/store');
    const checkpoints = new Checkpoints(files, '/store', new RecordingLog());
    await expect(checkpoints.write(1, 2 ** 32 - 1, [])).rejects.toThrow('could not be read back');
    expect(await files.list('/store')).toEqual([]);
  });
});
