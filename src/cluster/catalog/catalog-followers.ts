import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { within } from '../../base/within.ts';
import { PREVIOUS_RELEASE } from '../../core/ports/releases.ts';
import { featuresInUse } from '../../core/ports/store-features.ts';
import type { Bus, BusStream, AcquiredLeadership, Coordinator, Member } from '../contract.ts';
import { announces, isUnsupported, upgradeAdvice } from '../features.ts';
import type { Catalog } from './catalog.ts';
import type { Fact } from './facts.ts';
import { Answer, CATALOG_SERVICE, factFrames, Frame, frame, jsonOf } from './frames.ts';
import { LeaseHolders, type LeaseHoldersParts } from './lease-holders.ts';
import type { CatalogLeaseId } from './term-scoped-lease.ts';
import { bucketOf, type Digests } from './version.ts';

/** The most unapplied batches that a follower may have. Beyond that, it must reconnect and reload. */
const BEHIND_MAX = 100_000;
const LAST_ACKS_MS = 250;
/** Each refused node is logged once. After this many, the list starts again. */
const REFUSED_LOGGED_MAX = 100;

export interface CatalogFollowersParts {
  readonly catalog: Catalog;
  readonly bus: Bus;
  readonly coordinator: Coordinator;
  readonly log: Log;
  readonly leadership: Pick<AcquiredLeadership, 'held'>;
  readonly leaseMs: number;
  readonly clock: Clock;
}

/** The catalog leader's connections to its followers. */
export class CatalogFollowers {
  readonly holders: LeaseHolders;
  readonly #parts: CatalogFollowersParts;
  readonly #all = new Set<FollowerConnection>();
  readonly #refused = new Set<string>();
  readonly #unserve: () => void;

  constructor(parts: CatalogFollowersParts, write: LeaseHoldersParts['write']) {
    this.#parts = parts;
    const isLoading = (id: string): boolean => [...this.#all].some((one) => one.id === id && one.isLoading);
    this.holders = new LeaseHolders({ ...parts, write, isLoading });
    this.holders.inherit(parts.catalog.registry);
    this.#unserve = parts.bus.serve(CATALOG_SERVICE, { stream: (from, stream) => this.#serve(from, stream) });
  }

  publish(facts: readonly Fact[]): void {
    this.holders.batch++;
    if (this.#all.size === 0) return;
    const frames = [...factFrames(facts)];
    for (const follower of this.#all) follower.publish(facts, frames);
  }

  async close(): Promise<void> {
    this.#unserve();
    await Promise.all([...this.#all].map((follower) => follower.end()));
    this.holders.close();
  }

  /** A node that lacks a feature of the store, or is older than the previous release, gets no catalog, so it serves no clients and takes no partitions. */
  #admits({ id }: Member): boolean {
    const { catalog, coordinator, log } = this.#parts;
    const member = coordinator.members().find((one) => one.id === id) ?? { id };
    const missing = featuresInUse(catalog.registry).filter((feature) => !announces(member, feature));
    if (missing.length === 0 && !isUnsupported(member)) return true;
    // Until its heartbeat arrives, a node is refused without a warning. It keeps trying.
    if (member.about !== undefined && !this.#refused.has(id)) {
      if (this.#refused.size >= REFUSED_LOGGED_MAX) this.#refused.clear();
      this.#refused.add(id);
      const need = missing.length > 0 ? `uses ${missing.join(', ')}` : `needs at least ${PREVIOUS_RELEASE}`;
      log.warn(`Refused a node because the cluster ${need}. ${upgradeAdvice(member)}`);
    }
    return false;
  }

  async #serve(from: Member, stream: BusStream): Promise<void> {
    // Refuse followers while the leadership is in doubt. A leader that has been replaced could overwrite newer changes in
    // the catalog of a serving node.
    if (!this.#parts.leadership.held || !this.#admits(from)) {
      stream.abort();
      return;
    }
    const follower = new FollowerConnection(from.id, stream, this.holders, this.#parts);
    this.#all.add(follower);
    await follower.run();
    this.#all.delete(follower);
  }
}

/** The connection to one catalog follower. */
class FollowerConnection {
  readonly id: string;
  /** True until the follower has applied the first batch. */
  isLoading = true;
  readonly #holders: LeaseHolders;
  readonly #stream: BusStream;
  readonly #parts: CatalogFollowersParts;
  /** The numbers of the batches that were sent and not yet applied, oldest first. See `LeaseHolders.batch`. */
  readonly #unapplied: number[] = [];
  readonly #gone: PromiseWithResolvers<void> = Promise.withResolvers();
  /**
   * The changes that are made while the first batch is being sent, and that are appended to it. Undefined once that batch is
   * encoded.
   */
  #duringCopy: (readonly Fact[])[] | undefined = [];
  #writing = Promise.resolve();
  #isEnding = false;

  constructor(id: string, stream: BusStream, holders: LeaseHolders, parts: CatalogFollowersParts) {
    this.id = id;
    this.#stream = stream;
    this.#holders = holders;
    this.#parts = parts;
  }

  /** Resolves when the follower has disconnected. */
  async run(): Promise<void> {
    const stream = this.#stream;
    try {
      const version = await stream.read();
      if (version === undefined) return;
      this.#writing = this.#writing.then(() => this.#copy(version)).catch(() => stream.abort());
      for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read()) {
        if (chunk[0] === Frame.ask) this.#answer();
        else if (chunk[0] === Frame.leaseRequest) this.#grant(jsonOf(chunk, 1) as CatalogLeaseId);
        else this.#applied();
      }
    } catch {
      // The follower connects again. Its lease does not depend on the stream.
    } finally {
      this.#gone.resolve();
    }
  }

  /** Sends the first batch, one slice in each turn. */
  async #copy(version: Uint8Array): Promise<void> {
    const { catalog } = this.#parts;
    const buckets = catalog.version.differingBuckets(jsonOf(version, 1) as Digests);
    await this.#stream.write(frame(Frame.buckets, JSON.stringify([...buckets])));
    for (const chunk of factFrames(this.#firstBatch(buckets), catalog.sliceEntries)) {
      await this.#stream.write(chunk);
      if (chunk[0] === Frame.facts) await nextTurn();
    }
  }

  /**
   * Lists the entries of the differing buckets, and then the changes made meanwhile. The catalog can change between slices,
   * and with those changes at its end the batch describes a single moment.
   */
  *#firstBatch(buckets: ReadonlySet<number>): Generator<Fact | undefined> {
    for (const fact of buckets.size === 0 ? [] : this.#parts.catalog.facts())
      yield buckets.has(bucketOf(fact)) ? fact : undefined;
    for (const facts of this.#duringCopy ?? []) yield* facts;
    this.#duringCopy = undefined;
    this.#unapplied.push(this.#holders.batch);
  }

  publish(facts: readonly Fact[], frames: readonly Uint8Array[]): void {
    if ((this.#duringCopy ?? this.#unapplied).length >= BEHIND_MAX) this.#stream.abort();
    if (this.#duringCopy !== undefined) {
      this.#duringCopy.push(facts);
      return;
    }
    this.#unapplied.push(this.#holders.batch);
    for (const chunk of frames) this.#write(chunk);
  }

  async end(): Promise<void> {
    this.#isEnding = true;
    this.#writing = this.#writing.then(() => this.#stream.end());
    // The holder of a term-scoped lease gets time to acknowledge the last changes.
    const waitMs = this.#unapplied.length > 0 && !this.isLoading ? LAST_ACKS_MS : 0;
    await within(this.#parts.clock, waitMs, this.#gone.promise);
    this.#stream.abort();
  }

  #applied(): void {
    const batch = this.#unapplied.shift();
    if (batch === undefined) return;
    this.isLoading = false;
    this.#holders.applied(this.id, batch);
  }

  /** Stores the term-scoped lease that the follower asks for, and then grants it. After a failure, the follower asks again. */
  #grant(lease: CatalogLeaseId): void {
    if (this.#isEnding) return;
    this.#holders.enrol(lease).then(
      () => this.#write(frame(Frame.termScoped, String(lease.serial))),
      (error: unknown) =>
        this.#parts.log.debug('Failed to store a term-scoped lease', { error: String(error) }),
    );
  }

  #answer(): void {
    if (this.#isEnding) return;
    const answer = this.#parts.leadership.held ? Answer.caughtUp : Answer.unsure;
    this.#write(frame(Frame.answer, String(answer)));
  }

  /** Write errors are ignored, because a broken stream also fails its reader. */
  #write(chunk: Uint8Array): void {
    this.#writing = this.#writing.then(() => this.#stream.write(chunk)).catch(() => undefined);
  }
}
