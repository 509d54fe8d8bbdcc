import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { ForwardedConnections } from '../../cluster/connections.ts';
import type { Bus, Coordinator, MemberAbout } from '../../cluster/contract.ts';
import { withFeatures } from '../../cluster/features.ts';
import type { HealthMonitor } from '../../cluster/health/monitor.ts';
import { openNatsBus } from '../../cluster/nats/bus.ts';
import { connectAgain } from '../../cluster/nats/connect-again.ts';
import { connectNats } from '../../cluster/nats/connection.ts';
import { openNatsCoordinator } from '../../cluster/nats/coordinator.ts';
import { OwnServer } from '../../cluster/nats/own-server.ts';
import { explainDenial, requirePermissions } from '../../cluster/nats/permissions.ts';
import { connectSubjects } from '../../cluster/nats/bus-connection.ts';
import type { WitnessCandidate } from '../../cluster/nats/witness-streams.ts';
import { leadershipNameOf } from '../../cluster/partitions/leadership-name.ts';
import { aboutBlocked } from '../../cluster/partitions/reports.ts';
import { NodeProblems } from '../../cluster/problems.ts';
import { BrokerError } from '../../core/errors.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import {
  journalNames,
  natsStreamNames,
  partitionCount,
  serverStateIn,
} from '../../journal/jetstream/index.ts';
import { createHealthMonitor } from './health.ts';
import { keepingPartitions } from './partition-count.ts';
import { bucketName, planClusterStreams, type ClusterStreams } from './streams.ts';
import { JournalGuard } from './inventory/guard.ts';
import { Inventory, upTo } from './inventory/inventory.ts';
import { openRecords, type Records } from './inventory/records.ts';
import { recordInstallation, refuseOtherInstallation } from './installation.ts';
import { natsFiles, requireNatsFiles } from './nats-files.ts';
import { refuseOlderNodes } from './older-nodes.ts';
import { requireSafeNats } from './safe-nats.ts';
import type { Config } from '../settings.ts';
import { unlessClusterExists } from './new-cluster.ts';
import { declaredServices } from './declared-services.ts';

/** Number of lease renewals per lease period. */
const BEATS_PER_LEASE = 5;

/** A node's membership in a cluster. */
export interface Cluster {
  /** The number of partitions that this node serves. See `keepingPartitions`. */
  readonly partitions: number;
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  readonly connections: ForwardedConnections;
  readonly problems: NodeProblems;
  readonly inventory: Inventory;
  readonly guard: JournalGuard;
  readonly health: HealthMonitor;
  readonly ownServer: OwnServer;
  /** Leaves the cluster and releases every leadership. */
  close(): Promise<void>;
}

export interface JoinParts {
  readonly config: Config;
  readonly id: string;
  readonly about: () => MemberAbout;
  /** Reject with `not-found`, and create nothing, if no cluster of that name exists. */
  readonly mustExist?: boolean;
  /** A retry may connect to any server, because the first may be reachable but cut off from the others. */
  readonly isRetry?: boolean;
  /** This process has been a member before, so an older node that has joined since must not keep it out. */
  readonly isPatient?: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export function connectAsNode({ config, id, isRetry, log }: JoinParts): Promise<NatsConnection> {
  requireNatsFiles(config.nats);
  const connect = isRetry === true ? connectAgain : connectNats;
  return connect({ ...natsAccess(config, log), inOrder: config.nats.inOrder, name: `polymq ${id}`, log });
}

/** Returns the function that adds this version's features to a heartbeat. */
async function announcingFeatures(): Promise<(about: MemberAbout) => MemberAbout> {
  const services = await declaredServices();
  return (about) => withFeatures(about, services);
}

/** What a node has found in NATS before it writes anything. */
interface Examined {
  /** With the partitions that the cluster has or will get. */
  readonly config: Config;
  /** The partitions whose streams were planned. */
  readonly partitions: number;
  readonly streams: ClusterStreams;
  readonly records: Records;
}

/** Rejects with `precondition` if NATS or the running nodes forbid this node to join. It only reads, so `polymq config` calls it too. */
export async function examineCluster(
  nc: NatsConnection,
  parts: JoinParts,
  problems: NodeProblems,
): Promise<Examined> {
  const { clock, log } = parts;
  await requirePermissions(nc, parts.config.nats.name);
  if (parts.mustExist === true) await requireCluster(nc, parts.config);
  const planned = await unlessClusterExists(nc, parts.config);
  // An existing cluster is read as it is, whatever NATS_PARTITIONS says.
  const partitions = parts.mustExist === true ? 0 : planned.nats.partitions;
  const streams = await planClusterStreams({ nc, config: planned, partitions, problems, clock, log });
  // After JetStream has answered, because a server reports its settings only then. A node that has served must not stay away because
  // one server was restarted with other settings, and an export must get the data out of servers that do not sync.
  if (parts.isPatient !== true)
    await requireSafeNats(nc, parts.config, parts.mustExist === true ? 'version' : 'version and sync');
  const config = keepingPartitions(planned, streams.partitionsFound);
  const records = await openRecords(nc, bucketName(parts.config));
  await requireFit(records, { ...parts, config });
  return { config, partitions, streams, records };
}

/** Joins the configured cluster. Rejects with the reason when NATS cannot be used. */
export async function joinCluster(parts: JoinParts): Promise<Cluster> {
  const { id, about, clock, log } = parts;
  const { nats } = parts.config;
  const announce = await announcingFeatures();
  const nc = await connectAsNode(parts);
  const problems = new NodeProblems();
  try {
    const { config, partitions, streams, records } = await examineCluster(nc, parts, problems);
    const isPartitioned = partitions > 1;
    const inventory = new Inventory({ name: nats.name, nodeId: id, isPartitioned, records, streams, clock });
    const guard = new JournalGuard({ inventory, problems, clock, log });
    const subjects = await connectBus(nc, parts);
    const coordinator = await openNatsCoordinator({
      nc,
      id,
      about: () => announce({ ...about(), ...problems.about(), ...aboutBlocked(guard.blocked) }),
      bucket: bucketName(parts.config),
      streams: streamNames(config),
      witnessCandidates: () => (partitions > 0 ? witnessCandidates(config) : []),
      problems,
      bytesMax: streams.bucketBytes,
      replicas: nats.replicas,
      times: { leaseMs: nats.leaseMs, beatMs: nats.leaseMs / BEATS_PER_LEASE },
      clock,
      monotonicMs: () => performance.now(),
      log,
    });
    const leave = async (error: unknown): Promise<never> => {
      await coordinator.close();
      throw error;
    };
    await recordInstallation(records, config).catch(leave);
    await inventory.load().catch(leave);
    const bus = await openNatsBus({ subjects, coordinator, prefix: nats.name, clock, log }).catch(leave);
    const health = await createHealthMonitor({ ...parts, config, nc, coordinator, bus });
    const leadershipName = leadershipNameOf(CONTROLLER);
    return {
      partitions: keepingPartitions(config, inventory.partitionCount).nats.partitions,
      coordinator,
      bus,
      problems,
      connections: new ForwardedConnections({ coordinator, bus, leadershipName, clock, log }),
      inventory,
      guard,
      health,
      ownServer: watchOwnServer(nc, coordinator, { ...parts, config }),
      close: async () => {
        health.stop();
        await guard.close();
        await bus.close();
        await coordinator.close();
        await nc.close();
      },
    };
  } catch (error) {
    await nc.close();
    throw explainDenial(error);
  }
}

/** Rejects with `precondition` if this node must not become a member beside the present ones. It only reads. */
async function requireFit(
  records: Records,
  { config, mustExist, isPatient, clock }: JoinParts,
): Promise<void> {
  if (mustExist !== true && isPatient !== true) await refuseOlderNodes(records, config, clock);
  await refuseOtherInstallation(records, config);
}

function connectBus(
  beside: NatsConnection,
  { config, id, clock, log }: JoinParts,
): ReturnType<typeof connectSubjects> {
  const identity = { ...natsAccess(config, log), name: `polymq ${id} bus` };
  return connectSubjects({ beside, identity, clock, log });
}

function watchOwnServer(nc: NatsConnection, coordinator: Coordinator, parts: JoinParts): OwnServer {
  const { config, id } = parts;
  const access = natsAccess(config, parts.log);
  return new OwnServer({
    ...parts,
    nc,
    coordinator,
    preferred: config.nats.inOrder ? access.servers[0] : undefined,
    identity: { ...access, name: `polymq ${id} probe` },
    streams: streamNames(config),
    stateIn: (stream) => serverStateIn(nc, stream),
    monotonicMs: () => performance.now(),
  });
}

function streamNames({ nats }: Config): readonly string[] {
  return upTo(nats.partitions)
    .map((partition) => journalNames(nats.name, partition))
    .flatMap(({ stream, checkpoints }) => [stream, checkpoints]);
}

function witnessCandidates({ nats }: Config): readonly WitnessCandidate[] {
  if (nats.replicas < 3) return [];
  return upTo(nats.partitions)
    .map((partition) => journalNames(nats.name, partition))
    .map(({ checkpoints, witness }) => ({ stream: checkpoints, prefix: witness }));
}

async function requireCluster(nc: NatsConnection, config: Config): Promise<void> {
  const { name } = config.nats;
  const streams = await natsStreamNames(nc);
  if (partitionCount(name, streams) === 0 && !streams.includes(`KV_${bucketName(config)}`))
    throw new BrokerError('not-found', `NATS_NAME: there is no cluster named ${name}`);
}

/** The NATS connection options from the configuration. */
function natsAccess({ nats }: Config, log: Log): Omit<Parameters<typeof connectNats>[0], 'name' | 'log'> {
  const given = (text: string): string | undefined => (text === '' ? undefined : text);
  return {
    servers: listOf(nats.url),
    user: given(nats.user),
    password: given(nats.password),
    token: given(nats.token),
    handshakeFirst: nats.tlsHandshakeFirst,
    ...natsFiles(nats, log),
  };
}

function listOf(commaSeparated: string): readonly string[] {
  return commaSeparated.split(',').map((item) => item.trim());
}
