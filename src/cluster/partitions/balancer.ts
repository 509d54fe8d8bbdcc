import type { Clock, Timer } from '../../base/clock.js';
import { HOME } from '../../core/ports/neighbours.js';
import type { Claim, Coordinator } from '../contract.js';
import { pause } from '../held-calls.js';
import { assign, type Taker } from './assignment.js';
import { Candidacy, type CandidacyParts } from './candidacy.js';
import { claimOf } from './claims.js';
import type { OwnPartition } from './own-partition.js';
import { reportOf, type Report } from './reports.js';

/** Pause before a partition is tried again that could not be opened. */
const AGAIN_MS = 500;

/** Looks in a row at which another is home and this node has no catalog, until it counts as cut off: about a lease. */
const CUT_OFF_LOOKS = 20;

export interface BalancerParts extends CandidacyParts {
  readonly coordinator: Coordinator;
  readonly partitions: number;
  /** Time between two looks at who should own what. */
  readonly lookMs: number;
  /** Whether this node's catalog is current: without that its partitions serve nobody. */
  readonly hasCatalog: () => boolean;
  readonly clock: Clock;
}

/** Who should own what, for one list of takers. */
interface Plan {
  readonly key: string;
  readonly takers: readonly Taker[];
  readonly owners: ReadonlyMap<number, string>;
  /** The owners once a member is gone, by that member. */
  readonly without: Map<string, ReadonlyMap<number, string>>;
}

/**
 * Gets the partitions that this node should own, and gives up the others. Every node works out the same plan from the list of members;
 * where two disagree for a moment, the claim decides. A living owner lets go only when its successor has read the journal up to now.
 */
export class Balancer {
  readonly #p: BalancerParts;
  readonly #candidacies = new Map<number, Candidacy>();
  /** Partitions whose claim is being asked for. */
  readonly #busy = new Set<number>();
  readonly #work = new Set<Promise<void>>();
  readonly #unwatch: (() => void)[] = [];
  #plan: Plan | undefined;
  #takes = false;
  /** How often the coordinator had news of members or claims. */
  #news = 0;
  #looksWithoutCatalog = 0;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(parts: BalancerParts) {
    this.#p = parts;
  }

  /** From now on this node takes its share. */
  start(): void {
    const { coordinator } = this.#p;
    this.#takes = true;
    const look = (): void => {
      this.#news++;
      this.#look();
    };
    this.#unwatch.push(coordinator.watchMembers(look), coordinator.watchClaims(look));
    coordinator.announce();
    this.#lookAgainAndAgain();
  }

  serving(partition: number): OwnPartition | undefined {
    return this.#candidacies.get(partition)?.serving;
  }

  get candidacies(): readonly Candidacy[] {
    return [...this.#candidacies.values()].filter(({ isEnding }) => !isEnding);
  }

  /** See `Report.takes`. */
  get takes(): number {
    return this.#takes && this.#looksWithoutCatalog < CUT_OFF_LOOKS ? this.#p.partitions : 0;
  }

  /** Hands all partitions over while they are served. Resolves when that is done, nobody else takes any, or `graceMs` are over. */
  async leave(graceMs: number): Promise<void> {
    const { coordinator, clock, lookMs } = this.#p;
    this.#takes = false;
    coordinator.announce();
    for (let leftMs = graceMs; leftMs > 0 && !this.#isClosed; leftMs -= lookMs) {
      this.#look();
      const owns = [...this.#candidacies.values()].some(({ claim }) => claim !== undefined);
      if (!owns || this.#plan?.takers.length === 0) return;
      await pause(clock, lookMs);
    }
  }

  /** Gives back what is left. */
  async close(): Promise<void> {
    this.#takes = false;
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
    for (const candidacy of this.#candidacies.values()) candidacy.end();
    while (this.#work.size > 0) await Promise.all(this.#work);
  }

  #lookAgainAndAgain(): void {
    const { coordinator, hasCatalog } = this.#p;
    // Two servers of NATS may not reach each other while both reach the one that keeps the claims.
    const isCutOff =
      !hasCatalog() &&
      // Without a lease of its own it cannot tell: while NATS chooses a leader, nobody has one.
      !this.candidacies.some(({ claim }) => claim?.held === false) &&
      coordinator
        .members()
        .some(
          (one) =>
            one.id !== coordinator.self.id && reportOf(one).owns.some((owned) => owned.partition === HOME),
        );
    this.#looksWithoutCatalog = isCutOff ? this.#looksWithoutCatalog + 1 : 0;
    this.#look();
    this.#timer = this.#p.clock.after(this.#p.lookMs, () => this.#lookAgainAndAgain());
  }

  #look(): void {
    if (this.#isClosed) return;
    const { coordinator, partitions } = this.#p;
    const self = coordinator.self.id;
    const reports = new Map(coordinator.members().map((member) => [member.id, reportOf(member)]));
    const plan = this.#planFor(reports);
    const inherits = this.#inheritance(plan, reports);
    for (let partition = HOME + 1; partition < partitions; partition++) {
      const owner = plan.owners.get(partition);
      const candidacy = this.#candidacies.get(partition);
      if (candidacy?.isEnding === true || this.#busy.has(partition)) continue;
      if (candidacy?.claim !== undefined) {
        const follows = owner === undefined || owner === self ? [] : (reports.get(owner)?.follows ?? []);
        if (follows.some((one) => one.partition === partition && one.keepsUp)) candidacy.handOver();
      } else if (owner === self) this.#supervise(partition, () => this.#claim(partition));
      else if (!inherits.has(partition)) candidacy?.end();
      else if (candidacy === undefined) this.#begin(partition, undefined);
    }
  }

  #planFor(reports: ReadonlyMap<string, Report>): Plan {
    const takers = [...reports].flatMap(([id, { takes }]) => (takes > 0 ? { id, partitions: takes } : []));
    const key = takers.map(({ id, partitions }) => `${id} ${partitions}`).join();
    if (this.#plan?.key !== key) this.#plan = { key, takers, owners: assign(takers), without: new Map() };
    return this.#plan;
  }

  /** The large partitions of others that this node would get if their owner crashed. */
  #inheritance(plan: Plan, reports: ReadonlyMap<string, Report>): ReadonlySet<number> {
    const self = this.#p.coordinator.self.id;
    const inherits = new Set<number>();
    for (const [id, { owns }] of reports) {
      for (const { partition, isLarge } of owns) {
        if (!isLarge || id === self) continue;
        const owners = plan.without.get(id) ?? assign(plan.takers.filter((taker) => taker.id !== id));
        plan.without.set(id, owners);
        if (owners.get(partition) === self) inherits.add(partition);
      }
    }
    return inherits;
  }

  /** Asks for the claim; while another has it, the journal is followed. */
  async #claim(partition: number): Promise<void> {
    const { coordinator, log } = this.#p;
    const claim = await coordinator.claim(claimOf(partition)).catch((error: unknown) => {
      log.debug('Failed to request leadership of a partition', { partition, error: String(error) });
      return undefined;
    });
    const candidacy = this.#candidacies.get(partition);
    if (!this.#takes || candidacy?.isEnding === true) await claim?.release();
    else if (candidacy === undefined) this.#begin(partition, claim);
    else if (claim !== undefined) candidacy.grant(claim);
  }

  #begin(partition: number, claim: Claim | undefined): void {
    const candidacy = new Candidacy(partition, claim, this.#p);
    this.#candidacies.set(partition, candidacy);
    this.#keep(
      candidacy.done.then((failed) => {
        const forget = (): void => void this.#candidacies.delete(partition);
        if (failed && !this.#isClosed) {
          candidacy.claim = undefined;
          this.#p.clock.after(AGAIN_MS, forget);
        } else forget();
      }),
    );
  }

  #supervise(partition: number, work: () => Promise<void>): void {
    this.#busy.add(partition);
    const news = this.#news;
    const ended = (): void => {
      this.#busy.delete(partition);
      // The claim may have been given back while the answer was under way.
      if (this.#news !== news) this.#look();
    };
    this.#keep(work().finally(ended));
  }

  /** `work` must not reject. */
  #keep(work: Promise<void>): void {
    const kept = work.then(() => void this.#work.delete(kept));
    this.#work.add(kept);
  }
}
