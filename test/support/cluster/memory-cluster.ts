import { setTimeout } from 'node:timers/promises';
import { SystemClock, type Clock } from '../../../src/base/clock.js';
import { deferred } from '../../../src/base/deferred.js';
import { SystemIds } from '../../../src/base/ids.js';
import { silentLog } from '../../../src/base/log.js';
import { nextTurn } from '../../../src/base/turn.js';
import type { Claim, Coordinator, Member, MemberAbout } from '../../../src/cluster/contract.js';
import { withFeatures } from '../../../src/cluster/features.js';
import { ClusterNode, type NodeParts } from '../../../src/cluster/node.js';
import { claimOf } from '../../../src/cluster/partitions/claims.js';
import type { Broker } from '../../../src/core/broker-api.js';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.js';
import type { RoutingTarget } from '../../../src/core/ports/placement.js';
import { MemoryBus } from './memory-bus.js';
import { WatchedJournal } from '../core/watched-journal.js';

/** Short, so that nodes look often; no claim here ends by itself. */
const LEASE_MS = 40;
const GRANT_MS = 60_000;
const TURNS = 30;
const EXTENT_BYTES = 4096;

export type MemoryClusterOptions = Pick<NodeParts, 'partitions'> &
  Partial<Pick<NodeParts, 'clock' | 'events' | 'limitsOf' | 'largeBytes' | 'controllerPrefixes'>> & {
    /** What an earlier cluster left. */
    readonly journals?: ReadonlyMap<number, WatchedJournal>;
    /** How long home waits for a mirror that does not answer. */
    readonly grantMs?: number;
  };

export interface MemoryNode {
  readonly id: string;
  readonly node: ClusterNode;
  readonly broker: Broker;
  readonly bus: MemoryBus;
  /** Completes the node's heartbeat. Replace it to make the node look like an older release. */
  announce: (about: MemberAbout) => MemberAbout;
  /** Becomes home, which nobody may be. */
  beHome(): Promise<void>;
  /** Hands its partitions over, and closes. */
  stop(): Promise<void>;
}

/** Nodes with several partitions in one process: journals in memory, and nothing goes wrong by itself. */
export class MemoryCluster {
  readonly nodes: MemoryNode[] = [];
  /** The newest of each partition. */
  readonly journals: Map<number, WatchedJournal>;
  readonly #options: MemoryClusterOptions;
  readonly #clock: Clock = new SystemClock();
  readonly #net = new Map<string, MemoryBus>();
  readonly #claims = new Map<string, { epoch: number; owner: string | undefined }>();
  readonly #watchers = new Set<() => void>();
  #joined = 0;

  constructor(options: MemoryClusterOptions) {
    this.#options = options;
    this.journals = new Map(options.journals);
  }

  /**
   * The first is home. A `gateway` takes no partitions, nor does one that is `starting` before the test says so. Resolves when all
   * partitions are where they should be.
   */
  async join(role: 'owner' | 'gateway' | 'starting' = 'owner'): Promise<MemoryNode> {
    const id = `n${this.#joined++}`;
    const bus = new MemoryBus({ id }, this.#net);
    const coordinator = this.#coordinatorOf(id);
    const node = new ClusterNode({
      controllerPrefixes: [],
      limitsOf: () => ({}),
      clock: this.#clock,
      ...this.#options,
      coordinator,
      bus,
      leaseMs: LEASE_MS,
      openJournal: async ({ partition, claim, onFollow }) => {
        onFollow(0);
        await claim;
        return this.#open(partition);
      },
      clusterClock: this.#clock,
      monotonicMs: () => performance.now(),
      ids: new SystemIds(),
      log: silentLog,
    });
    let home: Claim | undefined;
    const joined: MemoryNode = {
      id,
      node,
      broker: node.broker,
      bus,
      announce: withFeatures,
      beHome: async () => {
        const claim = (await coordinator.claim(claimOf(CONTROLLER))) as Claim;
        home = claim;
        const journal = this.#open(CONTROLLER);
        const broker = await node.open({
          partition: CONTROLLER,
          journal,
          leadership: claim,
          lastCheckpoint: () => true,
        });
        node.leadController({ number: CONTROLLER, journal, claim, broker });
        node.lead();
      },
      stop: async () => {
        await node.leave(GRANT_MS);
        await node.close();
        await home?.release();
        await bus.close();
        bus.cut();
        this.nodes.splice(this.nodes.indexOf(joined), 1);
        this.#tell();
      },
    };
    this.nodes.push(joined);
    this.#tell();
    if (this.nodes.length === 1) await joined.beHome();
    if (role === 'owner') node.takePartitions();
    await until(() => node.access.isCurrent && this.#isBalanced());
    return joined;
  }

  ownerOf(site: RoutingTarget): MemoryNode {
    const found = this.nodes.find(({ node }) => node.placement.owns(site));
    if (found === undefined) throw new Error(`nobody owns ${JSON.stringify(site)}`);
    return found;
  }

  /** Resolves when what is on its way between nodes has arrived, and what that caused: nothing here takes more than turns. */
  async arrived(): Promise<void> {
    for (let turns = 0; turns < TURNS; turns++) await nextTurn();
  }

  /** Ends all nodes without a goodbye, and gives what is left. */
  crash(): ReadonlyMap<number, WatchedJournal> {
    const left = [...this.journals].map(
      ([at, journal]) => [at, new WatchedJournal({ image: journal.crash(0) })] as const,
    );
    // For their timers: a journal that has crashed never gets to the end of its close.
    for (const { node } of this.nodes.splice(0)) node.close().catch(() => undefined);
    return new Map(left);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.nodes].map((node) => node.stop()));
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

  #tell(): void {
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
      members,
      announce: () => undefined,
      watchMembers: (seen) => watch(() => seen(members())),
      watchClaims: watch,
      claim: async (name) => this.#claim(name, id),
      owner: async (name) => {
        const owner = this.#claims.get(name)?.owner;
        return owner === undefined ? undefined : { id: owner };
      },
      close: () => Promise.resolve(),
    };
  }

  #claim(name: string, owner: string): Claim | undefined {
    const before = this.#claims.get(name);
    if (before?.owner !== undefined) return undefined;
    const state: { epoch: number; owner: string | undefined } = { epoch: (before?.epoch ?? 0) + 1, owner };
    this.#claims.set(name, state);
    const lost = deferred<string>();
    return {
      name,
      epoch: state.epoch,
      get held() {
        return state.owner !== undefined;
      },
      leaseLeftMs: this.#options.grantMs ?? GRANT_MS,
      leaseAgeMs: 0,
      lost: lost.promise,
      release: async () => {
        state.owner = undefined;
        lost.resolve('released');
        this.#tell();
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
