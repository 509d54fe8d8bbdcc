import type { Http2Limits } from './limits.ts';

/** Ticks come about once a second, so a gap this long means that the process was stalled. */
const STALL_MS = 5_000;

/** Detects dead peers. Any input counts as a sign of life, which costs one assignment per read. */
export class KeepAlive {
  readonly #limits: Http2Limits;
  #activeAt: number;
  #pingedAt: number | undefined;
  #wasActive = false;
  #tickedAt: number;

  constructor(limits: Http2Limits, now: number) {
    this.#limits = limits;
    this.#activeAt = now;
    this.#tickedAt = now;
  }

  onActivity(): void {
    this.#wasActive = true;
  }

  /** Decides what the connection does next. The handshake timeout applies even while the peer sends bytes. */
  tick(now: number, hasSettings: boolean): 'nothing' | 'ping' | 'dead' | 'handshake-timeout' {
    const wasStalled = now - this.#tickedAt >= STALL_MS;
    this.#tickedAt = now;
    // Input that arrived during the stall has not been read yet.
    if (wasStalled) return 'nothing';
    if (!hasSettings)
      return now - this.#activeAt > this.#limits.handshakeMs ? 'handshake-timeout' : 'nothing';
    if (this.#wasActive) {
      this.#wasActive = false;
      this.#activeAt = now;
      this.#pingedAt = undefined;
    }
    if (this.#pingedAt !== undefined) {
      return now - this.#pingedAt > this.#limits.keepaliveTimeoutMs ? 'dead' : 'nothing';
    }
    if (now - this.#activeAt < this.#limits.keepaliveMs) return 'nothing';
    this.#pingedAt = now;
    return 'ping';
  }
}
