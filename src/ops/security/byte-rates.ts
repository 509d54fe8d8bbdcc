import type { Direction, QuotaSubject, RateEntry } from '../../connectors/kit/quotas/quota.js';
import { QUOTA_KIND } from '../../core/access/resource.js';
import type { Broker } from '../../core/broker-api.js';
import { BrokerError } from '../../core/errors.js';
import { retryOnConflict } from '../../core/registry/conflicts.js';
import type { QuotasConfig } from '../config/quotas.js';
import { StoredChanges } from './stored-changes.js';
import { OwnedRegistry } from '../../core/registry/owned-registry.js';

const STORED_QUOTAS_MAX = 10_000;

export interface ByteLimit {
  /** Infinity without a limit. */
  readonly bytesPerSecond: number;
  /** The clients with the same account share the limit. */
  readonly account: string;
}

/** The limits on bytes, from the configuration and the registry. A configured one hides a stored one for the same subject. */
export class ByteRateTable {
  readonly #configured = new Map<string, RateEntry>();
  #store: { readonly broker: Broker; readonly changes: StoredChanges } | undefined;
  /** A copy, because a send must be counted while the registry cannot be read. */
  readonly #stored = new Map<string, RateEntry>();

  constructor({ bytesPerSecond, users }: QuotasConfig) {
    const all = [{ name: null, bytesPerSecond: bytesPerSecond || undefined }, ...users];
    for (const { name: user, bytesPerSecond: send } of all)
      if (send !== undefined) this.#configured.set(keyOf({ user }), { subject: { user }, rates: { send } });
  }

  get isEmpty(): boolean {
    return this.#configured.size + this.#stored.size === 0;
  }

  follow(broker: Broker, onChange: () => void): void {
    this.#store = { broker, changes: new StoredChanges(broker, 'stored quotas', STORED_QUOTAS_MAX) };
    for (const { key, value } of OwnedRegistry.unchecked(broker.registry).list<RateEntry>(QUOTA_KIND))
      this.#stored.set(key, value);
    onChange();
    broker.registry.watch(QUOTA_KIND, (key, entry) => {
      if (entry === undefined) this.#stored.delete(key);
      else this.#stored.set(key, entry.value as RateEntry);
      onChange();
    });
  }

  list(): readonly RateEntry[] {
    return [...new Map([...this.#configured, ...this.#stored])].flatMap(([key, { subject }]) => {
      const rates = { send: this.#rate(key, 'send') || undefined, receive: this.#rate(key, 'receive') };
      return (rates.send ?? rates.receive) === undefined ? [] : { subject, rates };
    });
  }

  /** The most specific rate applies: a name comes before the default, and the user before the application. */
  limitOf(direction: Direction, user: string, application: string | undefined): ByteLimit {
    for (const byUser of [user, null, undefined])
      for (const byApplication of application === undefined ? [undefined] : [application, null, undefined]) {
        const rate = this.#rate(keyOf({ user: byUser, application: byApplication }), direction);
        if (rate === undefined) continue;
        const sharers = {
          user: byUser === null ? user : byUser,
          application: byApplication === null ? application : byApplication,
        };
        return { bytesPerSecond: rate || Infinity, account: direction + keyOf(sharers) };
      }
    return { bytesPerSecond: Infinity, account: '' };
  }

  async change({ subject, rates: changed }: RateEntry, validateOnly: boolean): Promise<void> {
    const key = keyOf(subject);
    if ('send' in changed && this.#configured.has(key))
      throw new BrokerError(
        'precondition',
        'This rate is set in the configuration (QUOTAS_BYTES_PER_SECOND or QUOTAS_USERS). Change it there.',
      );
    if (this.#store === undefined) throw new BrokerError('unavailable', 'The store is not open yet');
    if (validateOnly) return;
    const { broker, changes } = this.#store;
    await retryOnConflict(broker, async () => {
      const { value, version: expected = 0 } = broker.registry.get<RateEntry>(QUOTA_KIND, key) ?? {};
      const rates = { ...value?.rates, ...changed };
      if ((rates.send ?? rates.receive) !== undefined)
        await changes.apply({ do: 'put', kind: QUOTA_KIND, key, value: { subject, rates }, expected });
      else if (value !== undefined) await changes.apply({ do: 'remove', kind: QUOTA_KIND, key, expected });
    });
  }

  #rate(key: string, direction: Direction): number | undefined {
    return this.#configured.get(key)?.rates[direction] ?? this.#stored.get(key)?.rates[direction];
  }
}

function keyOf({ user, application }: QuotaSubject): string {
  return JSON.stringify({ user, application });
}
