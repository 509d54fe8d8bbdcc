import type { Direction, QuotaSubject, RateEntry } from '../../connectors/kit/quotas/quota.ts';
import { QUOTA_KIND } from '../../core/access/resource.ts';
import type { Broker } from '../../core/broker-api.ts';
import { BrokerError } from '../../core/errors.ts';
import { retryOnConflict } from '../../core/registry/conflicts.ts';
import type { QuotasConfig } from '../config/quotas.ts';
import { StoredChanges } from './stored-changes.ts';
import { OwnedRegistry } from '../../core/registry/owned-registry.ts';

const STORED_QUOTAS_MAX = 10_000;

export interface ByteLimit {
  readonly bytesPerSecond: number;
  /** The clients with the same account share the limit. */
  readonly account: string;
}

/** The limits on bytes, from the configuration and the registry. A stored one can only narrow a configured one. */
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

  stored(subject: RateEntry['subject']): RateEntry['rates'] {
    return this.#stored.get(keyOf(subject))?.rates ?? {};
  }

  list(): readonly RateEntry[] {
    return [...new Map([...this.#configured, ...this.#stored])].flatMap(([key, { subject }]) => {
      const rates = { send: this.#rate(key, 'send') || undefined, receive: this.#rate(key, 'receive') };
      return (rates.send ?? rates.receive) === undefined ? [] : { subject, rates };
    });
  }

  /**
   * The limits that all apply to a client: its user's configured one, and the most specific stored one. Each has its own account, because
   * a stored rate that is counted for each application would otherwise multiply the configured one.
   */
  limitsOf(direction: Direction, user: string, application: string | undefined): readonly ByteLimit[] {
    const declared = { bytesPerSecond: this.#configuredRate(direction, user), account: `configured ${user}` };
    const stored = this.#storedLimit(direction, user, application);
    return [declared, stored ?? []].flat().filter(({ bytesPerSecond }) => bytesPerSecond < Infinity);
  }

  /** Infinity without a limit. A user's own entry replaces the default, even with 0. */
  #configuredRate(direction: Direction, user: string | null): number {
    const entry = this.#configured.get(keyOf({ user })) ?? this.#configured.get(keyOf({ user: null }));
    const rate = entry?.rates[direction] ?? 0;
    return rate === 0 ? Infinity : rate;
  }

  /** A name comes before the default, and the user before the application. A configured rate hides those that are not more specific. */
  #storedLimit(direction: Direction, user: string, application: string | undefined): ByteLimit | undefined {
    for (const byUser of [user, null, undefined])
      for (const byApplication of application === undefined ? [undefined] : [application, null, undefined]) {
        const key = keyOf({ user: byUser, application: byApplication });
        if (this.#configured.get(key)?.rates[direction] !== undefined) return undefined;
        const bytesPerSecond = this.#stored.get(key)?.rates[direction];
        if (bytesPerSecond === undefined) continue;
        const sharers = {
          user: byUser === null ? user : byUser,
          application: byApplication === null ? application : byApplication,
        };
        return { bytesPerSecond, account: direction + keyOf(sharers) };
      }
    return undefined;
  }

  async change({ subject, rates: changed }: RateEntry, validateOnly: boolean): Promise<void> {
    const key = keyOf(subject);
    if ('send' in changed && this.#configured.has(key))
      throw new BrokerError(
        'precondition',
        'This rate is set in the configuration (QUOTAS_BYTES_PER_SECOND or QUOTAS_USERS). Change it there.',
      );
    const rateMax = subject.user === undefined ? Infinity : this.#configuredRate('send', subject.user);
    if ((changed.send ?? 0) > rateMax)
      throw new BrokerError(
        'precondition',
        `The configuration limits this user to ${rateMax} bytes a second (QUOTAS_BYTES_PER_SECOND or QUOTAS_USERS). Raise it there.`,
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
