import type { Delivery } from '../../../src/core/queue-types.ts';
import { Violation } from '../history.ts';
import type { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';

/** What a leader logs when it no longer waits for a node that is still a member. */
const GAVE_UP = /^Gave up on /;
/** What a node logs when it learns that its clients' leases have ended. */
const WAS_GIVEN_UP = /^A partition's leader has given up on this node/;

const keyOf = ({ channel, sequence, attempt }: Delivery): string => `${channel} ${sequence} ${attempt}`;

/**
 * Checks that a settlement is accepted if it reaches a node before its lease ends on any clock, however long it then waits. The nodes that
 * deliver and settle the message must stay in the cluster, and no leader may have given up on a node meanwhile. A token that was
 * also delivered through a lost node belongs to both clients, so the settlement of that node's client may have used it up.
 */
export class InTime {
  /** The settlements that were checked and had no answer until their leases were due. */
  overdue = 0;
  readonly #world: PartitionedWorld;
  /** The latest time that any clock has shown. */
  #latest = 0;
  #giveUps = 0;
  readonly #givenUp = new Set<string>();
  /** For each delivery: whether its node has stayed. */
  readonly #deliveries = new WeakMap<Delivery, () => boolean>();
  /** The deliveries whose settlements have been asked for, by token. */
  readonly #settled = new Map<string, Delivery[]>();

  constructor(world: PartitionedWorld) {
    this.#world = world;
  }

  /** Call after every step. */
  readClocks(): void {
    for (const { process } of this.#world.machines)
      if (process !== undefined) this.#latest = Math.max(this.#latest, process.clock.now());
  }

  logged(message: string, node: string): void {
    if (GAVE_UP.test(message)) this.#giveUps++;
    if (WAS_GIVEN_UP.test(message)) this.#givenUp.add(node);
  }

  /** Such a node answers `lease-lost` for the tokens that it has lost, also to another client that has got the same token since. */
  hasLostLeases({ coordinator }: Member): boolean {
    return this.#givenUp.has(coordinator.self.id);
  }

  /** Call before a receive or a consumer begins. Returns the function that notes its deliveries. */
  receiving(member: Member): (deliveries: readonly Delivery[]) => void {
    const hasStayed = this.#watch(member);
    return (deliveries) => deliveries.forEach((one) => this.#deliveries.set(one, hasStayed));
  }

  /** Call before the first settlement of these deliveries. Returns the function that checks its answer. */
  settling(
    member: Member,
    deliveries: readonly Delivery[],
    what: string,
  ): (refused: readonly number[]) => void {
    this.readClocks();
    const arrivedAt = this.#latest;
    const hasStayed = this.#watch(member);
    for (const one of deliveries)
      this.#settled.set(keyOf(one), [...(this.#settled.get(keyOf(one)) ?? []), one]);
    return (refused) => {
      for (const [i, delivery] of deliveries.entries()) {
        const { leaseEndsAt = 0 } = delivery;
        if (leaseEndsAt <= arrivedAt || !hasStayed() || this.#deliveries.get(delivery)?.() !== true) continue;
        if (leaseEndsAt <= member.process.clock.now()) this.overdue++;
        if (refused.includes(i) && !this.#wasSettledForLostNode(delivery))
          throw new Violation(
            `${what} at ${member.name} was ${leaseEndsAt - arrivedAt} ms early, and is refused`,
          );
      }
    };
  }

  #wasSettledForLostNode(delivery: Delivery): boolean {
    const twins = this.#settled.get(keyOf(delivery)) ?? [];
    return twins.some((one) => one !== delivery && this.#deliveries.get(one)?.() === false);
  }

  #watch(member: Member): () => boolean {
    const { coordinator } = member;
    const { term } = coordinator.leaseTerm;
    const hadLease = coordinator.hasLease !== false;
    const giveUps = this.#giveUps;
    return () =>
      hadLease &&
      member.answers &&
      coordinator.hasLease !== false &&
      coordinator.leaseTerm.term === term &&
      this.#giveUps === giveUps;
  }
}
