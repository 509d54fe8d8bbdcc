import { describe, expect, it } from 'vitest';
import { CapacityReader } from './capacity.ts';

function create(holders = ['a', 'b', 'c']) {
  const world = { nowMs: 0, usedBytes: 0, probedBytes: 1000 };
  const limits = {
    max_storage: -1,
    max_streams: -1,
    storage_max_stream_bytes: -1,
    max_bytes_required: false,
  };
  const reader = new CapacityReader({
    readAccount: async () => ({ storage: world.usedBytes * 3, streams: 3, limits }),
    readServers: async () => ({ reports: [], offline: [], failures: [] }),
    holders: () => holders,
    isClustered: () => true,
    probeCluster: async () => world.probedBytes,
    probeServer: async () => undefined,
    isReserved: false,
    replicas: 3,
    monotonicMs: () => world.nowMs,
  });
  return async (changes: Partial<typeof world>, isLow = false) => {
    Object.assign(world, changes);
    return (await reader.read(isLow))[0]?.limitBytes;
  };
}

describe('a probed storage limit', () => {
  it('is not raised by an answer from before a burst, but by a new max_file_store', async () => {
    const limitAfter = create();
    expect(await limitAfter({})).toBe(1000);
    expect(await limitAfter({ nowMs: 1000, usedBytes: 900 })).toBe(1000);
    expect(await limitAfter({ nowMs: 40_000, probedBytes: 1100 }, true)).toBe(2000);
  });

  it('is unknown if the streams are spread over more servers', async () => {
    expect(await create(['a', 'b', 'c', 'd', 'e'])({})).toBeUndefined();
  });
});
