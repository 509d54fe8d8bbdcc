import { expiryTime } from '../../../../base/expiry.ts';
import type { Broker } from '../../../../core/broker-api.ts';
import type { Change } from '../../../../core/registry/types.ts';
import type { IdSource } from '../../../../base/ids.ts';
import { periodOf, type Clock, type Timer } from '../../../../base/clock.ts';
import type { Log } from '../../../../base/log.ts';
import { deliveryChannel } from '../../shared/names.ts';
import type { SubscriptionRecord } from './subscription.ts';
import { SUBSCRIPTION_KIND } from '../topics/topic-registry.ts';

export const TOKEN_KIND = 'aws.subscription-token';
const TOKEN_BYTES = 144;
/** How long a confirmation token is valid. A subscription that is still pending then is removed. */
export const TOKEN_LIFE_MS = 2 * 24 * 60 * 60 * 1000;
const SWEEP_MS = 10 * 60 * 1000;

/** A token's registry entry. */
export interface TokenRecord {
  /** Key of the subscription it confirms. */
  readonly subscription: string;
  /** Unix ms. */
  readonly createdAt: number;
  /** The record of a deleted subscription, so that confirming can restore it. */
  readonly ended?: SubscriptionRecord | undefined;
}

/** 288 hexadecimal digits, as AWS's are. */
export function newToken(ids: IdSource): string {
  return Buffer.from(ids.bytes(TOKEN_BYTES)).toString('hex');
}

/** Distinguishes a malformed token from an unknown one, which gets a different error. */
export function isTokenForm(token: string): boolean {
  return /^[0-9a-f]+$/.test(token);
}

export function tokenChange(token: string, value: TokenRecord): Change {
  return { do: 'put', kind: TOKEN_KIND, key: token, value };
}

/** The token's record, or undefined if it is unknown or expired. */
export function findToken(broker: Broker, token: string, now: number): TokenRecord | undefined {
  const record = broker.registry.get<TokenRecord>(TOKEN_KIND, token)?.value;
  return record === undefined || record.createdAt + TOKEN_LIFE_MS <= now ? undefined : record;
}

/** A valid token of the subscription. It visits all tokens. */
export function tokenOfSubscription(broker: Broker, subscription: string, now: number): string | undefined {
  return broker.registry
    .list<TokenRecord>(TOKEN_KIND)
    .find(({ key }) => findToken(broker, key, now)?.subscription === subscription)?.key;
}

/** Removes expired tokens and the subscriptions that were never confirmed with them. */
export class TokenSweeper {
  readonly #broker: Broker;
  readonly #clock: Clock;
  readonly #log: Log;
  #timer: Timer | undefined;
  #sweeping: Promise<void> = Promise.resolve();
  #stopped = true;

  constructor(broker: Broker, clock: Clock, log: Log) {
    this.#broker = broker;
    this.#clock = clock;
    this.#log = log;
  }

  /** Sweeps now and from time to time. */
  start(): void {
    if (!this.#stopped) return;
    this.#stopped = false;
    this.#sweep();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    await this.#sweeping;
  }

  #sweep(): void {
    this.#sweeping = this.#removeOld()
      .catch((error: unknown) => {
        this.#log.warn('Failed to remove expired SNS confirmation tokens', { error });
      })
      .then(() => {
        if (!this.#stopped)
          this.#timer = this.#clock.after(periodOf(this.#clock, SWEEP_MS), () => this.#sweep());
      });
    this.#clock.track?.(this.#sweeping);
  }

  async #removeOld(): Promise<void> {
    const now = expiryTime(this.#clock);
    for (const { key, value } of this.#broker.registry.list<TokenRecord>(TOKEN_KIND)) {
      if (value.createdAt + TOKEN_LIFE_MS > now) continue;
      const changes: Change[] = [{ do: 'remove', kind: TOKEN_KIND, key }];
      const name = value.subscription;
      const pending = this.#broker.registry.get<SubscriptionRecord>(SUBSCRIPTION_KIND, name);
      if (pending?.value.pendingToken === key) {
        changes.push(
          { do: 'remove', kind: SUBSCRIPTION_KIND, key: name, expected: pending.version },
          { do: 'delete-queue', channel: deliveryChannel(name) },
        );
      }
      await this.#broker.change(changes);
    }
  }
}
