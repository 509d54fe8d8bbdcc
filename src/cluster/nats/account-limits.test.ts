import { describe, expect, it } from 'vitest';
import {
  BUCKET_BYTES,
  planStreams,
  storageOf,
  type AccountTier,
  type ClusterNeeds,
} from './account-limits.ts';

const MIB = 1 << 20;

function tier(limits: Partial<AccountTier['limits']>, used: Partial<AccountTier> = {}): AccountTier {
  const none = { max_storage: -1, max_streams: -1, storage_max_stream_bytes: -1, max_bytes_required: false };
  return { storage: 0, streams: 0, ...used, limits: { ...none, ...limits } };
}

/** A new cluster with two partitions. */
function needs(maxBytes = 0): ClusterNeeds {
  return { replicas: 3, maxBytes, missing: { buckets: 1, journals: 2, checkpoints: 2 } };
}

describe('the limits of a NATS account', () => {
  it('count the streams of other applications', () => {
    expect(() => planStreams(tier({ max_streams: 7 }, { streams: 2 }), needs())).not.toThrow();
    expect(() => planStreams(tier({ max_streams: 7 }, { streams: 3 }), needs())).toThrow(
      'Raise max_streams to 8',
    );
  });

  it('do not keep a cluster from opening the streams that it has', () => {
    const account = tier({ max_streams: 1, max_bytes_required: true }, { streams: 5 });
    const missing = { buckets: 0, journals: 0, checkpoints: 0 };
    expect(() => planStreams(account, { ...needs(), missing })).not.toThrow();
  });

  it('give every stream a size only when the account requires one', () => {
    expect(planStreams(tier({}), needs(MIB))).toEqual({ journal: MIB });
    expect(planStreams(tier({ max_bytes_required: true }), needs(MIB))).toEqual({
      bucket: BUCKET_BYTES,
      journal: MIB,
      checkpoints: MIB,
    });
  });

  it('count every replica against the storage of an account, and one against that of a tier', () => {
    const limited = tier({ max_storage: 600 * MIB }, { storage: 300 * MIB });
    const tiered = { ...tier({ max_storage: 0 }), tiers: { R3: limited } };
    expect(() => planStreams(limited, needs(101 * MIB))).toThrow(`Lower NATS_MAX_BYTES to ${100 * MIB}`);
    expect(() => planStreams(tiered, needs(301 * MIB))).toThrow(`Lower NATS_MAX_BYTES to ${300 * MIB}`);
    expect(storageOf(limited, 3)).toEqual({ limitBytes: 200 * MIB, freeBytes: 100 * MIB });
    expect(storageOf(tiered, 3)).toEqual({ limitBytes: 600 * MIB, freeBytes: 500 * MIB });
  });

  it('refuse an account without file storage, or with all of it reserved', () => {
    expect(() => planStreams(tier({ max_storage: 0 }), needs())).toThrow('allows no file storage');
    const reserved = tier({ max_storage: MIB }, { reserved_storage: MIB });
    expect(() => planStreams(reserved, needs(MIB))).toThrow('no storage left to reserve');
  });
});
