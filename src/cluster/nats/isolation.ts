// Renewals fail both while NATS elects a leader for the bucket and when this node's server is cut off from its peers. Another
// server helps only in the second case, and moving breaks every link to the other nodes. The cluster's streams tell the two apart.
import type { ClusterInfo, StreamInfo } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';

const TIMEOUT_MS = 1_000;
/** The most streams to probe. That is enough that one failed server is unlikely to have led them all. */
const STREAMS_MAX = 16;
/** A replica counts as answering if it was active within this time. It normally answers its leader every second. */
const ACTIVE_NS_MAX = 2e9;

/** `unknown`: nothing answered, so either the server is isolated or all streams are electing a leader. */
export type Reach = 'connected' | 'isolated' | 'unknown';

/** Finds out whether the connected server exchanges messages with a majority of the servers. Never rejects. */
export async function probeReach(nc: NatsConnection, streams: readonly string[]): Promise<Reach> {
  const server = nc.info?.server_id;
  const answers = await Promise.allSettled(
    streams.slice(0, STREAMS_MAX).map(async (name) => {
      const answer = await nc.request(`$JS.API.STREAM.INFO.${name}`, '', { timeout: TIMEOUT_MS });
      return answer.json<Partial<StreamInfo>>().cluster;
    }),
  );
  const groups = answers.flatMap((one) => (one.status === 'fulfilled' ? (one.value ?? []) : []));
  // After a reconnect, the lack of answers says nothing about the new server.
  if (groups.some(hasQuorum) || nc.info?.server_id !== server) return 'connected';
  return groups.length > 0 ? 'isolated' : 'unknown';
}

function hasQuorum({ leader, replicas = [] }: ClusterInfo): boolean {
  // NATS reports 0 for a replica that has never answered.
  const answering = replicas.filter(({ active }) => active > 0 && active < ACTIVE_NS_MAX);
  return leader !== undefined && answering.length * 2 >= replicas.length;
}
