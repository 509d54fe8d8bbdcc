import type { Timer } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import { runAtOnce, runInTurns, type Steps } from '../../base/slices.ts';
import type { ReplayedState } from '../../core/broker-types.ts';
import type { OpenBroker } from '../../core/broker.ts';
import { BrokerError } from '../../core/errors.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { newFeaturesIn } from '../../core/ports/store-features.ts';
import type { Change } from '../../core/registry/types.ts';
import type { AcquiredLeadership, MemberAbout } from '../contract.ts';
import { requireOnAllNodes } from '../features.ts';
import { HeldCalls, type WaitOptions } from '../held-calls.ts';
import type { Links } from '../remote/links.ts';
import type { Catalog, Replacement } from './catalog.ts';
import { CHANGE_SERVICE, decodeChanges, encodeChanges, jsonOf } from './frames.ts';
import { CatalogLeader } from './catalog-leader.ts';
import { CatalogFollower, type CatalogFollowerParts } from './catalog-follower.ts';
import { ChangeRoute, NO_CONTROLLER } from './change-route.ts';
import { storedFacts } from './stored-catalog.ts';
import { UnconfirmedKeys } from './unconfirmed-keys.ts';
import { asUnknown } from '../partitions/partition.ts';
import { CONTROLLER_FENCE } from '../../core/ports/placement.ts';

/** How often the controller's leader rechecks an unconfirmed node lease while calls wait for it. */
const POLL_MS = 50;
/**
 * How many times a new leader tries to compare its catalog in slices. A try fails if one of the old leader's last changes
 * arrives meanwhile.
 */
const COMPARISONS_MAX = 3;

export interface CatalogAccessParts extends Omit<CatalogFollowerParts, 'granted'> {
  readonly links: Links;
  readonly leaseMs: number;
  readonly waitMs: number;
  readonly partitions: number;
  readonly controllerPrefixes: readonly string[];
  readonly ids: IdSource;
  readonly monotonicMs: () => number;
  /** How often a loss of the partition's data has been accepted. */
  readonly generationOf?: ((partition: number) => number) | undefined;
  /** Called when the catalog becomes current again. */
  readonly becameCurrent: () => void;
  /** The error for the calls that this node refuses because it is closing. */
  readonly stopError: () => BrokerError;
}

/** A node's access to the catalog: as a catalog follower, or as catalog leader once it leads partition 0. */
export class CatalogAccess {
  readonly catalog: Catalog;
  readonly unconfirmed: UnconfirmedKeys;
  readonly #parts: CatalogAccessParts;
  readonly #follower: CatalogFollower;
  readonly #following: Promise<void>;
  readonly #held: HeldCalls;
  readonly #changes: ChangeRoute;
  #controller:
    | {
        readonly catalogLeader: CatalogLeader;
        readonly leadership: AcquiredLeadership;
        readonly unserve: () => void;
      }
    | undefined;
  /** A caller found the catalog not current, so `becameCurrent` is due when it recovers. */
  #wasMissed = true;
  #timer: Timer | undefined;
  /** Makes the catalog match the journal that was replayed last. */
  #replacement: Replacement | undefined;
  #holdsCalls = true;
  #isClosed = false;

  constructor(parts: CatalogAccessParts) {
    this.#parts = parts;
    this.catalog = parts.catalog;
    this.#held = new HeldCalls(parts, NO_CONTROLLER);
    this.#changes = new ChangeRoute({ ...parts, hasLeader: () => this.reachesLeader });
    this.unconfirmed = new UnconfirmedKeys(parts.clock, () => this.#confirm());
    this.catalog.recordChanged = (key) => this.unconfirmed.add(key);
    this.#follower = new CatalogFollower({ ...parts, granted: () => this.releaseIfCurrent() });
    this.#following = this.#follower.run();
  }

  get isController(): boolean {
    return this.#controller !== undefined;
  }

  /** Whether the catalog has every change that was confirmed anywhere. */
  get isCurrent(): boolean {
    if (this.#isCurrent()) return true;
    this.#wasMissed = true;
    if (this.#controller !== undefined && !this.#isClosed)
      this.#timer ??= this.#parts.clock.after(POLL_MS, () => {
        this.#timer = undefined;
        this.releaseIfCurrent();
      });
    return false;
  }

  /** Whether the catalog is current, and this node is the catalog leader or is connected to it. */
  get reachesLeader(): boolean {
    return this.isCurrent && (this.isController || this.#follower.controller !== undefined);
  }

  /** This node's part in the term-scoped leases, for its heartbeat. */
  about(): MemberAbout {
    return { ...this.#follower.termScoped.about(), ...this.#controller?.catalogLeader.about() };
  }

  /** Runs the call when the catalog is current: immediately, or after the calls that are already waiting. */
  pass<T>(call: () => Promise<T>, options?: WaitOptions): Promise<T> {
    if (this.#held.size === 0 && this.isCurrent) return call();
    return this.#isClosed || !this.#holdsCalls
      ? Promise.reject(this.#parts.stopError())
      : this.#held.hold(call, options);
  }

  /** Rejects the calls that wait for the catalog, now and from now on. */
  stopHolding(): void {
    this.#holdsCalls = false;
    this.#changes.stopHolding(this.#parts.stopError());
    this.#held.refuse(this.#parts.stopError());
  }

  /** See `Placement.current`. It also resolves when the signal fires. */
  current(signal?: AbortSignal): Promise<void> | undefined {
    if (this.#held.size === 0 && this.isCurrent) return undefined;
    const again = this.pass(() => Promise.resolve(), { signal });
    // The caller may only check whether there is a promise, and never await it.
    again.catch(() => undefined);
    return again;
  }

  /** Resolves when the catalog has every change that any node has seen, confirmed or not, or on close. It needs a catalog leader. */
  async caughtUp(): Promise<void> {
    if (this.#controller === undefined && !this.#isClosed)
      await new Promise<void>((resolve) => this.#follower.catchUp(resolve));
    while (this.#controller !== undefined && !this.#isClosed && !this.isCurrent)
      await this.#held.hold(() => Promise.resolve()).catch(() => undefined);
  }

  /** On the catalog leader: resolves when all nodes have every change made so far. */
  confirmed(): Promise<unknown> | undefined {
    return this.#controller?.catalogLeader.confirmed();
  }

  /**
   * Resolves when the changes so far are confirmed on all nodes. A follower finds that out by sending an empty batch, which
   * a leader of any release answers like a change. Every failure becomes `unavailable`, because the caller can simply ask
   * again.
   */
  #confirm(): Promise<unknown> {
    const asked = this.isController ? this.pass(async () => this.confirmed()) : this.change([]);
    return asked.catch((cause: unknown) => {
      throw new BrokerError('unavailable', NO_CONTROLLER, { cause });
    });
  }

  /** See `Broker.change`. */
  change(changes: readonly Change[]): Promise<readonly number[]> {
    return this.pass(() => this.#changes.run(() => this.#change(changes)));
  }

  async #change(batch: readonly Change[]): Promise<readonly number[]> {
    const leader = this.isController ? this.#parts.coordinator.self : this.#follower.controller;
    const changes = batch.filter((one) => {
      if (one.do !== 'remove' || one.kind !== CONTROLLER_FENCE) return true;
      if (one.key === leader?.id) return false;
      throw new BrokerError('unavailable', "The controller's leader has changed. Try again", {
        errorCode: 'fenced',
      });
    });
    if (this.#controller !== undefined) return this.#controller.catalogLeader.change(changes);
    // Check that all nodes have the features that these changes begin to use. The catalog leader checks this too, unless it
    // is itself the older node.
    requireOnAllNodes(this.#parts.coordinator, newFeaturesIn(changes, this.catalog.registry));
    const { controller } = this.#follower;
    if (controller === undefined) throw new BrokerError('unavailable', NO_CONTROLLER);
    try {
      return jsonOf(
        await this.#parts.links.call(controller, CHANGE_SERVICE, encodeChanges(changes)),
      ) as number[];
    } finally {
      // Wait until this node's catalog is current, and so has the change. The catalog leader does not wait for a follower
      // whose catalog lease has expired.
      await this.current()?.catch((caught: unknown) => Promise.reject(asUnknown(caught)));
    }
  }

  /** Compares the catalog with the controller's journal in slices, so that `lead` only has to apply the differences. */
  async prepareToLead(state: ReplayedState): Promise<void> {
    for (let tries = 0; tries < COMPARISONS_MAX; tries++) {
      this.#replacement = await runInTurns(this.#compareWith(state));
      if (this.#replacement !== undefined) return;
    }
  }

  #compareWith(state: ReplayedState): Steps<Replacement | undefined> {
    return this.catalog.prepare(storedFacts(state, this.#parts.generationOf?.(CONTROLLER)));
  }

  /** Applies what `prepareToLead` has found. */
  matchJournal(broker: OpenBroker): void {
    if (this.#replacement?.() !== true) runAtOnce(this.#compareWith(broker))?.();
    this.#replacement = undefined;
  }

  /** Makes this node the catalog leader. Call it when the node starts to lead the controller partition. */
  lead(broker: OpenBroker, leadership: AcquiredLeadership): void {
    this.#follower.stop();
    this.matchJournal(broker);
    const catalogLeader = new CatalogLeader({ ...this.#parts, broker, leadership });
    const unserve = this.#parts.links.serve(CHANGE_SERVICE, async (body) =>
      Buffer.from(JSON.stringify(await catalogLeader.change(decodeChanges(body)))),
    );
    this.#controller = { catalogLeader, leadership, unserve };
    this.#wasMissed = true;
    this.releaseIfCurrent();
  }

  /** On the catalog leader, call this after closing the partition and before releasing the leadership. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.unconfirmed.close();
    this.#follower.stop();
    this.stopHolding();
    this.#controller?.unserve();
    await Promise.all([this.#controller?.catalogLeader.close(), this.#following]);
  }

  #isCurrent(): boolean {
    return (
      !this.#isClosed &&
      (this.#controller === undefined ? this.#follower.isCurrent : this.#controller.leadership.held)
    );
  }

  /** Runs the waiting calls now, if the catalog is current. */
  releaseIfCurrent(): void {
    if (!this.isCurrent) return;
    this.#held.release();
    if (!this.#wasMissed) return;
    this.#wasMissed = false;
    this.#parts.becameCurrent();
  }
}
