import type { Clock, Timer } from './clock.ts';

export const BUDGET_LIMITS = {
  /** Bodies up to this size are small. A part of the budget is kept for them, so that large ones cannot starve them. */
  smallBodyBytes: 1024 * 1024,
  smallPart: 1 / 8,
  /** What a partly received body counts for besides its bytes, so that very many tiny ones fill the budget too. */
  overheadBytes: 4096,
  /** A body makes progress when it grows by this many bytes, or by this part of its size if that is more. */
  progressBytes: 16 * 1024,
  progressPart: 1 / 64,
  /** Without progress for this long, a body is dropped when another one needs its room. */
  slowMs: 10_000,
  /** The same for a small body when small ones have filled the budget, which only a flood of half-sent requests does. */
  floodSlowMs: 1_000,
  /** Without progress for this long, it is dropped in any case. HTTP/1.1's own timeout comes just before. */
  stalledMs: 65_000,
  sweepMs: 1_000,
} as const;

/** What a client is told when its request is refused or dropped for the sake of the budget. */
export const OVER_BUDGET_TEXT =
  'The request was not received: the memory for incoming requests is full (REQUESTS_MEMORY_MAX_BYTES), or the request arrived too slowly. Try again';

/** The connection or stream that a body arrives on. */
export interface BodySender {
  /** The broker itself has stopped reading, so the client is not to blame for the lack of progress. */
  readonly isPaused: boolean;
  /** The body was too slow and has lost its claim. The sender must free its bytes and tell the client. */
  evict(): void;
  /** Only for senders that wait for room instead of being refused: there is room again. */
  resume?(): void;
}

/** The share of the budget that one body holds. */
export class BodyClaim {
  readonly sender: BodySender;
  readonly #budget: BodyBudget;
  /** Including the overhead; 0 when nothing is held. */
  bytes = 0;
  /** When the body last made progress (Unix ms), and the size at which it next does. */
  progressAt = 0;
  progressBytes = 0;

  constructor(budget: BodyBudget, sender: BodySender) {
    this.#budget = budget;
    this.sender = sender;
  }

  /** Says that the body now takes `bytes`. False when there is no room: the claim is released, and the request must be refused. */
  hold(bytes: number): boolean {
    if (this.#budget.resize(this, bytes + BUDGET_LIMITS.overheadBytes)) return true;
    this.release();
    return false;
  }

  /** Like `hold`, but keeps the bytes. After false, the sender must stop reading until its `resume` is called. */
  holdOrWait(bytes: number): boolean {
    if (this.#budget.resize(this, bytes + BUDGET_LIMITS.overheadBytes)) return true;
    this.#budget.wait(this);
    return false;
  }

  /** Idempotent. The claim may be used again for another body. */
  release(): void {
    if (this.bytes > 0) this.#budget.remove(this);
  }
}

/**
 * The memory of all request bodies that a broker has partly received or is inflating. A request that arrives in one piece never
 * comes here. One large body may exceed the limit while no other large one is being read, so the largest legal request always
 * fits and waiting senders cannot block each other.
 */
export class BodyBudget {
  readonly limitBytes: number;
  readonly #clock: Clock;
  readonly #claims = new Set<BodyClaim>();
  readonly #large = new Set<BodyClaim>();
  /** Senders that wait for room, oldest first, each with the claim that did not fit. */
  readonly #waiting = new Map<BodySender, BodyClaim>();
  #heldBytes = 0;
  #smallBytes = 0;
  #sweep: Timer | undefined;
  /** Slow bodies are searched for at most once between two sweeps, because the search visits every claim. */
  #hasSearched = false;

  constructor(limitBytes: number, clock: Clock) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** A claim that holds nothing yet. */
  claim(sender: BodySender): BodyClaim {
    return new BodyClaim(this, sender);
  }

  /** Counts memory that the broker's own work takes, or returns if negative. It is no claim, so the largest legal request still fits. */
  charge(bytes: number): void {
    this.#heldBytes += bytes;
    if (bytes < 0) this.#wake();
  }

  stop(): void {
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  /** For `BodyClaim`: records the new size, and says whether it fits. */
  resize(claim: BodyClaim, bytes: number): boolean {
    const hasGrown = bytes > claim.bytes;
    if (claim.bytes === 0) {
      this.#claims.add(claim);
      this.#sweep ??= this.#clock.after(BUDGET_LIMITS.sweepMs, () => this.#onSweep());
    }
    this.#count(claim, bytes);
    if (bytes >= claim.progressBytes) {
      claim.progressAt = this.#clock.now();
      claim.progressBytes = bytes + Math.max(BUDGET_LIMITS.progressBytes, bytes * BUDGET_LIMITS.progressPart);
    }
    return !hasGrown || this.#fits(claim) || this.#makeRoom(claim);
  }

  /** For `BodyClaim`. */
  wait(claim: BodyClaim): void {
    this.#waiting.set(claim.sender, claim);
    // If all the other senders are waiting too, the oldest one is resumed.
    queueMicrotask(() => this.#wake());
  }

  /** For `BodyClaim`. */
  remove(claim: BodyClaim): void {
    this.#count(claim, 0);
    claim.progressBytes = 0;
    this.#claims.delete(claim);
    if (this.#waiting.size === 0) return;
    if (this.#waiting.get(claim.sender) === claim) this.#resume(claim.sender);
    this.#wake();
  }

  #count(claim: BodyClaim, bytes: number): void {
    this.#heldBytes += bytes - claim.bytes;
    if (isSmall(claim.bytes)) this.#smallBytes -= claim.bytes;
    else if (isSmall(bytes)) this.#large.delete(claim);
    if (isSmall(bytes)) this.#smallBytes += bytes;
    else this.#large.add(claim);
    claim.bytes = bytes;
  }

  #fits(claim: BodyClaim): boolean {
    const { smallPart } = BUDGET_LIMITS;
    if (isSmall(claim.bytes)) {
      if (this.#heldBytes <= this.limitBytes || this.#smallBytes <= this.limitBytes * smallPart) return true;
      return (
        this.#smallBytes === claim.bytes || (this.#waiting.size > 0 && this.#isAlone(claim, this.#claims))
      );
    }
    return this.#heldBytes <= this.limitBytes * (1 - smallPart) || this.#isAlone(claim, this.#large);
  }

  /** Whether all the other senders among `claims` wait for room. */
  #isAlone({ sender }: BodyClaim, claims: ReadonlySet<BodyClaim>): boolean {
    for (const other of claims) if (other.sender !== sender && !this.#waiting.has(other.sender)) return false;
    return true;
  }

  /** Drops the slow bodies. True when `claim` fits then. */
  #makeRoom(claim: BodyClaim): boolean {
    if (this.#hasSearched) return false;
    this.#hasSearched = true;
    const { slowMs, floodSlowMs } = BUDGET_LIMITS;
    this.#evictIdle(slowMs, isSmall(claim.bytes) ? floodSlowMs : slowMs, claim.sender);
    return this.#fits(claim);
  }

  #evictIdle(largeIdleMs: number, smallIdleMs: number, spared?: BodySender): void {
    const now = this.#clock.now();
    for (const claim of this.#claims) {
      const { sender } = claim;
      if (sender.isPaused) {
        // A paused sender never times out. One whose client can simply retry still gives way to others.
        const excusedAt = sender.resume === undefined ? now - BUDGET_LIMITS.slowMs : now;
        claim.progressAt = Math.max(claim.progressAt, excusedAt);
      }
      const idleMs = isSmall(claim.bytes) ? smallIdleMs : largeIdleMs;
      if (now - claim.progressAt < idleMs || sender === spared) continue;
      this.remove(claim);
      sender.evict();
    }
  }

  #wake(): void {
    for (const [sender, claim] of this.#waiting) if (this.#fits(claim)) this.#resume(sender);
  }

  #resume(sender: BodySender): void {
    this.#waiting.delete(sender);
    sender.resume?.();
  }

  #onSweep(): void {
    this.#sweep = undefined;
    this.#hasSearched = false;
    const idleMs = this.#waiting.size > 0 ? BUDGET_LIMITS.slowMs : BUDGET_LIMITS.stalledMs;
    this.#evictIdle(idleMs, idleMs);
    this.#wake();
    if (this.#claims.size > 0)
      this.#sweep ??= this.#clock.after(BUDGET_LIMITS.sweepMs, () => this.#onSweep());
  }
}

function isSmall(claimBytes: number): boolean {
  return claimBytes <= BUDGET_LIMITS.smallBodyBytes + BUDGET_LIMITS.overheadBytes;
}
