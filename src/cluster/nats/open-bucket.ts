import { jetstream, JetStreamApiError, jetstreamManager } from '@nats-io/jetstream';
import { Bucket, Kvm, type KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import { memberKey } from './bucket.ts';

const FORGET_AFTER_MS = 60_000;
const REQUEST_TIMEOUT_MS = 1_000;
/** JetStream's codes for: too many streams, not enough storage, and replicas on a single server. Waiting does not help with these. */
const FINAL_REFUSALS: ReadonlySet<number> = new Set([10027, 10047, 10074]);

export interface BucketOptions {
  readonly nc: NatsConnection;
  /** The name of the cluster's KV bucket. */
  readonly bucket: string;
  readonly replicas: number;
  /** The size limit of a new bucket. */
  readonly bytesMax?: number | undefined;
  readonly clock: Clock;
}

export async function openBucket({ nc, bucket, replicas, bytesMax }: BucketOptions): Promise<KV> {
  try {
    const kv = await new Kvm(jetstream(nc, { timeout: REQUEST_TIMEOUT_MS })).create(bucket, {
      replicas,
      history: 1,
      // Read from the stream's leader, because a replica may not have the latest leadership record yet.
      allow_direct: false,
      ...(bytesMax !== undefined && { max_bytes: bytesMax }),
    });
    if (kv instanceof Bucket) keepConsumersInMemory(kv);
    return kv;
  } catch (error) {
    if (!(error instanceof JetStreamApiError)) throw error;
    const why = `Cannot open the NATS stream KV_${bucket} with ${replicas} replicas: ${error.message}. Check NATS_REPLICAS and the JetStream limits`;
    throw new BrokerError(FINAL_REFUSALS.has(error.code) ? 'precondition' : 'unavailable', why, {
      cause: error,
    });
  }
}

/**
 * NATS would otherwise sync a watch's position to disk after every heartbeat of every node. A watch that loses its position
 * starts again. The pinned client has no option for this, so its function that configures consumers is wrapped.
 */
function keepConsumersInMemory(bucket: Bucket): void {
  const configure = bucket._buildCC.bind(bucket);
  bucket._buildCC = (...args) => ({ ...configure(...args), mem_storage: true });
}

/** Deletes the markers that members have left long ago. */
export async function removeOldDeleteMarkers(kv: KV, { nc, bucket, clock }: BucketOptions): Promise<void> {
  const { streams } = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS, checkAPI: false });
  for await (const { operation, created, revision } of await kv.history({ key: memberKey('>') })) {
    if (operation !== 'PUT' && created.getTime() < clock.now() - FORGET_AFTER_MS)
      await streams.deleteMessage(`KV_${bucket}`, revision, false);
  }
}
