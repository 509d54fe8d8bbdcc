import { totalmem } from 'node:os';
import { describe, expect, it, vi } from 'vitest';
import { readCgroupLimit } from '../../base/memory/cgroup.ts';
import { configFrom, readConfig } from '../read-config.ts';

const MIB = 1 << 20;

async function storeMemory(limit: number | undefined, environment = {}): Promise<number> {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(limit as number);
  return (await readConfig({ flags: new Map(), environment, all: false })).config.store.memoryMaxBytes;
}

describe('the default of STORE_MEMORY_MAX_BYTES', () => {
  it("is a quarter of a container's limit, for the command and the library", async () => {
    expect(await storeMemory(512 * MIB)).toBe(128 * MIB);
    expect(configFrom({}).store.memoryMaxBytes).toBe(128 * MIB);
  });

  it.each([undefined, 0, 2 ** 64])('is at most 1 GiB when the limit is reported as %s', async (limit) => {
    expect(await storeMemory(limit)).toBe(
      Math.min(1024 * MIB, Math.floor(Math.min(totalmem(), readCgroupLimit()) / 4)),
    );
  });

  it('yields to the setting', async () => {
    expect(await storeMemory(512 * MIB, { STORE_MEMORY_MAX_BYTES: '1G' })).toBe(1024 * MIB);
  });
});
