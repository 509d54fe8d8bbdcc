import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { runInTurns } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { Bus, BusStream, Coordinator, Member } from '../contract.ts';
import { isUnsupported, upgradeAdvice } from '../features.ts';
import { leadershipNameOf } from '../partitions/leadership-name.ts';
import type { Catalog, Replacement } from './catalog.ts';
import { flatten } from './differences.ts';
import type { Fact } from './facts.ts';
import { Answer, CATALOG_SERVICE, Frame, frame, jsonOf } from './frames.ts';
import { TermScopedLease } from './term-scoped-lease.ts';

/** The pause between attempts to reach the catalog leader: at first, and after 20 attempts. */
const RETRY_MS = 25;
const RETRY_MS_MAX = 150;

export interface CatalogFollowerParts {
  readonly catalog: Catalog;
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  /** The interval at which a request to catch up, or for a lease, is repeated until the leader fulfils it. */
  readonly askMs: number;
  /** Called when a catalog lease is granted. */
  readonly granted: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

interface Connection {
  readonly controller: Member;
  readonly stream: BusStream;
  /** For each unanswered `ask`: the callers of `catchUp` that wait for it. */
  readonly asks: (() => void)[][];
  hasRequestedLease: boolean;
}

/**
 * The catalog follower. Its catalog is *current* while it holds a catalog lease, during which no leader confirms a change that this
 * follower has not applied.
 */
export class CatalogFollower {
  readonly termScoped: TermScopedLease;
  readonly #parts: CatalogFollowerParts;
  #connection: Connection | undefined;
  /** Callbacks that wait for the answer to an `ask` that has not been sent yet. */
  #unasked: (() => void)[] = [];
  #timer: Timer | undefined;
  #wake = (): void => undefined;
  #unwatch: readonly ((() => void) | undefined)[] = [];
  #isStopped = false;

  constructor(parts: CatalogFollowerParts) {
    this.#parts = parts;
    this.termScoped = new TermScopedLease(parts.coordinator);
  }

  get isCurrent(): boolean {
    return this.termScoped.holds;
  }

  /** The catalog leader that this node follows. */
  get controller(): Member | undefined {
    return this.#connection?.controller;
  }

  /** Calls `done` when the catalog has all that the leader has committed, confirmed or not, or on `stop`. */
  catchUp(done: () => void): void {
    this.#unasked.push(done);
    if (this.#unasked.length === 1) queueMicrotask(() => this.#ask());
  }

  /** Follows until `stop`. Never rejects. */
  async run(): Promise<void> {
    const { coordinator, clock, log } = this.#parts;
    this.#unwatch = [
      // Check the catalog lease again, because the node lease may have returned in a new term.
      coordinator.watchLeaderships(() => this.#askLater()),
      coordinator.watchReports?.((member) => this.#obeyRevocation(member)),
    ];
    for (let tries = 0; !this.#stopped(); tries++) {
      try {
        const controller = await coordinator.leaderOf(leadershipNameOf(CONTROLLER));
        if (
          controller !== undefined &&
          controller.id !== coordinator.self.id &&
          (await this.#follow(controller))
        )
          tries = 0;
      } catch (error) {
        log.debug('Failed to follow the catalog leader; retrying', { error: String(error) });
      }
      if (this.#stopped()) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        clock.after(tries < 20 ? RETRY_MS : RETRY_MS_MAX, resolve);
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const unwatch of this.#unwatch) unwatch?.();
    this.#timer?.cancel();
    this.termScoped.giveUp();
    this.#leave();
    this.#wake();
    for (const done of this.#unasked.splice(0)) done();
  }

  /** A method, so that TypeScript does not narrow the flag across an `await`. */
  #stopped(): boolean {
    return this.#isStopped;
  }

  /** Resolves when the stream ends, with true if it delivered a complete catalog. */
  async #follow(controller: Member): Promise<boolean> {
    const { bus, catalog, log } = this.#parts;
    const stream = await bus.open(controller, CATALOG_SERVICE);
    const connection: Connection = { controller, stream, asks: [], hasRequestedLease: false };
    this.#connection = connection;
    const parts: (readonly Fact[])[] = [];
    try {
      if (this.#stopped()) return false;
      this.#send(Frame.version, JSON.stringify(catalog.version.digests()));
      this.#ask();
      this.#askLater();
      const replace = await this.#readFirstBatch(stream);
      if (this.#connection !== connection || replace?.() !== true) return false;
      const unsupported = this.#unsupported(controller);
      if (unsupported !== undefined)
        log.error(
          `This node cannot serve under the controller's present leader. ${upgradeAdvice(unsupported)}`,
        );
      this.#applied(connection);
      for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read()) {
        if (this.#connection !== connection) break;
        if (chunk[0] === Frame.answer) this.#answered(connection, jsonOf(chunk, 1) as number);
        else if (chunk[0] === Frame.termScoped) this.#granted(jsonOf(chunk, 1) as number);
        else parts.push(jsonOf(chunk, 1) as Fact[]);
        if (chunk[0] !== Frame.lastFacts) continue;
        catalog.apply(parts.splice(0).flat());
        this.#applied(connection);
      }
      return true;
    } finally {
      this.#leave();
    }
  }

  /**
   * Reads the leader's first batch, and prepares to apply it. Returns undefined if the stream ends first, or if the catalog
   * no longer has the version that was sent to the leader.
   */
  async #readFirstBatch(stream: BusStream): Promise<Replacement | undefined> {
    const { catalog } = this.#parts;
    const { writes } = catalog;
    const parts: (readonly Fact[])[] = [];
    let buckets: ReadonlySet<number> | undefined;
    for (;;) {
      const chunk = await stream.read();
      if (chunk === undefined || this.#stopped() || catalog.writes !== writes) return undefined;
      if (chunk[0] === Frame.buckets) buckets = new Set(jsonOf(chunk, 1) as number[]);
      else parts.push(jsonOf(chunk, 1) as Fact[]);
      if (chunk[0] === Frame.lastFacts) return runInTurns(catalog.prepare(flatten(parts), buckets));
      if (chunk[0] === Frame.facts) await nextTurn();
    }
  }

  #leave(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    if (connection === undefined) return;
    this.#unasked = [...connection.asks.flat(), ...this.#unasked];
    connection.stream.end();
  }

  #applied(connection: Connection): void {
    this.#send(Frame.applied);
    if (!connection.hasRequestedLease) this.#requestLease(connection);
  }

  #obeyRevocation(member: Member): void {
    if (!this.termScoped.obeyRevocation(member)) return;
    this.#parts.log.warn(
      "This node has missed a change of definitions, and serves again when it reaches the controller's leader",
    );
    // Reconnect at once. The stream may have broken at the leader's end, and an idle stream is probed only every few
    // seconds.
    if (this.#connection?.hasRequestedLease === true) this.#connection.stream.abort();
    this.#askLater();
  }

  /** Repeats the requests to the leader on a timer, until the node has a term-scoped lease and no caller waits to catch up. */
  #askLater(): void {
    this.#timer ??= this.#parts.clock.after(this.#parts.askMs, () => {
      this.#timer = undefined;
      const connection = this.#connection;
      if (connection === undefined || (this.termScoped.isGranted && this.#unasked.length === 0)) return;
      this.#askLater();
      // An unanswered request is not repeated: the stream either delivers the answer or breaks.
      if (connection.asks.length > 0) return;
      this.#ask();
      if (!this.termScoped.isGranted) this.#requestLease(connection);
    });
  }

  /** The leader's heartbeat, if it is older than the previous release. Such a node can start after this one, and win an election. */
  #unsupported({ id }: Member): Member | undefined {
    return this.#parts.coordinator.members().find((one) => one.id === id && isUnsupported(one));
  }

  #requestLease(connection: Connection): void {
    if (this.#unsupported(connection.controller) !== undefined) return;
    const lease = this.termScoped.request();
    if (lease === undefined) return;
    connection.hasRequestedLease = true;
    this.#send(Frame.leaseRequest, JSON.stringify(lease));
  }

  #granted(serial: number): void {
    this.termScoped.granted(serial);
    this.#parts.granted();
  }

  #ask(): void {
    if (this.#connection === undefined) return;
    this.#connection.asks.push(this.#unasked.splice(0));
    this.#send(Frame.ask);
  }

  #answered({ asks }: Connection, answer: number): void {
    const waiting = asks.shift() ?? [];
    if (answer !== Answer.unsure) {
      for (const done of waiting) done();
      return;
    }
    // The leader is unsure of its own node lease, so its catalog may be incomplete.
    this.#unasked = [...waiting, ...this.#unasked];
    this.#askLater();
  }

  /** Write errors are ignored, because a broken stream also fails its reader. */
  #send(kind: (typeof Frame)['ask' | 'applied' | 'version' | 'leaseRequest'], json?: string): void {
    this.#connection?.stream.write(frame(kind, json)).catch(() => undefined);
  }
}
