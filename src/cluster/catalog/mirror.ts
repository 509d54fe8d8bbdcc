import type { Clock, Timer } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { HOME } from '../../core/ports/neighbours.js';
import type { Bus, BusStream, Coordinator, Member } from '../contract.js';
import { claimOf } from '../partitions/claims.js';
import type { Catalog, Fact } from './catalog.js';
import { CATALOG_SERVICE, Frame, frame, jsonOf } from './frames.js';

/** Part of a grant that is not used: no two clocks run at quite the same speed. */
const SAFETY_SHARE = 0.1;
/** A wall clock that falls behind the other by more was set back. */
const JUMP_MS = 50;
/** Pause between two tries to find home: at first, and after many. */
const RETRY_MS = 25;
const RETRY_MS_MAX = 150;

export interface MirrorParts {
  readonly catalog: Catalog;
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  /** Time between two asks for a grant. */
  readonly askMs: number;
  /** A grant came. */
  readonly granted: () => void;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  readonly log: Log;
}

interface Ask {
  readonly monotonicMs: number;
  wallMs: number;
  readonly answered: (() => void) | undefined;
}

/**
 * Keeps a node's catalog like home's. It is *current* while a grant lasts: home confirms no change meanwhile that this mirror has not
 * applied, and no grant outlasts home's own claim. As with a claim, the time counts from before the asking, by this node's clocks alone.
 */
export class Mirror {
  readonly #p: MirrorParts;
  #line: { readonly home: Member; readonly stream: BusStream; readonly asks: Ask[] } | undefined;
  #until = { monotonicMs: -Infinity, wallMs: -Infinity };
  /** Wall clock ahead of the monotonic one, when last looked at. */
  #offsetMs = -Infinity;
  /** Who waits for a grant to an ask that is not made yet. */
  #unasked: (() => void)[] = [];
  #timer: Timer | undefined;
  #wake = (): void => undefined;
  #isStopped = false;

  constructor(parts: MirrorParts) {
    this.#p = parts;
  }

  get isCurrent(): boolean {
    const [monotonicMs, wallMs] = [this.#p.monotonicMs(), this.#p.clock.now()];
    const wasMs = this.#offsetMs;
    this.#offsetMs = wallMs - monotonicMs;
    // Set back, the wall clock would not tell of a sleep: only what is asked for from now on counts.
    if (this.#offsetMs < wasMs - JUMP_MS)
      for (const moment of [this.#until, ...(this.#line?.asks ?? [])]) moment.wallMs = -Infinity;
    return monotonicMs < this.#until.monotonicMs && wallMs < this.#until.wallMs;
  }

  /** Whom it follows. */
  get home(): Member | undefined {
    return this.#line?.home;
  }

  /** Calls back when the catalog has all that home has committed by now, confirmed or not; or when this mirror stops. */
  catchUp(done: () => void): void {
    this.#unasked.push(done);
    if (this.#unasked.length === 1) queueMicrotask(() => this.#ask());
  }

  /** Follows until `stop`. Never rejects. */
  async run(): Promise<void> {
    const { coordinator, clock, log } = this.#p;
    for (let tries = 0; !this.#stopped(); tries++) {
      try {
        const home = await coordinator.owner(claimOf(HOME));
        if (home !== undefined && home.id !== coordinator.self.id && (await this.#follow(home))) tries = 0;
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
    this.#leave();
    this.#wake();
    for (const done of this.#unasked.splice(0)) done();
  }

  /** Asked anew after every wait. */
  #stopped(): boolean {
    return this.#isStopped;
  }

  /** Resolves when the stream has ended; true when it had brought a catalog. */
  async #follow(home: Member): Promise<boolean> {
    const stream = await this.#p.bus.open(home, CATALOG_SERVICE);
    const line = { home, stream, asks: [] };
    this.#line = line;
    let parts: (readonly Fact[])[] = [];
    let isWhole = false;
    try {
      if (this.#stopped()) return false;
      this.#askAgainAndAgain();
      for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read()) {
        if (this.#line !== line) break;
        if (chunk[0] === Frame.grant) this.#granted(line.asks, jsonOf(chunk, 1) as number);
        else parts.push(jsonOf(chunk, 1) as Fact[]);
        if (chunk[0] !== Frame.lastFacts) continue;
        if (isWhole) this.#p.catalog.apply(parts.flat());
        else this.#p.catalog.replace(parts.flat());
        [parts, isWhole] = [[], true];
        this.#say(Frame.applied);
      }
      return isWhole;
    } finally {
      this.#leave();
    }
  }

  /** The end of the stream tells home that it need not wait for this mirror any more: so the grant is given up first. */
  #leave(): void {
    this.#until = { monotonicMs: -Infinity, wallMs: -Infinity };
    this.#timer?.cancel();
    const line = this.#line;
    this.#line = undefined;
    if (line === undefined) return;
    for (const { answered } of line.asks) if (answered !== undefined) this.#unasked.push(answered);
    line.stream.end();
  }

  #askAgainAndAgain(): void {
    // One that is not answered is not asked again: the stream brings the answer, or breaks.
    if (this.#line?.asks.length === 0) this.#ask();
    this.#timer = this.#p.clock.after(this.#p.askMs, () => this.#askAgainAndAgain());
  }

  #ask(): void {
    if (this.#line === undefined) return;
    const waiting = this.#unasked.splice(0);
    const answered = (): void => {
      for (const done of waiting) done();
    };
    this.#line.asks.push({
      monotonicMs: this.#p.monotonicMs(),
      wallMs: this.#p.clock.now(),
      answered: waiting.length === 0 ? undefined : answered,
    });
    this.#say(Frame.ask);
  }

  #granted(asks: Ask[], ms: number): void {
    const ask = asks.shift();
    if (ask === undefined) return;
    // Home is in doubt of its claim: what it has may not be all there is.
    if (ms === 0) {
      if (ask.answered !== undefined) this.#unasked.push(ask.answered);
      return;
    }
    const usedMs = ms * (1 - SAFETY_SHARE);
    this.#until = { monotonicMs: ask.monotonicMs + usedMs, wallMs: ask.wallMs + usedMs };
    ask.answered?.();
    this.#p.granted();
  }

  /** A stream that broke tells its reader. */
  #say(kind: typeof Frame.ask | typeof Frame.applied): void {
    this.#line?.stream.write(frame(kind)).catch(() => undefined);
  }
}
