import type { Socket } from 'node:net';
import type { Member, MemberAbout } from '../../cluster/contract.ts';
import { leadershipNameOf } from '../../cluster/partitions/leadership-name.ts';
import type { ControllerElection } from '../../cluster/partitions/controller-election.ts';
import type { JournalRequest } from '../../cluster/partitions/replica.ts';
import { controllerReportOf, type ControllerReport } from '../../cluster/partitions/reports.ts';
import type { Address } from '../../connectors/kit/connector.ts';
import { ForwardedSocket } from '../../transport/net/forwarded-socket.ts';
import { LEAVING, LeavingConnections } from '../../transport/net/leaving-connections.ts';
import { BrokerError, isOutage } from '../../core/errors.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import {
  openJetStreamJournal,
  type JetStreamJournalOptions,
  type JournalCache,
} from '../../journal/jetstream/index.ts';
import type { ClusterSource, ClusterStatus } from '../../ops/cluster-status.ts';
import { type InstanceParts, started } from '../instance.ts';
import type { Stage } from '../serving/lifecycle.ts';
import type { Serving } from '../serving/serving.ts';
import { VERSION } from '../version.ts';
import { recordJoined, stepToBeginEmpty } from './inventory/joined-file.ts';
import { prepareToServe } from './inventory/prepare-to-serve.ts';
import { formatClusterId } from './inventory/findings.ts';
import { joinCluster, type Cluster } from './join.ts';
import { createJournalCache } from './journal-cache.ts';
import { requirePartitions } from './partition-count.ts';
import { natsFileExpiries } from './nats-files.ts';
import { nodeBusOf } from './node-bus.ts';
import { skippedStatus } from './skipped-declarations.ts';
import type { StandbyListeners } from './standby/listeners.ts';
import type { Admit } from './standby/options.ts';
import { waitToJoin } from './wait-to-join.ts';
import { noteInterrupted } from '../../transport/net/close-cause.ts';
import { holderOf } from '../../base/memory/holder.ts';

/** A heartbeat must fit into 4 KiB, so it names only this many of the settings that need a restart. */
const RESTART_KEYS_MAX = 10;

type MembershipParts = InstanceParts & {
  readonly serving: Serving;
  readonly election: ControllerElection;
  readonly about: () => MemberAbout;
};

/** A node's link to its cluster: NATS, the partitions' journals, and forwarded client connections. */
export class Membership {
  /** The ports that this node forwards. Undefined if it has led the controller partition from the start. */
  standbyAddresses: readonly Address[] | undefined;
  readonly #parts: MembershipParts;
  readonly #id: string;
  readonly #cache: JournalCache;
  readonly #ownConnectors = Promise.withResolvers<Admit>();
  #cluster: Cluster | undefined;
  #standby: StandbyListeners | undefined;
  #hasFoundNewCluster = false;
  #unserve: (() => void) | undefined;
  /** The open connections that `forward` has taken. */
  #forwardedConnections = 0;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    this.#id = parts.ids.uuid();
    this.#cache = createJournalCache(parts.clock);
  }

  /** Whether the cluster had never been served when this node joined it. */
  get hasFoundNewCluster(): boolean {
    return this.#hasFoundNewCluster;
  }

  get hasJoined(): boolean {
    return this.#cluster !== undefined;
  }

  get cluster(): Cluster {
    if (this.#cluster === undefined) throw new Error('This node has not joined the cluster');
    return this.#cluster;
  }

  status(): ClusterStatus {
    const { leadership } = this.#parts.election;
    const { clusterId } = this.cluster.inventory;
    const members = this.cluster.coordinator.members();
    const skippedDeclarations = skippedStatus(this.#parts.serving.declarations.skipped, this.#id, members);
    return {
      ...(clusterId !== 0 && { id: formatClusterId(clusterId) }),
      node: this.#id,
      ...(leadership && { leaseLeftMs: Math.round(leadership.leaseLeftMs) }),
      // A role arrives as text from the other node.
      members: members.map(memberStatusOf) as ClusterStatus['members'],
      health: this.cluster.health.current(),
      ...(skippedDeclarations && { skippedDeclarations }),
    };
  }

  /** `more` adds the fields that the membership does not know. */
  statusSource(more?: () => Partial<ClusterStatus>): ClusterSource {
    const refresh = async (isFresh: boolean): Promise<void> => {
      if (isFresh) await this.cluster.health.check();
      else this.cluster.health.readSoon();
    };
    return Object.assign(() => ({ ...this.status(), ...more?.() }), { refresh });
  }

  stage(): Stage {
    const { config, serving, election } = this.#parts;
    return {
      name: 'membership',
      start: async () => {
        this.#cluster = await waitToJoin(this.#parts, (isRetry) => this.#join(isRetry));
        serving.join(nodeBusOf(this.#cluster));
        serving.certificates.watch(natsFileExpiries(config.nats));
        serving.certificates.watch(() => ({ 'nats-server': this.cluster.health.certificateExpiry }));
      },
      drain: async (graceMs) => {
        if (election.leadership === undefined) await this.#standby?.drain(graceMs);
      },
      stop: async () => {
        await election.close();
        await this.#standby?.stop();
        await this.#cluster?.close();
      },
    };
  }

  async openJournal(request: JournalRequest & Partial<JetStreamJournalOptions>): Promise<Journal> {
    const { config, clock, log } = this.#parts;
    const { partition } = request;
    const streams = await this.cluster.guard.admit(request);
    const minFreeBytes = Math.min(config.store.minFreeBytes, config.nats.maxBytes / 10);
    return openJetStreamJournal({
      ...request,
      ...streams,
      cache: this.#cache,
      minFreeBytes,
      placesLeaders: true,
      isPatient: config.nats.partitions > 1,
      storage: this.cluster.health.storage,
      clock,
      monotonicMs: () => performance.now(),
      log: log.child({ partition }),
    });
  }

  /** Opens the ports of what runs only on the controller's leader, and forwards their connections there. */
  async startStandby(): Promise<void> {
    const { onStandby, log } = this.#parts;
    this.standbyAddresses = await (await this.prepareForwarding()).start();
    onStandby?.();
    const addresses = this.standbyAddresses.map(({ name, host, port }) => [name, `${host}:${port}`] as const);
    log.info('standby', { node: this.#id, addresses: Object.fromEntries(addresses) });
  }

  /** See `PartitionedNode.forward`. It needs `prepareForwarding`. */
  forward(listener: string, socket: Socket): boolean {
    if (this.#unserve !== undefined) return false;
    this.#forwardedConnections++;
    socket.once('close', () => this.#forwardedConnections--);
    started(this.#standby).take(listener, socket);
    return true;
  }

  /** The membership's part in this node's heartbeat. */
  about(): MemberAbout {
    const keys = this.#parts.configWatch?.restartNeeded ?? [];
    return {
      ...(this.#forwardedConnections > 0 && { forwardedConnections: this.#forwardedConnections }),
      ...(keys.length > 0 && { restartNeeded: keys.slice(0, RESTART_KEYS_MAX).join() }),
    };
  }

  async prepareForwarding(): Promise<StandbyListeners> {
    const { config, serving, election, clock, log } = this.#parts;
    const { coordinator, connections } = this.cluster;
    const { StandbyListeners } = await import('./standby/listeners.ts');
    this.#standby ??= new StandbyListeners({
      config,
      tls: serving.security.tls,
      threads: serving.threads,
      certificates: serving.certificates,
      connections,
      ownConnectors: this.#ownConnectors.promise,
      onlyControllerPorts: config.nats.partitions > 1,
      status: this.statusSource(),
      phase: () => election.phase,
      hasLeader: async () => (await coordinator.leaderOf(leadershipNameOf(CONTROLLER))) !== undefined,
      version: VERSION,
      clock,
      log,
    });
    return this.#standby;
  }

  /** Frees the standby's ports for this node's own connectors. */
  async releasePorts(): Promise<void> {
    await this.#standby?.unbind();
  }

  /** Passes waiting connections, and those that other nodes forward, to this node's connectors. */
  acceptForwarded(): void {
    const { admit } = this.#parts.serving;
    const leavingConnections = new LeavingConnections();
    this.#ownConnectors.resolve(admit);
    this.#unserve = this.cluster.connections.serve(
      (head, stream, leaving, accepter) =>
        new Promise((resolve) => {
          const socket = new ForwardedSocket(stream, head);
          socket.accepter = accepter;
          // The accepting node aborts the stream when its client resets the connection. The close event that follows handles every error.
          socket.on('error', (error) => {
            if (isOutage(error) && BrokerError.from(error).errorCode !== 'stream-aborted')
              noteInterrupted(holderOf(socket));
          });
          socket.once('close', resolve);
          leaving.addEventListener('abort', () => {
            noteInterrupted(holderOf(socket));
            socket.emit(LEAVING, leavingConnections);
          });
          admit(head.listener, socket.asSocket);
        }),
    );
  }

  /** Makes the other nodes hold new connections for the next leader. */
  refuseForwarded(): void {
    this.#unserve?.();
  }

  async #join(isRetry: boolean): Promise<Cluster> {
    const { config, log, isPatient = false } = this.#parts;
    const cluster = await joinCluster({ ...this.#parts, id: this.#id, isRetry });
    try {
      const { partitions } = cluster;
      if (partitions > config.nats.partitions)
        log.info('The cluster has more partitions than NATS_PARTITIONS, and keeps them', { partitions });
      else requirePartitions(config, cluster.inventory.partitionCount);
      this.#hasFoundNewCluster ||=
        cluster.inventory.partitionCount === 0 || (await cluster.inventory.isNew());
      // Now, so that a node never reports ready and then finds that a partition's streams cannot be created.
      await prepareToServe(cluster.inventory, {
        partitions: config.nats.gateway ? 1 : partitions,
        isPatient,
        stepToBeginEmpty: stepToBeginEmpty(config),
      });
      await recordJoined(config);
      await cluster.health.start({ isRestart: isPatient });
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }
}

function memberStatusOf(
  member: Member,
): ControllerReport &
  Pick<ClusterStatus['members'][number], 'clockOffsetMs' | 'forwardedConnections' | 'restartNeeded'> {
  const { clockOffsetMs: offsetMs, forwardedConnections, restartNeeded } = member.about ?? {};
  return {
    ...controllerReportOf(member),
    ...(typeof offsetMs === 'number' && { clockOffsetMs: Math.round(offsetMs) }),
    ...(typeof forwardedConnections === 'number' && { forwardedConnections }),
    ...(typeof restartNeeded === 'string' && { restartNeeded: restartNeeded.split(',') }),
  };
}
