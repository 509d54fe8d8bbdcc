import type { Timer } from '../../base/clock.js';
import type { IdSource } from '../../base/ids.js';
import type { OpenBroker } from '../../core/broker.js';
import { BrokerError } from '../../core/errors.js';
import type { Change } from '../../core/registry/types.js';
import type { Claim } from '../contract.js';
import { HeldCalls } from '../held-calls.js';
import type { Links } from '../remote/links.js';
import type { Catalog } from './catalog.js';
import { CHANGE_SERVICE, decodeChanges, encodeChanges, jsonOf } from './frames.js';
import { Keeper } from './keeper.js';
import { Mirror, type MirrorParts } from './mirror.js';

/** How often home looks whether its claim is beyond doubt again, while calls wait for that. */
const LOOK_MS = 50;
const NO_HOME = 'This node cannot reach the leader of the controller partition. Try again';

export interface CatalogAccessParts extends Omit<MirrorParts, 'granted'> {
  readonly links: Links;
  readonly partitions: number;
  readonly keptAtHome: readonly string[];
  readonly ids: IdSource;
  /** The catalog is current, after a time in which it was not. */
  readonly becameCurrent: () => void;
}

/** A node's way to the catalog: a mirror of home's, until it is home itself. */
export class CatalogAccess {
  readonly catalog: Catalog;
  readonly #p: CatalogAccessParts;
  readonly #mirror: Mirror;
  readonly #following: Promise<void>;
  readonly #held: HeldCalls;
  #home: { readonly keeper: Keeper; readonly claim: Claim; readonly unserve: () => void } | undefined;
  /** Somebody found it not current, and is to hear when it is. */
  #wasMissed = true;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: CatalogAccessParts) {
    this.#p = parts;
    this.catalog = parts.catalog;
    this.#held = new HeldCalls(parts.clock, NO_HOME);
    this.#mirror = new Mirror({ ...parts, granted: () => this.#look() });
    this.#following = this.#mirror.run();
  }

  get isHome(): boolean {
    return this.#home !== undefined;
  }

  /** Whether the catalog has every change that was confirmed anywhere. */
  get isCurrent(): boolean {
    if (this.#isCurrent()) return true;
    this.#wasMissed = true;
    if (this.#home !== undefined && !this.#isClosed)
      this.#timer ??= this.#p.clock.after(LOOK_MS, () => {
        this.#timer = undefined;
        this.#look();
      });
    return false;
  }

  /** Makes the call while the catalog is current: at once, or behind those that wait for that. */
  pass<T>(call: () => Promise<T>): Promise<T> {
    if (this.#held.size === 0 && this.isCurrent) return call();
    return this.#isClosed ? Promise.reject(closed()) : this.#held.hold(call);
  }

  /** See `Placement.current`. */
  current(): Promise<void> | undefined {
    if (this.#held.size === 0 && this.isCurrent) return undefined;
    const again = this.pass(() => Promise.resolve());
    // Who asks may only want to know whether there is something to wait for.
    again.catch(() => undefined);
    return again;
  }

  /** Resolves when the catalog has all that any node can have seen by now, confirmed or not; or at the close. */
  async caughtUp(): Promise<void> {
    if (this.#home === undefined && !this.#isClosed)
      await new Promise<void>((resolve) => this.#mirror.catchUp(resolve));
    while (this.#home !== undefined && !this.#isClosed && !this.isCurrent)
      await this.current()?.catch(() => undefined);
  }

  /** At home: resolves when all nodes have what this catalog has now. */
  confirmed(): Promise<unknown> | undefined {
    return this.#home?.keeper.confirmed();
  }

  /** `Broker.change`. */
  change(changes: readonly Change[]): Promise<readonly number[]> {
    return this.pass(async () => {
      if (this.#home !== undefined) return this.#home.keeper.change(changes);
      const { home } = this.#mirror;
      if (home === undefined) throw new BrokerError('unavailable', NO_HOME);
      try {
        return jsonOf(await this.#p.links.call(home, CHANGE_SERVICE, encodeChanges(changes))) as number[];
      } catch (error) {
        throw fromAnotherNode(error);
      } finally {
        // Home does not wait for a mirror whose grant is over.
        await this.current();
      }
    });
  }

  /** This node owns home's partition from now on. */
  keep(broker: OpenBroker, claim: Claim): void {
    this.#mirror.stop();
    const keeper = new Keeper({ ...this.#p, broker, claim });
    const unserve = this.#p.links.serve(CHANGE_SERVICE, async (body) =>
      Buffer.from(JSON.stringify(await keeper.change(decodeChanges(body)))),
    );
    this.#home = { keeper, claim, unserve };
    this.#wasMissed = true;
    this.#look();
  }

  /** At home: when its partition is closed, and before its claim is given back. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#mirror.stop();
    this.#held.refuse(closed());
    this.#home?.unserve();
    await Promise.all([this.#home?.keeper.close(), this.#following]);
  }

  #isCurrent(): boolean {
    return !this.#isClosed && (this.#home === undefined ? this.#mirror.isCurrent : this.#home.claim.held);
  }

  #look(): void {
    if (!this.isCurrent) return;
    this.#held.release();
    if (!this.#wasMissed) return;
    this.#wasMissed = false;
    this.#p.becameCurrent();
  }
}

function closed(): BrokerError {
  return new BrokerError('draining', 'The broker is shutting down');
}

/** That another node shuts down is no reason for a client to leave this one. */
export function fromAnotherNode(error: unknown): unknown {
  const isLeaving = error instanceof BrokerError && error.kind === 'draining';
  return isLeaving
    ? new BrokerError('unavailable', 'Leadership is moving to another node. Try again', { cause: error })
    : error;
}
