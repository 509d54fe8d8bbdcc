import { deferred } from '../base/deferred.js';
import { within } from '../base/within.js';
import type { ClusterNode } from '../cluster/node.js';
import type { Address, Connector } from '../connectors/kit/connector.js';
import type { Broker } from '../core/broker-api.js';
import { BrokerError } from '../core/errors.js';
import type { Journal } from '../core/ports/journal.js';
import { HOME } from '../core/ports/neighbours.js';
import type { Placement } from '../core/ports/placement.js';
import { readiness, type Phase, type Readiness } from '../ops/health.js';
import type { Instance, InstanceParts, RunningBroker } from './instance.js';
import { Lifecycle, type Stage } from './lifecycle.js';
import { createOwnership, ownershipStage } from './membership.js';
import type * as NodeParts from './node-parts.js';
import type { Ownership } from './ownership.js';
import { Serving, type ApiSources } from './serving.js';
import type { Config } from './settings.js';

/** The connector that runs only on the controller, because an AMQP connection can affect every queue and connection of its virtual host. */
const AT_HOME = 'amqp';
/** How often a starting node checks whether it has received the catalog. */
const POLL_MS = 20;
const NOT_STARTED = 'The broker is not available because it has not finished starting';
const NO_CONTROLLER = 'this node does not reach the owner of the registry';

/** The composition root of a node in a cluster with several partitions: it serves all clients, and owns its share of the channels. */
export class NodeRoot implements Instance, RunningBroker {
  readonly config: Config;
  readonly #parts: InstanceParts;
  readonly #serving: Serving;
  readonly #ownership: Ownership;
  readonly #life: Lifecycle;
  #made: { readonly node: ClusterNode; readonly tools: typeof NodeParts } | undefined;
  /** Resolves when this node leads the controller partition, or never will. Rejects with the reason when taking over fails. */
  #becomingHome: Promise<void> = Promise.resolve();
  /** This node has opened the controller's journal and is starting to lead. Its connectors must not stop meanwhile. */
  #isTakingOver = false;
  readonly #connectorsStarted = deferred<boolean>();
  readonly #failed = deferred<string>();
  #stopping: Promise<void> | undefined;

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    this.config = parts.config;
    const serving = new Serving(parts);
    this.#serving = serving;
    this.#ownership = createOwnership(parts, serving, {
      forwards: (listener) => listener.startsWith(AT_HOME),
      about: () => this.#made?.node.about() ?? {},
    });
    this.#life = new Lifecycle(
      [
        serving.securityStage(),
        ownershipStage(this.#ownership),
        this.#nodeStage(),
        // Early, so that probes are answered while the controller replays its journal.
        serving.apiStage(() => this.#apiSources()),
        serving.connectorsStage(() => this.#startConnectors()),
        this.#partitionsStage(),
      ],
      parts.clock,
      parts.log,
    );
  }

  get broker(): Broker {
    return this.#node.broker;
  }

  get placement(): Placement {
    return this.#node.placement;
  }

  /** Those that this node serves now. */
  get partitions(): readonly number[] {
    return this.#node.own.all().map(({ number }) => number);
  }

  get connectors(): readonly Connector[] {
    return this.#serving.connectors;
  }

  get phase(): Phase {
    return this.#stopping !== undefined && this.#life.phase !== 'stopped' ? 'draining' : this.#life.phase;
  }

  get addresses(): readonly Address[] {
    return this.#serving.addresses;
  }

  get ended(): Promise<string> {
    return Promise.race([this.#ownership.ended, this.#failed.promise]);
  }

  address(name: string): Address {
    return this.#serving.address(name);
  }

  reload(): void {
    this.#serving.reload();
  }

  async start(): Promise<RunningBroker> {
    try {
      await this.#life.start();
    } catch (error) {
      // A node whose connectors found no controller starts again, like a node that lost the leadership.
      throw this.#ownership.startFailure(error, this.#made !== undefined);
    }
    return this;
  }

  stop(graceMs = this.config.shutdown.graceMs): Promise<void> {
    this.#stopping ??= this.#stop(graceMs);
    return this.#stopping;
  }

  /** The partitions go first, one by one, while all clients are still served. */
  async #stop(graceMs: number): Promise<void> {
    this.#ownership.cancel();
    if (this.#life.phase === 'serving') await this.#node.leave(graceMs);
    if (this.#isTakingOver) await this.#becomingHome.catch(() => undefined);
    if (this.#life.phase === 'serving' && this.#ownership.handsOver) await this.#prepareHandOver(graceMs);
    await this.#life.stop(this.#ownership.graceOf(graceMs));
  }

  /** Does everything that is possible while the controller still serves the other nodes, so that only AMQP clients drain during the pause. */
  async #prepareHandOver(graceMs: number): Promise<void> {
    const { clock, clusterClock = clock, log } = this.#parts;
    await within(clusterClock, graceMs, this.#node.restHome());
    const drained = this.#serving.drainConnectors(
      this.#ownership.graceOf(graceMs),
      (name) => name !== AT_HOME,
    );
    await within(clusterClock, graceMs, drained).catch((error: unknown) =>
      log.warn('Failed to drain client connections before handing over the controller partition', { error }),
    );
  }

  get #node(): ClusterNode {
    if (this.#made === undefined) throw new Error(NOT_STARTED);
    return this.#made.node;
  }

  #nodeStage(): Stage {
    return {
      name: 'node',
      start: async () => {
        const tools = await import('./node-parts.js');
        const node = await tools.createNode(this.#parts, this.#ownership.cluster);
        this.#made = { node, tools };
        this.#serving.serve(node.broker, node.placement);
        if (this.config.nats.gateway) return;
        this.#becomingHome = this.#becomeHome(node);
        this.#becomingHome.catch((error: unknown) =>
          this.#failed.resolve(
            `This node failed to lead the controller partition (partition 0): ${String(error)}`,
          ),
        );
      },
      drain: async () => this.#made?.node.drain(),
      stop: async () => {
        this.#ownership.cancel();
        this.#connectorsStarted.resolve(false);
        await this.#becomingHome.catch(() => undefined);
        await this.#made?.node.close();
      },
    };
  }

  /** Follows the controller's journal until this node acquires its leadership. */
  async #becomeHome(node: ClusterNode): Promise<void> {
    const ownership = this.#ownership;
    const lastCheckpoint = (): boolean => !ownership.hasFollower && ownership.tenure.held;
    const opened = await ownership.takeOver(async (journal: Journal, tenure) => ({
      journal,
      broker: await node.open({ partition: HOME, journal, tenure, lastCheckpoint }),
    }));
    const { claim } = ownership;
    if (claim === undefined)
      throw new Error('Internal error: the controller partition was opened without acquiring its leadership');
    node.beHome({ ...opened, claim });
    if (!(await this.#connectorsStarted.promise) || this.#stopping !== undefined) return;
    this.#isTakingOver = true;
    await this.#serving.setAliases();
    await ownership.takePorts();
    await this.#serving.startConnectors((name) => name === AT_HOME);
    node.lead();
    await this.#serving.lead();
    ownership.serve(this.#serving.admit);
  }

  async #startConnectors(): Promise<void> {
    const node = this.#node;
    await this.#until(() => node.access.isCurrent);
    if (this.config.connectors.amqp.enable) {
      const { registerAmqpTranslator } = await import('../connectors/amqp/translator.js');
      registerAmqpTranslator(node.broker);
    }
    await this.#serving.startConnectors((name) => name !== AT_HOME);
  }

  /** Last: whatever this node is given from now on, it can serve. */
  #partitionsStage(): Stage {
    const ownership = this.#ownership;
    return {
      name: 'partitions',
      start: async () => {
        const node = this.#node;
        if (!this.config.nats.gateway) node.takePartitions();
        this.#connectorsStarted.resolve(true);
        await this.#until(() => node.access.isHome || ownership.standbyAddresses !== undefined);
        if (node.access.isHome) await this.#becomingHome;
        else this.#serving.bound(ownership.standbyAddresses ?? []);
        // A partition that nobody serves is no reason not to serve the others.
        await node.reachAll().catch(() => undefined);
      },
      drain: async () => ownership.unserve(),
      stop: async () => ownership.unserve(),
    };
  }

  /** Rejects when this node is stopped meanwhile, or cannot go on. */
  async #until(holds: () => boolean): Promise<void> {
    const { clusterClock: clock = this.#parts.clock } = this.#parts;
    const failing = Promise.all([
      this.#becomingHome,
      this.#ownership.waiting,
      this.#ownership.ended.then(deposed),
    ]);
    failing.catch(() => undefined);
    while (!holds()) {
      if (this.#stopping !== undefined) throw new Error('The node was stopped while starting');
      await Promise.race([failing, new Promise<void>((resolve) => clock.after(POLL_MS, resolve))]);
    }
  }

  #apiSources(): ApiSources {
    if (this.#made === undefined) throw new Error(NOT_STARTED);
    const { node, tools } = this.#made;
    const sources = tools.sourcesOf(node, this.#ownership, this.config);
    // Trouble in one partition is no outage of this node: it still serves the others, and every other node would fail the same calls.
    const current = (): Readiness =>
      node.access.isCurrent
        ? readiness(this.phase, sources.figures().shortage)
        : readiness(this.phase, NO_CONTROLLER, NO_CONTROLLER);
    return { ...sources, readiness: current };
  }
}

function deposed(reason: string): never {
  throw new BrokerError('unavailable', reason);
}
