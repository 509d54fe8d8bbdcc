// Watching the bucket takes one JetStream consumer for each node, which counts against the account's `max_consumers`.
import { JetStreamApiError, jetstreamManager } from '@nats-io/jetstream';
import type { KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';

/** JetStream's code for "maximum consumers limit reached". */
const CONSUMER_LIMIT = 10026;
/** JetStream's code for "no applicable tiered limit". */
const NO_TIER = 10120;
/**
 * How often a watch is tried when the account has no consumer left. A node that has just started holds a second consumer for
 * a moment.
 */
const TRIES = 4;
const RETRY_MS = 250;

interface WatchParts {
  readonly nc: NatsConnection;
  readonly bucket: string;
  readonly clock: Clock;
}

/** Starts a watch of the whole bucket. Rejects with `precondition` when the account's limits allow no consumer for it. */
export async function watchBucket(kv: KV, parts: WatchParts): ReturnType<KV['watch']> {
  for (let tries = 1; ; tries++) {
    try {
      return await kv.watch();
    } catch (error) {
      const code = error instanceof JetStreamApiError ? error.code : undefined;
      if (code === NO_TIER) {
        const why =
          'The NATS account has no tier R1, which the consumer of each node needs. Add that tier to the account';
        throw new BrokerError('precondition', why, { cause: error });
      }
      if (code !== CONSUMER_LIMIT) throw error;
      if (tries === TRIES) {
        const why = `The NATS account allows no more consumers on the stream KV_${parts.bucket}. Each node needs one. Raise max_consumers`;
        throw new BrokerError('precondition', why, { cause: error });
      }
    }
    if (tries > 1) await new Promise<void>((resolve) => parts.clock.after(RETRY_MS, resolve));
    await deleteUnusedConsumers(parts);
  }
}

/**
 * Deletes the watch consumers that no client is bound to, because NATS would keep a stopped node's consumer for five
 * minutes. If a new consumer is deleted by mistake, its node starts another watch.
 */
async function deleteUnusedConsumers({ nc, bucket }: WatchParts): Promise<void> {
  const { consumers } = await jetstreamManager(nc, { checkAPI: false });
  for await (const { stream_name: stream, name, push_bound: isBound, config } of consumers.list(
    `KV_${bucket}`,
  )) {
    if (isBound || config.deliver_subject === undefined || config.durable_name !== undefined) continue;
    // Another node may have deleted it first.
    await consumers.delete(stream, name).catch(() => undefined);
  }
}
