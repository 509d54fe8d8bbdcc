/** What all shares together may use of one phase. */
const PHASE_MS = 15;
/** What one share may use of a phase while others wait, and while none does. */
const QUANTUM_MS = 2;
const UNCONTENDED_QUANTUM_MS = 5;
/** How far a tag may fall behind the virtual time. This credit puts a client that needs little ahead of busy and new ones. */
const CREDIT_MS_MAX = 10;
/** A longer step may have been a garbage collection or a stopped process, which its share did not cause. */
const CHARGE_MS_MAX = 30;

export interface EventLoop {
  /** Monotonic milliseconds. */
  now(): number;
  /** Calls back after the next poll for I/O. */
  afterPoll(callback: () => void): void;
  /** Calls back as soon as no promise callback is left. */
  afterPromises(callback: () => void): void;
}

/** The account of one connection or job. Only the scheduler changes it. */
export interface Share {
  /** The virtual time at which its next step starts. */
  tag: number;
  /** The latest phase in which it ran, and for how long. */
  phase: number;
  usedMs: number;
}

interface Waiter {
  readonly share: Share;
  /** The share's tag. Sorting then need not read the shares, which are spread over the heap. */
  readonly tag: number;
  readonly resume: () => void;
}

/**
 * Shares the event loop by start-time fair queuing (ADR-0065). A share's tag grows by the time that it uses, the waiter with the lowest
 * tag runs next, and the virtual time is the highest tag that has been resumed.
 *
 * A turn of the event loop has two phases. In the first, work runs as it arrives, unless `tryStep` refuses it. In the second, waiters are
 * resumed until one of them has used a whole quantum.
 */
export class FairScheduler {
  readonly #loop: EventLoop;
  readonly #waiters: Waiter[] = [];
  #virtualTime = 0;
  #highestTag = 0;
  #phase = 0;
  #phaseUsedMs = 0;
  #running: Share | undefined;
  #runningSince = 0;
  #isPollAwaited = false;
  #isStepEndAwaited = false;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  get waitingCount(): number {
    return this.#waiters.length;
  }

  /** A new share starts after the virtual time. Otherwise a stream of new ones would stop that time, and starve the others. */
  createShare(): Share {
    return { tag: this.#virtualTime + QUANTUM_MS / 2, phase: -1, usedMs: 0 };
  }

  /** Whether the share may run a step now. If so, it pays until the next call, or until the step's promise callbacks have run. */
  tryStep(share: Share): boolean {
    this.#chargeRunning();
    this.#awaitPoll();
    if (!this.#hasTime(share)) return false;
    this.#beginStep(share);
    if (!this.#isStepEndAwaited) {
      this.#isStepEndAwaited = true;
      this.#loop.afterPromises(this.#endStep);
    }
    return true;
  }

  /** Calls `resume`, which must not throw, when the share is next. The event loop polls for I/O before that. */
  wait(share: Share, resume: () => void): void {
    this.#limitCredit(share);
    this.#waiters.push({ share, tag: share.tag, resume });
    this.#awaitPoll();
  }

  #hasTime(share: Share): boolean {
    if (this.#phaseUsedMs >= PHASE_MS) return false;
    const isContended = this.#waiters.length > 0;
    if (share.phase === this.#phase)
      return share.usedMs < (isContended ? QUANTUM_MS : UNCONTENDED_QUANTUM_MS);
    return !isContended || share.tag < this.#virtualTime + QUANTUM_MS;
  }

  #limitCredit(share: Share): void {
    share.tag = Math.max(share.tag, this.#virtualTime - CREDIT_MS_MAX);
  }

  #beginStep(share: Share): void {
    this.#running = share;
    if (share.phase === this.#phase) return;
    share.phase = this.#phase;
    share.usedMs = 0;
    this.#limitCredit(share);
  }

  readonly #endStep = (): void => {
    this.#isStepEndAwaited = false;
    this.#chargeRunning();
  };

  #chargeRunning(): void {
    const now = this.#loop.now();
    const share = this.#running;
    if (share !== undefined) {
      const ms = Math.min(now - this.#runningSince, CHARGE_MS_MAX);
      share.tag += ms;
      share.usedMs += ms;
      this.#phaseUsedMs += ms;
      this.#highestTag = Math.max(this.#highestTag, share.tag);
    }
    this.#running = undefined;
    this.#runningSince = now;
  }

  #beginPhase(): void {
    this.#phase++;
    this.#phaseUsedMs = 0;
  }

  #awaitPoll(): void {
    if (this.#isPollAwaited) return;
    this.#isPollAwaited = true;
    this.#loop.afterPoll(this.#serveWaiters);
  }

  readonly #serveWaiters = (): void => {
    this.#isPollAwaited = false;
    this.#beginPhase();
    if (this.#waiters.length === 0) {
      // Time that nobody else wanted is not held against a share.
      this.#virtualTime = this.#highestTag;
      return;
    }
    this.#waiters.sort((a, b) => a.tag - b.tag);
    this.#awaitPoll();
    this.#chargeRunning();
    this.#resumeFirst(this.#waiters.length);
  };

  /** Resumes up to `count` waiters, one after another. Those behind them came after the sort, and wait for the next turn. */
  #resumeFirst(count: number): void {
    const { share, resume } = this.#waiters.shift() as Waiter;
    const usedBeforeMs = this.#phaseUsedMs;
    this.#virtualTime = Math.max(this.#virtualTime, share.tag);
    this.#beginStep(share);
    this.#isStepEndAwaited = true;
    resume();
    this.#loop.afterPromises(() => {
      this.#endStep();
      const hasTime = this.#phaseUsedMs < Math.min(usedBeforeMs + QUANTUM_MS, PHASE_MS);
      if (hasTime && count > 1) this.#resumeFirst(count - 1);
      else this.#beginPhase();
    });
  }
}
