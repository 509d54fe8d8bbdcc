// Finds out from a stream's leader whether each replica is alive and up to date.
import { JetStreamApiCodes, JetStreamApiError, type PeerInfo, type StreamInfo } from '@nats-io/jetstream';
import { unsafeSettings } from './stream-settings.ts';

/** A little more than the second between the heartbeats of a stream's leader. */
const ROUND_PAUSE_MS = 1_100;
/** A replica must fail this many readings, so that a moment's lag is not reported. */
const ROUNDS_MAX = 3;
/** The lag that a replica of a busy stream may have. */
const BUSY_LAG_MAX = 64;
const NS_PER_MS = 1e6;

export interface ReplicaReading {
  readonly server: string;
  readonly state: 'current' | 'lagging' | 'missing';
}

export interface StreamReading {
  readonly name: string;
  readonly state: 'led' | 'leaderless' | 'absent';
  readonly replicas: readonly ReplicaReading[];
  readonly unsafe: readonly string[];
}

export interface ReplicaSources {
  readonly infoOf: (stream: string) => Promise<StreamInfo>;
  /** `NATS_REPLICAS` */
  readonly replicas: number;
  /** The name of the connected server. A server without a cluster may not name itself as the leader. */
  readonly serverName: () => string;
  readonly monotonicMs: () => number;
  readonly pause: (ms: number) => Promise<void>;
}

export function isInSync({ state, replicas }: StreamReading): boolean {
  return state === 'led' && replicas.every((replica) => replica.state === 'current');
}

/**
 * Reads the state of a stream's replicas. A replica counts as alive only if its leader has heard from it after
 * `heardAfterMs`, on the monotonic clock, because NATS calls the replica of a dead server current for ten seconds. Never
 * rejects.
 */
export async function readStream(
  sources: ReplicaSources,
  name: string,
  heardAfterMs: number,
): Promise<StreamReading> {
  let lastSeq = Infinity;
  for (let round = 1; ; round++) {
    const silenceMsMax = sources.monotonicMs() - heardAfterMs;
    let info: StreamInfo;
    try {
      info = await sources.infoOf(name);
    } catch (error) {
      const isAbsent = error instanceof JetStreamApiError && error.code === JetStreamApiCodes.StreamNotFound;
      return { name, state: isAbsent ? 'absent' : 'leaderless', replicas: [], unsafe: [] };
    }
    const lagMax = Math.min(BUSY_LAG_MAX, info.state.last_seq - lastSeq);
    const reading = readingOf(info, sources, (peer) => stateOf(peer, silenceMsMax, lagMax));
    if (isInSync(reading) || round === ROUNDS_MAX) return reading;
    lastSeq = info.state.last_seq;
    await sources.pause(ROUND_PAUSE_MS);
  }
}

function readingOf(
  { config, cluster }: StreamInfo,
  sources: ReplicaSources,
  judge: (peer: PeerInfo) => ReplicaReading['state'],
): StreamReading {
  const { name } = config;
  const unsafe = [...unsafeSettings(config, sources.replicas)];
  const leader = cluster === undefined ? sources.serverName() : (cluster.leader ?? '');
  const peers = cluster?.replicas ?? [];
  if (leader === '') {
    // Only a leader knows how far the others are.
    const replicas = peers
      .filter(({ offline }) => offline)
      .map((peer) => ({ server: peer.name, state: judge(peer) }));
    return { name, state: 'leaderless', replicas, unsafe };
  }
  const replicas: ReplicaReading[] = [
    { server: leader, state: 'current' },
    ...peers.map((peer) => ({ server: peer.name, state: judge(peer) })),
  ];
  if (replicas.length < config.num_replicas)
    unsafe.push(`servers for only ${replicas.length} of ${config.num_replicas} replicas`);
  return { name, state: 'led', replicas, unsafe };
}

function stateOf(peer: Partial<PeerInfo>, silenceMsMax: number, lagMax: number): ReplicaReading['state'] {
  const { active = 0, lag = 0, current = false, offline = false } = peer;
  // An `active` of 0 means never.
  if (offline || active === 0 || active / NS_PER_MS > silenceMsMax) return 'missing';
  // A busy stream's slowest replica is rarely current. It is enough that it has what was stored at the previous reading.
  return (lag === 0 ? current : lag <= lagMax) ? 'current' : 'lagging';
}
