// NATS does not tell an ordinary account its servers' `max_file_store`. But it says whether a new stream's `max_bytes` would fit, also
// when it refuses that stream for another reason. See docs/adr/0073.
import { JetStreamApiError, type JetStreamManager, type StreamConfig } from '@nats-io/jetstream';

/** The most replicas that NATS accepts. A cluster with fewer servers cannot place them. */
export const PROBE_REPLICAS = 5;
const PROBED_BYTES_MAX = 2 ** 50;
/** The search ends when its bounds are within this ratio, after twelve requests. */
const PRECISION = 1.01;
const NO_PEERS = 10005;
const NO_STORAGE = 10047;
const SUBJECTS_OVERLAP = 10065;

type Request = Partial<StreamConfig> & { readonly name: string };

/** The free bytes of the fullest server, in a cluster of fewer than `PROBE_REPLICAS` servers. Undefined if NATS does not say. */
export function probeCluster(manager: JetStreamManager, name: string): Promise<number | undefined> {
  return findLargestFit(manager, { name: `${name}-probe`, num_replicas: PROBE_REPLICAS });
}

/** The storage limit of a server without a cluster. The request is refused because its subject belongs to the bucket. */
export async function probeServer(
  manager: JetStreamManager,
  name: string,
  bucket: string,
): Promise<number | undefined> {
  // Rejects if the bucket is gone.
  await manager.streams.info(`KV_${bucket}`);
  return findLargestFit(manager, { name: `${name}-probe`, subjects: [`$KV.${bucket}.probe`] });
}

async function findLargestFit(manager: JetStreamManager, request: Request): Promise<number | undefined> {
  // Try the smallest size first, so that the stream reserves no space if NATS unexpectedly creates it.
  if ((await fits(manager, request, 1)) !== true) return undefined;
  let low = 1;
  let high = PROBED_BYTES_MAX;
  while (high > low * PRECISION) {
    const middle = Math.sqrt(low * high);
    const answer = await fits(manager, request, Math.floor(middle));
    if (answer === undefined) return undefined;
    if (answer) low = middle;
    else high = middle;
  }
  return high === PROBED_BYTES_MAX ? undefined : Math.floor(low);
}

async function fits(
  manager: JetStreamManager,
  request: Request,
  bytes: number,
): Promise<boolean | undefined> {
  const description = 'Left by Polymq while it measured the free storage. It is unused.';
  try {
    await manager.streams.add({ ...request, description, max_bytes: bytes });
    return undefined;
  } catch (error) {
    if (!(error instanceof JetStreamApiError)) return undefined;
    // NATS gives the reasons of a failed placement only as text.
    if (error.code === NO_PEERS) return !error.message.includes('insufficient storage');
    if (error.code === NO_STORAGE) return false;
    return error.code === SUBJECTS_OVERLAP ? true : undefined;
  }
}
