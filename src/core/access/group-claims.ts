/**
 * Keeps users' groups apart in a store that clients have used without isolation. Such a store does not say who has shared a group, and
 * giving each user a group of its own would deliver every message to each of them. So a group keeps its name there, and belongs to the
 * first user who joins it. See ADR-0110.
 */
import { createHash } from 'node:crypto';
import type { Broker } from '../broker-api.ts';
import { OwnedRegistry } from '../registry/owned-registry.ts';
import type { Change, RegistryEntry, RegistryView } from '../registry/types.ts';
import type { GroupRequest } from './groups.ts';
import { nameOf } from './principal.ts';
import { ISOLATION_KIND } from './resource.ts';

export const CLAIM_KIND = 'polymq.group-claim';
const OWN_GROUPS_KEY = 'own-groups';

/** A further claim replaces the oldest claim of the user who has the most, so that nobody can push out those of the others. */
export const GROUP_CLAIMS_MAX = 10_000;

interface Claim {
  readonly principal: string;
  /** One more than that of the newest claim before it. */
  readonly number: number;
}

/** Records that each user has its own groups in this store. Earlier releases ignore the entry. */
export const RECORD_OWN_GROUPS: Change = {
  do: 'put',
  kind: ISOLATION_KIND,
  key: OWN_GROUPS_KEY,
  value: true,
  passesAlarm: true,
};

export function recordsOwnGroups(registry: RegistryView): boolean {
  return OwnedRegistry.unchecked(registry).get(ISOLATION_KIND, OWN_GROUPS_KEY) !== undefined;
}

/** The first user of each group, by the group's kind, channel and name. */
export class GroupClaims {
  readonly #broker: Broker;
  /** The claims that are being stored. */
  readonly #pending = new Map<string, Claim>();

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /** The principal who has claimed the group. */
  holderOf(request: GroupRequest): string | undefined {
    const key = this.#keyOf(request);
    return (this.#pending.get(key) ?? this.#registry.get<Claim>(CLAIM_KIND, key)?.value)?.principal;
  }

  /** The claim applies on this node at once, and on the others when it is stored. */
  claim(request: GroupRequest, principal: string): void {
    const key = this.#keyOf(request);
    const stored = this.#registry.list<Claim>(CLAIM_KIND).toSorted((a, b) => a.value.number - b.value.number);
    const value: Claim = { principal, number: (stored.at(-1)?.value.number ?? 0) + 1 };
    const surplus = stored.length + this.#pending.size + 1 - GROUP_CLAIMS_MAX;
    const evicted =
      surplus > 0
        ? ofBusiestUser(stored)
            .slice(0, surplus)
            .filter((one) => one.key !== key)
        : [];
    this.#pending.set(key, value);
    const forget = (): void => {
      if (this.#pending.get(key) === value) this.#pending.delete(key);
    };
    // If the write fails, the next user who joins claims the group. Until then its members share it, as they did without isolation.
    this.#broker
      .change([
        ...evicted.map((one): Change => ({ do: 'remove', kind: CLAIM_KIND, key: one.key })),
        { do: 'put', kind: CLAIM_KIND, key, value },
      ])
      .then(forget, forget);
  }

  get #registry(): RegistryView {
    return OwnedRegistry.unchecked(this.#broker.registry);
  }

  /** A digest, because clients choose the length of these names. */
  #keyOf({ kind, channel, group }: GroupRequest): string {
    const names = [kind, this.#broker.resolve(channel), group];
    return createHash('sha256').update(JSON.stringify(names)).digest('base64url');
  }
}

function ofBusiestUser(claims: readonly RegistryEntry<Claim>[]): readonly RegistryEntry<Claim>[] {
  const byUser = Map.groupBy(claims, ({ value }) => nameOf(value.principal));
  return [...byUser.values()].reduce((most, one) => (one.length > most.length ? one : most), []);
}
