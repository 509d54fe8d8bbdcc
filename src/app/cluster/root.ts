import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { definitionsInCatalog } from '../../cluster/catalog/definitions.ts';
import { partitionCountIn } from '../../cluster/catalog/records.ts';
import type { MemberAbout } from '../../cluster/contract.ts';
import { closedOrCutOff } from '../../cluster/cut-off.ts';
import { requireOnAllNodes } from '../../cluster/features.ts';
import { pause } from '../../cluster/held-calls.ts';
import { aboutEndpoints } from '../../cluster/layout.ts';
import type { ClusterNode } from '../../cluster/node.ts';
import { ControllerElection } from '../../cluster/partitions/controller-election.ts';
import type { Opened } from '../../cluster/partitions/replica.ts';
import type { Address, Connector } from '../../connectors/kit/connector.ts';
import { featureChanges, recordFeatures } from '../../cluster/catalog/record-features.ts';
import { openBroker } from '../../core/broker.ts';
import { BrokerError } from '../../core/errors.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { Phase } from '../../ops/health.ts';
import { registerControllerTranslators, runsOnController } from '../serving/connectors.ts';
import {
  started,
  TakeOverFailed,
  type Instance,
  type InstanceParts,
  type RunningBroker,
} from '../instance.ts';
import { Lifecycle, type Stage } from '../serving/lifecycle.ts';
import { advertisedEndpoints } from '../serving/listeners.ts';
import { Serving } from '../serving/serving.ts';
import type { Config } from '../settings.ts';
import { leaderSources, nodeSources } from './api-sources.ts';
import { clusterLimits } from './cluster-limits.ts';
import { clusterNodes } from './cluster-nodes.ts';
import {
  answerWaitingClients,
  awaitConnectors,
  clientGraceMsMax,
  handOverController,
  type Departure,
} from './departure.ts';
import { withInterimProbes } from './interim-probes.ts';
import { Membership } from './membership.ts';
import { requirePartitions } from './partition-count.ts';
import { SelfChecks } from './self-checks.ts';
import { aboutSkipped } from './skipped-declarations.ts';
import { checkDeclarations } from './declaration-check.ts';
import { ledBroker } from '../serving/led-broker.ts';

/** How often a starting node checks whether it can go on. */
const POLL_MS = 20;

/**
 * The composition root for a store in NATS. With several partitions, every node runs the connectors over a `ClusterNode`, which routes
 * calls to each partition's leader. With one partition there is nothing to route: its leader runs all connectors and the API directly
 * on the partition's broker, and the other nodes forward connections to it until they take over.
 */
export class ClusterRoot implements Instance, RunningBroker {
  readonly config: Config;
  readonly #parts: InstanceParts;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #serving: Serving;
  readonly #election: ControllerElection;
  readonly #membership: Membership;
  readonly #checks: SelfChecks;
  readonly #life: Lifecycle;
  /** Only with one partition: reads the definitions of this node's latest replica. */
  #replayed: (() => Definitions) | undefined;
  /** Only with several partitions. */
  #node: ClusterNode | undefined;
  /** Set when this node leads the controller partition and its connectors have begun to take over. */
  #controller: Opened | undefined;
  /** Resolves when this node serves as the controller's leader. Rejects when it never will. */
  #takingOver = Promise.resolve();
  /** This node has checked what it would do as the controller's leader. */
  #isChecked = false;
  #stopping: Promise<void> | undefined;
  /** The grace period of the stop, if this node was serving. */
  #graceMs = 0;

  constructor(given: InstanceParts) {
    const { config, clusterClock: clock = given.clock } = given;
    const checks = new SelfChecks(given);
    const parts = { ...given, clock: checks.clock, clusterClock: clock };
    const log = parts.log.child({ component: 'cluster' });
    const serving = new Serving(parts);
    serving.backups.sources = {
      led: () => this.#node?.own.all() ?? (this.#controller === undefined ? [] : [this.#controller]),
      partitionCount: () => this.#node?.partitionCount ?? 1,
    };
    serving.declarations.cluster = {
      leads: () => this.#stopping === undefined && this.#election.leadership?.held === true,
      onSkippedChange: () => this.#membership.cluster.coordinator.announce(),
    };
    const election = new ControllerElection({
      isGateway: config.nats.gateway,
      mayLead: checks.mayLead,
      isChecked: () => this.#isChecked,
    });
    const about = (): MemberAbout => ({
      ...election.about(),
      ...checks.about(),
      ...aboutSkipped(serving.declarations.skipped),
      ...this.#membership.about(),
      ...this.#node?.about(),
      ...this.#aboutEndpoints(),
    });
    const membership = new Membership({ ...parts, clock, log, serving, election, about });
    this.config = config;
    this.#parts = parts;
    this.#clock = clock;
    this.#log = log;
    this.#serving = serving;
    this.#election = election;
    this.#checks = checks;
    this.#membership = membership;
    serving.nodes = clusterNodes(membership, election, () => this.#node);
    serving.ownPorts.cluster = {
      id: () => (membership.hasJoined ? `cluster-${membership.cluster.inventory.clusterId}` : undefined),
      addresses: () => membership.standbyAddresses ?? [],
    };

    const phase = (): Phase => this.phase;
    const api = serving.apiStage(() =>
      this.#node === undefined
        ? leaderSources(started(this.#controller), membership, phase)
        : nodeSources(this.#node, membership, phase),
    );
    const connectors = this.#connectorsStage();
    this.#life = new Lifecycle(
      [
        serving.securityStage(),
        serving.spanExportStage(),
        membership.stage(),
        checks.stage(membership, election, serving),
        this.#partitionsStage(),
        // With several partitions the API starts early, so that probes are answered while the controller replays its journal.
        ...(config.nats.partitions > 1 ? [api, connectors] : [connectors, api]),
        this.#peersStage(),
      ],
      parts.clock,
      parts.log,
    );
  }

  get broker(): OwnBroker {
    return started(this.#node ?? this.#controller).broker;
  }

  get placement(): Placement | undefined {
    return this.#node?.placement;
  }

  /** The partitions that this node serves now. */
  get partitions(): readonly number[] {
    return (this.#node?.own.all() ?? [this.#controller]).flatMap((one) => one?.number ?? []);
  }

  get connectors(): readonly Connector[] {
    return this.#serving.connectors;
  }

  get events(): MessageEvents {
    return this.#serving.events;
  }

  get phase(): Phase {
    return this.#stopping !== undefined && this.#life.phase !== 'stopped' ? 'draining' : this.#life.phase;
  }

  get addresses(): readonly Address[] {
    return this.#serving.addresses;
  }

  get ended(): Promise<string> {
    const { lost } = this.#election;
    const failed = (error: unknown): string | Promise<string> =>
      this.#controller === undefined
        ? lost
        : `This node failed to lead the controller partition (partition 0): ${String(error)}`;
    return Promise.race([lost, this.#checks.failed, this.#takingOver.then(() => lost, failed)]);
  }

  address(name: string): Address {
    return this.#serving.address(name);
  }

  reload(): void {
    this.#serving.reload();
  }

  async start(): Promise<RunningBroker> {
    const starting = this.#life.start();
    // The standby of a single partition has clients while it is still starting. A library's caller would not start it again.
    const failed = this.#parts.waitsForNats === true ? [this.#checks.failed] : [];
    try {
      const reason = await Promise.race([starting, this.#election.lost, ...failed]);
      // A start that fails or is stopped releases the leadership too, and has its own error.
      if (typeof reason === 'string' && this.phase === 'starting') {
        await this.stop(0);
        throw new BrokerError('unavailable', reason);
      }
      await starting;
    } catch (error) {
      throw this.#membership.hasJoined ? TakeOverFailed.ifUnavailable(error) : error;
    }
    return this;
  }

  stop(graceMs = this.config.shutdown.graceMs): Promise<void> {
    return (this.#stopping ??= this.#stop(graceMs));
  }

  stopToRejoin(): Promise<void> {
    if (this.#node !== undefined && this.#stopping === undefined) this.#node.isRejoining = true;
    return this.stop(0);
  }

  /** A stopping node withdraws its addresses first, so that clients are told about the others when it closes their connections. */
  #aboutEndpoints(): MemberAbout {
    if (this.#stopping !== undefined) return {};
    const bound = [...(this.#membership.standbyAddresses ?? []), ...this.#serving.addresses];
    return aboutEndpoints(advertisedEndpoints(this.config, bound));
  }

  /** The other partitions are handed over first and the controller last, while all clients are still served. */
  async #stop(graceMs: number): Promise<void> {
    const isServing = this.#life.phase === 'serving';
    const departure = this.#departure;
    this.#graceMs = isServing ? graceMs : 0;
    this.#election.cancel();
    if (isServing) await this.#node?.leave(graceMs);
    else this.#node?.access.stopHolding();
    // Connectors must not be stopped while they are starting.
    if (this.#controller !== undefined) await this.#awaitConnectors(this.#takingOver).catch(() => undefined);
    if (isServing) await handOverController(departure, graceMs);
    if (isServing && graceMs === 0) await answerWaitingClients(departure);
    const stopped = this.#life.stop(graceMs);
    // That waits for the stage that is starting.
    this.#awaitConnectors(this.#life.start()).catch(() => undefined);
    // A node that will join again stops without grace, which takes seconds if NATS does not answer.
    await (graceMs === 0 ? withInterimProbes(this.#parts, this.#serving, stopped) : stopped);
  }

  get #departure(): Departure {
    return {
      node: this.#node,
      election: this.#election,
      membership: this.#membership,
      serving: this.#serving,
      clock: this.#clock,
    };
  }

  #awaitConnectors(work: Promise<void>): Promise<void> {
    return awaitConnectors(this.#departure, this.#graceMs, work);
  }

  #connectorsStage(): Stage {
    const stage = this.#serving.connectorsStage(
      () => this.#startConnectors(),
      () => this.#node ?? this.#controller?.broker,
      (name) => clientGraceMsMax(this.#election, name),
    );
    return { ...stage, stop: () => this.#awaitConnectors(stage.stop()) };
  }

  /** Starts to follow the controller partition. */
  #partitionsStage(): Stage {
    const { config, clock, ids, log, limits } = this.#parts;
    const membership = this.#membership;
    const options = {
      clock,
      ids,
      events: this.events,
      log: log.child({ component: 'broker' }),
      requireOnAllNodes: (features: readonly string[]) =>
        requireOnAllNodes(membership.cluster.coordinator, features),
    };
    return {
      name: 'partitions',
      start: async () => {
        const node =
          config.nats.partitions > 1
            ? (await import('./node.ts')).createNode(
                this.#parts,
                membership,
                this.#serving,
                this.#checks.mayLead,
              )
            : undefined;
        this.#node = node;
        if (node !== undefined) this.#serving.serve(node.broker, node.placement);
        this.#election.start({
          coordinator: membership.cluster.coordinator,
          openJournal: (request) => membership.openJournal(request),
          openBroker: (request) =>
            node?.open(request) ??
            openBroker({
              ...request,
              ...options,
              beforeReplay: (definitions) => (this.#replayed = definitions),
              memory: this.#serving.memory,
              storageQuotas: this.#serving.storageQuotas,
              limits: { ...clusterLimits(config), ...limits },
            }),
          startStandby: () => membership.startStandby(),
          lead: (opened) => node?.leadController(opened),
          clock: this.#clock,
          monotonicMs: () => performance.now(),
          log: this.#log,
        });
      },
      stop: async () => {
        this.#election.cancel();
        await this.#awaitConnectors(this.#takingOver).catch(() => undefined);
        if (this.#node !== undefined) await this.#node.close();
        else if (this.#controller !== undefined)
          await closedOrCutOff(
            { ...membership.cluster, clock: this.#clock },
            this.#controller.broker.close(),
          );
      },
    };
  }

  async #startConnectors(): Promise<void> {
    const node = this.#node;
    if (node === undefined) {
      await this.#until(() => this.#election.hasPresentState);
      await this.#checkAsLeader(started(this.#replayed)());
      this.#serving.declarations.follow();
      await Promise.race([this.#election.leading, this.#election.failed]);
      return (this.#takingOver = this.#takeOver());
    }
    await this.#until(() => node.access.isCurrent);
    await this.#checkAsLeader(definitionsInCatalog(node.access.catalog));
    // Every node asks for this, because a controller's leader of the previous release does not do it by itself.
    await this.#recordFeatures(node.broker);
    await this.#membership.prepareForwarding();
    await registerControllerTranslators(node.broker, this.config);
    await this.#serving.startConnectors((name) => !runsOnController(name));
  }

  #recordFeatures(broker: Pick<OwnBroker, 'change' | 'registry'>): Promise<void> {
    return recordFeatures(
      { leaseMs: this.config.nats.leaseMs, clusterClock: this.#clock },
      broker,
      featureChanges,
    );
  }

  /** Rejects if this node could not do what the controller's leader does. It reports ready only afterwards. */
  async #checkAsLeader(definitions: Definitions): Promise<void> {
    const { coordinator } = this.#membership.cluster;
    this.#serving.security.requireUsersEnforced(definitions.records);
    await checkDeclarations(this.#parts, coordinator, definitions);
    this.#isChecked = true;
    coordinator.announce();
  }

  /** Waits until this node leads the controller partition, and then starts what runs only there. */
  async #takeOver(): Promise<void> {
    const controller = await this.#election.leading;
    await this.#serving.memory.whileStarting(() => this.#startOnController(controller));
  }

  async #startOnController(controller: Opened): Promise<void> {
    const [node, serving] = [this.#node, this.#serving];
    if (this.#stopping !== undefined) throw stoppedWhileStarting();
    this.#controller = controller;
    if (node === undefined) {
      // Nodes with more partitions may have joined while this one waited.
      requirePartitions(this.config, partitionCountIn(controller.broker.registry));
      await this.#recordFeatures(controller.broker);
      serving.serve(controller.broker);
    }
    const { broker } = node ?? controller;
    // An import fills a cluster that has never been served.
    const isNew =
      this.#membership.hasFoundNewCluster && broker.queues('').length + broker.logs('').length === 0;
    await serving.security.recordIsolation(broker, isNew ? 'new' : 'used');
    await serving.security.recordDeclaredUsers(broker);
    await this.#membership.releasePorts();
    const definitions = (): Definitions =>
      node === undefined ? started(this.#replayed)() : definitionsInCatalog(node.access.catalog);
    await serving.lead({
      async start() {
        await serving.takeOver();
        await serving.startConnectors((name) => node === undefined || runsOnController(name));
        node?.lead();
      },
      brokerOf: () => ledBroker(this.#parts, serving, definitions),
      onOpen: () => node && this.#membership.acceptForwarded(),
    });
  }

  /** Starts last, because the partitions, calls and connections that other nodes hand to this one need every connector. */
  #peersStage(): Stage {
    const membership = this.#membership;
    return {
      name: 'peers',
      start: async () => {
        const node = this.#node;
        if (node === undefined) {
          membership.acceptForwarded();
          return;
        }
        if (!this.config.nats.gateway) {
          node.takePartitions();
          this.#serving.declarations.follow();
        }
        this.#takingOver = this.#takeOver();
        this.#takingOver.catch(() => undefined);
        await this.#until(() => node.access.isController || membership.standbyAddresses !== undefined);
        if (node.access.isController) await this.#takingOver;
        else this.#serving.bound(membership.standbyAddresses ?? []);
        // A partition without a leader must not stop this node from serving the others.
        await node.reachAll().catch(() => undefined);
      },
      drain: async () => membership.refuseForwarded(),
      stop: async () => membership.refuseForwarded(),
    };
  }

  /** Rejects when this node is stopped meanwhile, or fails as the controller's leader. */
  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.#stopping !== undefined) throw stoppedWhileStarting();
      await Promise.race([this.#election.failed, pause(this.#clock, POLL_MS)]);
    }
  }
}

function stoppedWhileStarting(): Error {
  return new Error('The node was stopped while starting');
}
