import { setTimeout } from 'node:timers/promises';
import { SystemClock, type Clock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import type { AcquiredLeadership, Coordinator, Member, MemberAbout } from '../../../src/cluster/contract.ts';
import { withFeatures } from '../../../src/cluster/features.ts';
import { ClusterNode, type NodeParts } from '../../../src/cluster/node.ts';
import { leadershipNameOf } from '../../../src/cluster/partitions/leadership-name.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import type { RoutingTarget } from '../../../src/core/ports/placement.ts';
import { MemoryBus } from './memory-bus.ts';
import { WatchedJournal } from '../core/watched-journal.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';

/** Short, so that nodes poll often. Leases never expire in this cluster. */
const LEASE_MS = 40;
/** How long a call waits for a leader. */
export const WAIT_MS = 3_000;
const LEASE_LEFT_MS = 60_000;
const GRACE_MS = 60_000;
const TURNS = 30;
const EXTENT_BYTES = 4096;

export type MemoryClusterOptions = Pick<NodeParts, 'partitions'> &
  Partial<
    Pick<
      NodeParts,
      | 'clock'
      | 'clusterClock'
      | 'isClockManual'
      | 'events'
      | 'limitsOf'
      | 'largeBytes'
      | 'controllerPrefixes'
      | 'waitMs'
      | 'log'
    >
  > & {
    /** The journals of an earlier cluster, to restart from. */
    readonly journals?: ReadonlyMap<number, WatchedJournal>;
  };

export interface MemoryNode {
  readonly id: string;
  readonly node: ClusterNode;
  readonly broker: OwnBroker;
  readonly bus: MemoryBus;
  readonly coordinator: Coordinator;
  /** Completes the node's heartbeat. Replace it to make the node look like an older release. */
  announce: (about: MemberAbout) => MemberAbout;
  /** Makes this node the controller's leader. The controller must have no leader. */
  leadController(): Promise<void>;
  /** Hands over the node's partitions and closes it. */
  stop(): Promise<void>;
  /** Ends a node that does not lead the controller. Its journals lose what is not durable. */
  crash(): void;
}

/** A cluster with several partitions in one process, with in-memory journals. Nothing fails unless a test causes it. */
export class MemoryCluster {
  readonly nodes: MemoryNode[] = [];
  /** The most recently opened journal of each partition. */
  readonly journals: Map<number, WatchedJournal>;
  readonly #options: MemoryClusterOptions;
  readonly #net = new Map<string, MemoryBus>();
  readonly #leaderships = new Map<string, { epoch: number; owner: string | undefined }>();
  readonly #watchers = new Set<() => void>();
  readonly #crashed = new Set<string>();
  #joined = 0;

  constructor(options: MemoryClusterOptions) {
    this.#options = options;
    this.journals = new Map(options.journals);
  }

  /**
   * Adds a node, and resolves when the partitions are balanced. The first node leads the controller. A `gateway` takes
   * no partitions, and a `starting` node takes none until the test calls `takePartitions`.
   */
  async join(role: 'owner' | 'gateway' | 'starting' = 'owner'): Promise<MemoryNode> {
    const id = `n${this.#joined++}`;
    const bus = new MemoryBus({ id }, this.#net);
    const coordinator = this.#coordinatorOf(id);
    const clock = this.#clockOf(id);
    const node = new ClusterNode({
      controllerPrefixes: [],
      waitMs: WAIT_MS,
      log: silentLog,
      limitsOf: () => ({}),
      clock,
      isClockManual: this.#options.clock !== undefined,
      ...this.#options,
      coordinator,
      bus,
      format: { isNew: async () => true },
      leaseMs: LEASE_MS,
      openJournal: async ({ partition, leaderEpoch, onFollow }) => {
        onFollow(0);
        await leaderEpoch;
        return this.#open(partition);
      },
      clusterClock: clock,
      monotonicMs: () => performance.now(),
      ids: new SystemIds(),
    });
    let controllerLeadership: AcquiredLeadership | undefined;
    const joined: MemoryNode = {
      id,
      node,
      broker: node.broker,
      bus,
      coordinator,
      announce: withFeatures,
      leadController: async () => {
        const leadership = (await coordinator.acquire(leadershipNameOf(CONTROLLER))) as AcquiredLeadership;
        controllerLeadership = leadership;
        const journal = this.#open(CONTROLLER);
        const broker = await node.open({
          partition: CONTROLLER,
          journal,
          leadership,
          lastCheckpoint: () => true,
        });
        node.leadController({ number: CONTROLLER, journal, leadership, broker });
        node.lead();
      },
      stop: async () => {
        await node.leave(GRACE_MS);
        await node.close();
        await controllerLeadership?.release();
        await bus.close();
        bus.cut();
        this.nodes.splice(this.nodes.indexOf(joined), 1);
        this.#notify();
      },
      crash: () => {
        for (const { number } of node.own.all()) this.journals.get(number)?.crash(0);
        this.nodes.splice(this.nodes.indexOf(joined), 1);
        bus.isIsolated = true;
        void bus.close();
        bus.cut();
        for (const state of this.#leaderships.values()) if (state.owner === id) state.owner = undefined;
        this.#halt(joined);
        this.#notify();
      },
    };
    this.nodes.push(joined);
    this.#notify();
    if (this.nodes.length === 1) await joined.leadController();
    if (role === 'owner') node.takePartitions();
    await until(() => node.access.isCurrent && this.#isBalanced());
    return joined;
  }

  ledPartitionOf(target: RoutingTarget): MemoryNode {
    const found = this.nodes.find(({ node }) => node.placement.owns(target));
    if (found === undefined) throw new Error(`no node leads ${JSON.stringify(target)}`);
    return found;
  }

  /**
   * Resolves when all messages between nodes, and those that they cause, have arrived. That takes only ticks, not time.
   */
  async arrived(): Promise<void> {
    for (let turns = 0; turns < TURNS; turns++) await nextTurn();
  }

  /** Stops all nodes without a hand-over, and returns their journals as a crash would leave them. */
  crash(): ReadonlyMap<number, WatchedJournal> {
    const left = [...this.journals].map(
      ([at, journal]) => [at, new WatchedJournal({ image: journal.crash(0) })] as const,
    );
    for (const node of this.nodes.splice(0)) this.#halt(node);
    return new Map(left);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.nodes].map((node) => node.stop()));
  }

  /** A node with a crashed journal may never finish closing. Its timers are stopped, or they would run on in later test files. */
  #halt({ id, node }: MemoryNode): void {
    this.#crashed.add(id);
    node.close().catch(() => undefined);
  }

  #clockOf(id: string): Clock {
    const clock = this.#options.clusterClock ?? new SystemClock();
    return {
      now: () => clock.now(),
      after: (delayMs, run) =>
        clock.after(delayMs, () => {
          if (!this.#crashed.has(id)) run();
        }),
    };
  }

  #open(partition: number): WatchedJournal {
    const image = this.journals.get(partition)?.crash(0);
    const journal = new WatchedJournal(image === undefined ? { extentBytes: EXTENT_BYTES } : { image });
    this.journals.set(partition, journal);
    return journal;
  }

  #isBalanced(): boolean {
    const shares = this.nodes
      .filter(({ node }) => !String(node.about()['partitions']).includes('"takes":0'))
      .map(({ node }) => node.own.all().filter(({ number }) => number !== CONTROLLER).length);
    if (shares.length === 0) return true;
    const isEven = Math.max(...shares) - Math.min(...shares) <= 1;
    return isEven && shares.reduce((sum, share) => sum + share, 0) === this.#options.partitions - 1;
  }

  #notify(): void {
    for (const seen of [...this.#watchers]) queueMicrotask(seen);
  }

  #coordinatorOf(id: string): Coordinator {
    const members = (): readonly Member[] =>
      this.nodes.map((one) => ({ id: one.id, about: one.announce(one.node.about()) }));
    const watch = (seen: () => void): (() => void) => {
      const told = (): void => {
        if (this.#watchers.has(told)) seen();
      };
      this.#watchers.add(told);
      return () => void this.#watchers.delete(told);
    };
    return {
      self: { id },
      leaseTerm: { id, term: 1, revision: 1 },
      hasEnded: async (term) => !this.nodes.some((one) => one.id === term.id),
      members,
      announce: () => this.#notify(),
      watchReports: (seen) =>
        watch(() =>
          members()
            .filter((one) => one.id !== id)
            .forEach(seen),
        ),
      watchMembers: (seen) => watch(() => seen(members())),
      watchLeaderships: watch,
      acquire: async (name) => this.#acquire(name, id),
      leaderOf: async (name) => {
        const owner = this.#leaderships.get(name)?.owner;
        return owner === undefined ? undefined : { id: owner };
      },
      close: () => Promise.resolve(),
    };
  }

  #acquire(name: string, owner: string): AcquiredLeadership | undefined {
    const before = this.#leaderships.get(name);
    if (before?.owner !== undefined) return undefined;
    const state: { epoch: number; owner: string | undefined } = { epoch: (before?.epoch ?? 0) + 1, owner };
    this.#leaderships.set(name, state);
    const lost = Promise.withResolvers<string>();
    return {
      name,
      epoch: state.epoch,
      get held() {
        return state.owner !== undefined;
      },
      leaseLeftMs: LEASE_LEFT_MS,
      leaseAgeMs: 0,
      lost: lost.promise,
      release: async () => {
        state.owner = undefined;
        lost.resolve('released');
        this.#notify();
      },
    };
  }
}

async function until(holds: () => boolean): Promise<void> {
  for (let tries = 0; !holds(); tries++) {
    if (tries > 10_000) throw new Error('the cluster does not settle');
    await setTimeout(1);
  }
}
