import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Bus, Coordinator, Member } from '../../cluster/contract.ts';
import { probeCluster, probeServer } from '../../cluster/health/capacity-probe.ts';
import { CapacityReader } from '../../cluster/health/capacity.ts';
import { HealthMonitor } from '../../cluster/health/monitor.ts';
import { readStream, type ReplicaSources } from '../../cluster/health/replicas.ts';
import { readServers } from '../../cluster/health/servers.ts';
import { NatsStorage } from '../../cluster/health/storage.ts';
import { pause } from '../../cluster/held-calls.ts';
import { controllerReportOf, reportOf } from '../../cluster/partitions/reports.ts';
import { BrokerError } from '../../core/errors.ts';
import { journalNames } from '../../journal/jetstream/index.ts';
import type { Config } from '../settings.ts';
import { bucketName } from './streams.ts';

const ANSWER_TIMEOUT_MS = 2_000;
/** No node has this service. Nodes of every release say so, which shows that they are alive. */
const PING_SERVICE = 'ping';

interface HealthParts {
  readonly nc: NatsConnection;
  readonly config: Config;
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly log: Log;
}

/** Wires up the health monitor. It asks nothing until it is started. */
export async function createHealthMonitor(parts: HealthParts): Promise<HealthMonitor> {
  const { nc, config, coordinator, clock, log } = parts;
  const { name, replicas, partitions } = config.nats;
  const manager = await jetstreamManager(nc, { timeout: ANSWER_TIMEOUT_MS, checkAPI: false });
  const monitorUrls = monitorUrlsOf(config);
  const monotonicMs = (): number => performance.now();
  const sources: ReplicaSources = {
    infoOf: (stream) => manager.streams.info(stream),
    replicas,
    serverName: () => nc.info?.server_name ?? '',
    monotonicMs,
    pause: (ms) => pause(clock, ms),
  };
  const capacity = new CapacityReader({
    readAccount: () => manager.getAccountInfo(),
    readServers: () => readServers({ nc, name, monitorUrls }),
    holders: () => health.holders,
    isClustered: () => nc.info === undefined || nc.info.cluster !== undefined,
    probeCluster: () => probeCluster(manager, name),
    probeServer: () => probeServer(manager, name, bucketName(config)),
    isReserved: config.nats.maxBytes > 0,
    replicas,
    monotonicMs,
  });
  const storage = new NatsStorage({
    read: (isLow) => capacity.read(isLow),
    writers: () => Math.min(partitions, coordinator.members().filter(mayLead).length),
    partitions,
    minFreeBytes: config.store.minFreeBytes,
    clock,
    monotonicMs,
  });
  const health: HealthMonitor = new HealthMonitor({
    readStreams: (heardAfterMs) =>
      Promise.all(streamNames(parts).map((stream) => readStream(sources, stream, heardAfterMs))),
    readServers: () => readServers({ nc, name, monitorUrls }),
    storage,
    members: () => coordinator.members(),
    findSilentMembers: () => findSilentMembers(parts),
    partitions,
    replicas,
    clock,
    monotonicMs,
    log,
  });
  coordinator.watchMembers(() => health.readSoon());
  void (async () => {
    for await (const { type } of nc.status()) if (type === 'disconnect') health.forget();
  })();
  return health;
}

export function monitorUrlsOf({ nats }: Config): readonly string[] {
  return nats.monitorUrl
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
}

function mayLead(member: Member): boolean {
  return controllerReportOf(member).role !== 'gateway';
}

function streamNames({ config, coordinator }: HealthParts): readonly string[] {
  // Other nodes have more partitions while NATS_PARTITIONS is being raised.
  const length = Math.max(config.nats.partitions, ...coordinator.members().map((one) => reportOf(one).takes));
  const journals = Array.from({ length }, (_, partition) => journalNames(config.nats.name, partition));
  return [
    `KV_${bucketName(config)}`,
    ...journals.flatMap(({ stream, checkpoints }) => [stream, checkpoints]),
  ];
}

async function findSilentMembers({ coordinator, bus }: HealthParts): Promise<readonly string[]> {
  const answers = (member: Member): Promise<boolean> =>
    bus.request(member, PING_SERVICE, new Uint8Array(0), ANSWER_TIMEOUT_MS).then(
      () => true,
      (error: unknown) => BrokerError.from(error).errorCode === 'missing-service',
    );
  const others = coordinator.members().filter(({ id }) => id !== coordinator.self.id);
  const answered = await Promise.all(others.map(answers));
  return others.filter((_, i) => answered[i] !== true).map(({ id }) => id);
}
