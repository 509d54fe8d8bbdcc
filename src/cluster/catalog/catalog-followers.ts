import type { Clock } from '../../base/clock.js';
import { deferred, type Deferred } from '../../base/deferred.js';
import type { Log } from '../../base/log.js';
import { nextTurn } from '../../base/turn.js';
import { featuresInUse } from '../../core/ports/store-features.js';
import type { Bus, BusStream, AcquiredLeadership, Coordinator, Member } from '../contract.js';
import { announces, upgradeAdvice } from '../features.js';
import type { Catalog } from './catalog.js';
import type { Fact } from './facts.js';
import { CATALOG_SERVICE, factFrames, Frame, frame, jsonOf, RESUME_SERVICE } from './frames.js';
import { LeaseHolders, type LeaseHoldersParts } from './lease-holders.js';
import type { Claim } from './term-scoped-lease.js';
import { bucketOf, type Digests } from './version.js';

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
  readonly leadership: Pick<AcquiredLeadership, 'held' | 'leaseLeftMs'>;
  readonly leaseMs: number;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
}

/** The catalog leader's connections to its followers. */
export class CatalogFollowers {
  readonly holders: LeaseHolders;
  readonly #parts: CatalogFollowersParts;
  readonly #all = new Set<FollowerConnection>();
  readonly #refused = new Set<string>();
  readonly #unserve: readonly (() => void)[];

  constructor(parts: CatalogFollowersParts, write: LeaseHoldersParts['write']) {
    this.#parts = parts;
    const isLoading = (id: string): boolean => [...this.#all].some((one) => one.id === id && one.isLoading);
    this.holders = new LeaseHolders({ ...parts, write, isLoading });
    this.holders.inherit(parts.catalog.registry);
    this.#unserve = [CATALOG_SERVICE, RESUME_SERVICE].map((service) =>
      parts.bus.serve(service, {
        stream: (from, stream) => this.#serve(from, stream, service === RESUME_SERVICE),
      }),
    );
  }

  publish(facts: readonly Fact[]): void {
    this.holders.batch++;
    if (this.#all.size === 0) return;
    const frames = [...factFrames(facts)];
    for (const follower of this.#all) follower.publish(facts, frames);
  }

  /** Resolves when every follower has applied all changes or lost its lease. Undefined if already so. */
  confirmed(): Promise<unknown> | undefined {
    const waits = [...this.#all, this.holders].flatMap((one) => one.confirmed() ?? []);
    return waits.length === 0 ? undefined : Promise.all(waits);
  }

  /** Resolves when all timed leases have ended, because the next leader does not know about them. */
  async close(): Promise<void> {
    for (const unserve of this.#unserve) unserve();
    await Promise.all([...this.#all].map((follower) => follower.end()));
    this.holders.close();
  }

  /** A node that lacks a feature of the store gets no catalog, so it serves no clients and takes no partitions. */
  #admits({ id }: Member): boolean {
    const { catalog, coordinator, log } = this.#parts;
    const member = coordinator.members().find((one) => one.id === id) ?? { id };
    const missing = featuresInUse(catalog.registry).filter((feature) => !announces(member, feature));
    // Until its heartbeat arrives, a node is refused without a warning. It keeps trying.
    if (missing.length > 0 && member.about !== undefined && !this.#refused.has(id)) {
      if (this.#refused.size >= REFUSED_LOGGED_MAX) this.#refused.clear();
      this.#refused.add(id);
      log.warn(`Refused a node because the cluster uses ${missing.join(', ')}. ${upgradeAdvice(member)}`);
    }
    return missing.length === 0;
  }

  async #serve(from: Member, stream: BusStream, resumes: boolean): Promise<void> {
    // A leader that may have been replaced could take newer changes away from a node that is serving.
    if (!this.#parts.leadership.held || !this.#admits(from)) {
      stream.abort();
      return;
    }
    const follower = new FollowerConnection(from.id, stream, this.holders, this.#parts);
    this.#all.add(follower);
    await follower.run(resumes);
    this.#all.delete(follower);
  }
}

interface Unapplied {
  /** See `LeaseHolders.batch`. */
  batch: number;
  readonly done: Deferred<void>;
  isOpen: boolean;
}

/** The connection to one catalog follower. */
class FollowerConnection {
  readonly id: string;
  readonly #holders: LeaseHolders;
  readonly #stream: BusStream;
  readonly #parts: CatalogFollowersParts;
  /** Unapplied batches, oldest first. Each resolves when applied, or when the leases before it expire. */
  readonly #unapplied: Unapplied[];
  readonly #first: Unapplied = { batch: -1, done: deferred(), isOpen: false };
  readonly #gone: Deferred<void> = deferred();
  /** Until the first batch has been encoded: the changes that it must end with. */
  #duringCopy: (readonly Fact[])[] | undefined = [];
  #grantedUntilMs = -Infinity;
  #writing = Promise.resolve();
  #isEnding = false;

  constructor(id: string, stream: BusStream, holders: LeaseHolders, parts: CatalogFollowersParts) {
    this.id = id;
    this.#stream = stream;
    this.#holders = holders;
    this.#parts = parts;
    this.#unapplied = [this.#first];
  }

  get isLoading(): boolean {
    return this.#unapplied[0] === this.#first;
  }

  /** Resolves when the follower has disconnected and its timed lease has ended. */
  async run(resumes: boolean): Promise<void> {
    const stream = this.#stream;
    try {
      const version = resumes ? await stream.read() : undefined;
      this.#writing = this.#writing.then(() => this.#copy(version)).catch(() => stream.abort());
      for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read()) {
        if (chunk[0] === Frame.ask) this.#grant();
        else if (chunk[0] === Frame.claim) this.#grantTermScoped(jsonOf(chunk, 1) as Claim);
        else this.#applied();
      }
      this.#grantedUntilMs = -Infinity;
    } catch {
      // The follower may not know that the stream broke, and keep serving until its lease expires.
      await new Promise<void>((resolve) => this.#whenGrantIsOver(resolve));
    }
    for (const { done } of this.#unapplied.splice(0)) done.resolve();
    this.#gone.resolve();
  }

  /** Sends the first batch, one slice in each turn. */
  async #copy(version: Uint8Array | undefined): Promise<void> {
    const { catalog } = this.#parts;
    const buckets = version && catalog.version.differingBuckets(jsonOf(version, 1) as Digests);
    if (buckets !== undefined) await this.#stream.write(frame(Frame.buckets, JSON.stringify([...buckets])));
    for (const chunk of factFrames(this.#firstBatch(buckets), catalog.sliceEntries)) {
      await this.#stream.write(chunk);
      if (chunk[0] === Frame.facts) await nextTurn();
    }
  }

  /** The catalog changes between the slices. With those changes at its end, the batch describes one moment. */
  *#firstBatch(buckets: ReadonlySet<number> | undefined): Generator<Fact | undefined> {
    for (const fact of buckets?.size === 0 ? [] : this.#parts.catalog.facts())
      yield buckets?.has(bucketOf(fact)) === false ? undefined : fact;
    for (const facts of this.#duringCopy ?? []) yield* facts;
    this.#duringCopy = undefined;
    this.#first.batch = this.#holders.batch;
  }

  publish(facts: readonly Fact[], frames: readonly Uint8Array[]): void {
    if ((this.#duringCopy ?? this.#unapplied).length >= BEHIND_MAX) this.#stream.abort();
    if (this.#duringCopy !== undefined) {
      // This follower's timed leases all arrive after the first batch.
      this.#duringCopy.push(facts);
      return;
    }
    const done: Deferred<void> = deferred();
    const one = {
      batch: this.#holders.batch,
      done,
      isOpen: this.#parts.monotonicMs() < this.#grantedUntilMs,
    };
    this.#unapplied.push(one);
    // Only leases granted so far matter: later ones reach the follower after these frames.
    const cancel = this.#whenGrantIsOver(() => {
      one.isOpen = false;
      one.done.resolve();
    });
    void one.done.promise.then(cancel);
    for (const chunk of frames) this.#write(chunk);
  }

  confirmed(): Promise<void> | undefined {
    const last = this.#unapplied.at(-1);
    return last?.isOpen === true ? last.done.promise : undefined;
  }

  async end(): Promise<void> {
    this.#isEnding = true;
    this.#writing = this.#writing.then(() => this.#stream.end());
    // The holder of a term-scoped lease gets time to acknowledge the last changes.
    if (this.#unapplied.length > 0 && !this.isLoading)
      this.#grantedUntilMs = Math.max(this.#grantedUntilMs, this.#parts.monotonicMs() + LAST_ACKS_MS);
    const cancel = this.#whenGrantIsOver(() => {
      this.#stream.abort();
      this.#gone.resolve();
    });
    await this.#gone.promise;
    cancel();
  }

  #applied(): void {
    const one = this.#unapplied.shift();
    if (one === undefined) return;
    one.done.resolve();
    this.#holders.applied(this.id, one.batch);
  }

  /** After a failure, such as a full journal, the follower keeps its timed lease and claims again. */
  #grantTermScoped(claim: Claim): void {
    if (this.#isEnding) return;
    this.#holders.enrol(claim).then(
      () => this.#write(frame(Frame.termScoped, String(claim.serial))),
      (error: unknown) =>
        this.#parts.log.debug('Failed to store a term-scoped lease', { error: String(error) }),
    );
  }

  #grant(): void {
    if (this.#isEnding) return;
    const { leadership, monotonicMs } = this.#parts;
    const ms = leadership.held ? Math.floor(leadership.leaseLeftMs) : 0;
    this.#grantedUntilMs = Math.max(this.#grantedUntilMs, monotonicMs() + ms);
    this.#write(frame(Frame.grant, String(ms)));
  }

  /** Calls `over` when all leases granted so far have expired. Returns a cancel function. */
  #whenGrantIsOver(over: () => void): () => void {
    const timer = this.#parts.clock.after(
      Math.ceil(Math.max(0, this.#grantedUntilMs - this.#parts.monotonicMs())),
      over,
    );
    return () => timer.cancel();
  }

  /** Write errors are ignored, because a broken stream also fails its reader. */
  #write(chunk: Uint8Array): void {
    this.#writing = this.#writing.then(() => this.#stream.write(chunk)).catch(() => undefined);
  }
}
