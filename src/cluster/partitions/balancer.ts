import type { Timer } from '../../base/clock.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { Member } from '../contract.ts';
import { pause } from '../held-calls.ts';
import { assign, type Taker } from './assignment.ts';
import { ControllerReach } from './controller-reach.ts';
import { HandOvers } from './hand-overs.ts';
import type { OwnPartition } from './own-partition.ts';
import { PartitionReplica, type ReplicaParts } from './replica.ts';
import { reportOf, type Report } from './reports.ts';

/** A node with nothing to do polls this many times less often. A report that could change its plan wakes it. */
const SETTLED_SLOWDOWN = 10;

type Replica = PartitionReplica<OwnPartition>;

export interface BalancerParts extends ReplicaParts<OwnPartition> {
  readonly partitions: number;
  /** How often the assignment is checked. */
  readonly pollMs: number;
  readonly monotonicMs: () => number;
  /**
   * Whether this node reaches the controller's leader. If it cannot, although that leader is alive, the node hands over its
   * partitions.
   */
  readonly reachesController: () => boolean;
  /** While this is false, the node hands over its partitions and acquires none. */
  readonly mayLead?: () => boolean;
}

/** Which node should lead which partition, for one list of willing nodes and present leaders. */
interface Plan {
  readonly key: string;
  readonly takers: readonly Taker[];
  readonly present: ReadonlyMap<number, string> | undefined;
  readonly leaders: ReadonlyMap<number, string>;
  /** By member: the leaders if that member were gone. */
  readonly without: Map<string, ReadonlyMap<number, string>>;
}

/**
 * Decides when this node follows, acquires and hands over each partition except the controller. Every node computes the same plan from
 * the member list, and the coordinator settles any brief disagreement. A running leader hands over only to a follower that is caught up.
 */
export class Balancer {
  readonly #parts: BalancerParts;
  readonly #replicas = new Map<number, Replica>();
  readonly #handOvers: HandOvers;
  readonly #unwatch: (() => void)[] = [];
  #plan: Plan | undefined;
  #isWilling = false;
  /** Counts the coordinator's updates about members and leaders. */
  #updates = 0;
  readonly #reach = new ControllerReach();
  /** By member: the parts of its last report that affect the assignment, as JSON. */
  readonly #gists = new Map<string, string>();
  #isResting = false;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(parts: BalancerParts) {
    this.#parts = parts;
    this.#handOvers = new HandOvers(parts);
  }

  /** From now on this node leads its share of the partitions. */
  start(): void {
    const { coordinator } = this.#parts;
    this.#isWilling = true;
    const updated = (): void => {
      this.#updates++;
      this.#gists.clear();
      this.#wake();
    };
    this.#unwatch.push(coordinator.watchMembers(updated), coordinator.watchLeaderships(updated));
    const unwatch = coordinator.watchReports?.((member) => this.#reported(member));
    if (unwatch !== undefined) this.#unwatch.push(unwatch);
    coordinator.announce();
    this.#poll();
  }

  serving(partition: number): OwnPartition | undefined {
    return this.#replicas.get(partition)?.service;
  }

  get replicas(): readonly Replica[] {
    return [...this.#replicas.values()].filter(({ isStopping }) => !isStopping);
  }

  /** See `Report.takes`. */
  get takes(): number {
    if (this.#parts.mayLead?.() === false) return 0;
    return this.#isWilling && !this.#reach.isCutOff ? this.#parts.partitions : 0;
  }

  /** Hands over all partitions while serving them. Resolves when the successors serve, no other node wants any, or `graceMs` has passed. */
  async leave(graceMs: number): Promise<void> {
    const { coordinator, clock, pollMs } = this.#parts;
    this.#isWilling = false;
    coordinator.announce();
    for (let leftMs = graceMs; leftMs > 0 && !this.#isClosed; leftMs -= pollMs) {
      if (leftMs <= graceMs / 2) this.#handOvers.hurry();
      this.#rebalance();
      const leadsAny = [...this.#replicas.values()].some(({ leadership }) => leadership !== undefined);
      if ((!leadsAny && this.#handOvers.areDone) || this.#plan?.takers.length === 0) return;
      await pause(clock, pollMs);
    }
  }

  /** Closes and releases the remaining partitions. */
  async close(): Promise<void> {
    this.#isWilling = false;
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
    const replicas = [...this.#replicas.values()];
    for (const replica of replicas) replica.stop();
    await Promise.all(replicas.map(({ done }) => done));
  }

  #reported(member: Member): void {
    const { takes, owns } = reportOf(member);
    const gist = JSON.stringify([takes, owns.map(({ partition, isLarge }) => [partition, isLarge])]);
    if (this.#gists.get(member.id) === gist) return;
    this.#gists.set(member.id, gist);
    this.#wake();
  }

  #wake(): void {
    if (this.#isResting && !this.#isClosed) this.#poll();
    else this.#rebalance();
  }

  /** Whether this node serves exactly the partitions that the plan gives it. */
  get #isSettled(): boolean {
    const self = this.#parts.coordinator.self.id;
    return [...(this.#plan?.leaders ?? [])].every(([partition, id]) =>
      id === self
        ? this.serving(partition) !== undefined
        : this.#replicas.get(partition)?.leadership === undefined,
    );
  }

  #poll(): void {
    this.#timer?.cancel();
    const { coordinator, reachesController, clock, pollMs } = this.#parts;
    // Check whether this node is cut off from the controller's leader: two NATS servers may be unable to reach each other
    // while both reach the server that holds the leases. Skip the check while this node has no node lease, because no node
    // has a lease while NATS elects its own leader.
    const missesLeader =
      !reachesController() && !this.replicas.some(({ leadership }) => leadership?.held === false);
    this.#reach.poll(
      missesLeader ? coordinator.members().filter(({ id }) => id !== coordinator.self.id) : [],
    );
    this.#rebalance();
    this.#isResting = !missesLeader && this.takes > 0 && this.#isSettled;
    this.#timer = clock.after(this.#isResting ? pollMs * SETTLED_SLOWDOWN : pollMs, () => this.#poll());
  }

  #rebalance(): void {
    if (this.#isClosed) return;
    const { coordinator, partitions } = this.#parts;
    const self = coordinator.self.id;
    const reports = new Map(coordinator.members().map((member) => [member.id, reportOf(member)]));
    const plan = this.#planFor(reports);
    this.#handOvers.update(reports.values());
    const toFollow = this.#largeToInherit(plan, reports);
    for (let partition = CONTROLLER + 1; partition < partitions; partition++) {
      const leader = plan.leaders.get(partition);
      const replica = this.#replicas.get(partition);
      if (replica?.isStopping === true) continue;
      if (replica?.leadership !== undefined) {
        const successor = leader === undefined || leader === self ? undefined : reports.get(leader);
        if (successor?.follows.some((one) => one.partition === partition && one.keepsUp) === true)
          this.#handOvers.begin(
            replica,
            this.takes > 0 && plan.present !== undefined ? countAhead(plan, partition) : 0,
          );
      } else if (leader === self) {
        if (replica?.isAcquiring !== true) void this.#acquire(replica ?? this.#startReplica(partition, true));
      } else if (!toFollow.has(partition)) replica?.stop();
      else if (replica === undefined) this.#startReplica(partition, false);
    }
  }

  #planFor(reports: ReadonlyMap<string, Report>): Plan {
    const takers = [...reports].flatMap(([id, { takes }]) => (takes > 0 ? { id, partitions: takes } : []));
    const keepsLeaders = takers.every(({ partitions }) => partitions === takers[0]?.partitions);
    const present = keepsLeaders ? presentLeaders(reports) : undefined;
    const key = JSON.stringify([takers, [...(present ?? [])]]);
    if (this.#plan?.key !== key)
      this.#plan = { key, takers, present, leaders: assign(takers, present), without: new Map() };
    return this.#plan;
  }

  /** The large partitions that this node would get if their leader crashed. */
  #largeToInherit(plan: Plan, reports: ReadonlyMap<string, Report>): ReadonlySet<number> {
    const self = this.#parts.coordinator.self.id;
    const inherited = new Set<number>();
    for (const [id, { owns }] of reports) {
      for (const { partition, isLarge } of owns) {
        if (!isLarge || id === self) continue;
        const leaders = plan.without.getOrInsertComputed(id, () =>
          assign(
            plan.takers.filter((taker) => taker.id !== id),
            plan.present,
          ),
        );
        if (leaders.get(partition) === self) inherited.add(partition);
      }
    }
    return inherited;
  }

  async #acquire(replica: Replica): Promise<void> {
    const updates = this.#updates;
    await replica.acquire();
    // Plan again if members or leaders changed meanwhile. The leader may have resigned while the refusal to acquire was on
    // its way.
    if (this.#updates !== updates) this.#rebalance();
  }

  #startReplica(partition: number, acquireFirst: boolean): Replica {
    const replica = new PartitionReplica(partition, this.#parts, { acquireFirst });
    this.#replicas.set(partition, replica);
    void replica.done.then(() => {
      this.#replicas.delete(partition);
      if (this.#isResting) this.#wake();
    });
    return replica;
  }
}

/** How many partitions with a lower number have yet to move to the same node. */
function countAhead({ leaders, present }: Plan, partition: number): number {
  const successor = leaders.get(partition);
  return [...leaders].filter(([one, id]) => one < partition && id === successor && present?.get(one) !== id)
    .length;
}

/**
 * Returns each partition's current leader, which is the member that reports the highest epoch. A former leader's last
 * heartbeat may still list the partition.
 */
function presentLeaders(reports: ReadonlyMap<string, Report>): ReadonlyMap<number, string> {
  const claims = [...reports].flatMap(([id, { owns }]) =>
    owns.map(({ partition, epoch }) => ({ id, partition, epoch })),
  );
  return new Map(claims.sort((a, b) => a.epoch - b.epoch).map(({ partition, id }) => [partition, id]));
}
