import type { Clock } from '../../base/clock.ts';
import type { LoginAttempts } from '../../connectors/kit/access/identity.ts';
import type { Origin } from '../../core/access/resource.ts';
import type { AuditLog } from './audit.ts';

const SLOWING = {
  freeFailures: 10,
  firstDelayMs: 100,
  delayMsMax: 2_000,
  forgetMs: 60_000,
  addressesMax: 10_000,
} as const;

/** Only refusals are delayed, and nothing is locked, so nobody can keep a user out, not even from the same address. */
export class Attempts implements LoginAttempts {
  /** Hears of each wrong password, signature or token. `name` is empty unless it is a user's. */
  onFailed: ((name: string, origin: Origin) => void) | undefined;
  readonly #audit: AuditLog;
  readonly #clock: Clock;
  readonly #isKnown: (name: string) => boolean;
  /** By listener and address, with the oldest failure first. */
  readonly #failures = new Map<string, { readonly count: number; readonly at: number }>();

  constructor(audit: AuditLog, clock: Clock, isKnown: (name: string) => boolean) {
    this.#audit = audit;
    this.#clock = clock;
    this.#isKnown = isKnown;
  }

  succeeded(name: string, origin: Origin | undefined): void {
    if (origin !== undefined) this.#audit.record('login', name, origin);
  }

  missing(origin: Origin | undefined): void {
    if (origin !== undefined) this.#audit.record('login-failed', '', origin, 'no credentials');
  }

  async failed(name: string, origin: Origin | undefined): Promise<void> {
    if (origin === undefined) return;
    // An unknown name may be a password in the wrong field.
    const shown = this.#isKnown(name) ? name : '';
    this.#audit.record('login-failed', shown, origin, 'invalid credentials');
    this.onFailed?.(shown, origin);
    const excess = this.#count(`${origin.protocol} ${origin.address}`) - SLOWING.freeFailures;
    if (excess <= 0) return;
    const delayMs = Math.min(SLOWING.firstDelayMs * excess, SLOWING.delayMsMax);
    await new Promise<void>((resolve) => this.#clock.after(delayMs, resolve));
  }

  #count(key: string): number {
    const at = this.#clock.now();
    const last = this.#failures.get(key);
    const count = last !== undefined && at - last.at < SLOWING.forgetMs ? last.count + 1 : 1;
    this.#failures.delete(key);
    this.#failures.set(key, { count, at });
    if (this.#failures.size > SLOWING.addressesMax)
      this.#failures.delete(this.#failures.keys().next().value ?? '');
    return count;
  }
}
