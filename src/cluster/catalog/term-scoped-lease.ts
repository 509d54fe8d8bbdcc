// A term-scoped lease is a catalog lease that needs no renewal and outlasts the leader that granted it. See docs/adr/0083.
import type { Coordinator, LeaseTerm, Member, MemberAbout } from '../contract.ts';

/** Identifies a term-scoped lease. A node raises `serial` whenever it gives up its lease. */
export interface CatalogLeaseId {
  readonly serial: number;
  readonly term: LeaseTerm;
}

/**
 * What a node's heartbeat says about its term-scoped lease. The node holds no lease with a lower serial, and no lease at all
 * if `term` is absent.
 */
interface LeaseReport {
  readonly serial: number;
  readonly term?: LeaseTerm | undefined;
}

export function leaseReportOf({ about }: Member): LeaseReport {
  return JSON.parse(String(about?.['standingLease'] ?? '{"serial":0}')) as LeaseReport;
}

export function leaseName({ term, serial }: CatalogLeaseId): string {
  return `${term.id}.${serial}`;
}

/** Lists the revoked leases for the catalog leader's heartbeat, which also reaches the nodes that the bus does not reach. */
export function aboutRevoked(leases: readonly CatalogLeaseId[]): MemberAbout {
  return leases.length === 0 ? {} : { revokedLeases: leases.map(leaseName).join(' ') };
}

function revokedBy({ about }: Member): readonly string[] {
  return String(about?.['revokedLeases'] ?? '').split(' ');
}

/** This node's term-scoped lease. It lasts until the term of the node lease ends, or until this node gives it up. */
export class TermScopedLease {
  readonly #coordinator: Coordinator;
  #serial = 0;
  #lease: CatalogLeaseId | undefined;
  #isGranted = false;

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
  }

  /**
   * Whether the lease was granted in the current term. This stays true while the node lease is in doubt, because no leader
   * stops waiting for this node until the term has ended.
   */
  get isGranted(): boolean {
    return this.#isGranted && this.#isInTerm;
  }

  /** Whether the lease is granted and the node lease is certain, so that this node has every confirmed change. */
  get holds(): boolean {
    return this.isGranted && this.#coordinator.hasLease !== false;
  }

  get #isInTerm(): boolean {
    return this.#lease?.term.term === this.#coordinator.leaseTerm.term;
  }

  /**
   * Returns the lease to ask for, or undefined while this node has no node lease, because its term may then not be stored
   * yet.
   */
  request(): CatalogLeaseId | undefined {
    if (!this.#isInTerm) this.giveUp();
    if (this.#coordinator.hasLease === false) return undefined;
    return (this.#lease ??= { serial: this.#serial, term: this.#coordinator.leaseTerm });
  }

  granted(serial: number): void {
    if (serial === this.#lease?.serial) this.#isGranted = true;
  }

  /** Gives the lease up, and returns true, if this member has revoked it. */
  obeyRevocation(member: Member): boolean {
    if (this.#lease === undefined) return false;
    const isRevoked = revokedBy(member).includes(leaseName(this.#lease));
    if (isRevoked) this.giveUp();
    return isRevoked;
  }

  giveUp(): void {
    if (this.#lease === undefined) return;
    this.#lease = undefined;
    this.#isGranted = false;
    this.#serial++;
    this.#coordinator.announce();
  }

  about(): MemberAbout {
    const report: LeaseReport = this.#lease ?? { serial: this.#serial };
    return { standingLease: JSON.stringify(report) };
  }
}
