import { BlockList, isIP } from 'node:net';
import {
  WILDCARD,
  type NamedResource,
  type StoredRule,
  type StoredRules,
} from '../../connectors/kit/access/stored-access.ts';
import { grantBit } from '../../core/access/policy.ts';
import { NO_HOST, RESOURCE_KINDS, RULE_KIND, type Origin } from '../../core/access/resource.ts';
import type { Broker } from '../../core/broker-api.ts';
import { BrokerError } from '../../core/errors.ts';
import { digestOf } from '../../connectors/kit/access/secrets.ts';
import { StoredChanges } from './stored-changes.ts';
import { OwnedRegistry } from '../../core/registry/owned-registry.ts';

const STORED_RULES_MAX = 20_000;

/** The access rules in the registry, indexed by resource and user. */
export class RuleStore implements StoredRules {
  version = 0;
  readonly #changes: StoredChanges;
  readonly #byKey = new Map<string, StoredRule>();
  readonly #byPattern = new Map<string, Map<string, Set<StoredRule>>>();
  /** Every length that a prefix has had. */
  readonly #prefixLengths = new Set<number>();
  readonly #networks = new WeakMap<StoredRule, BlockList | undefined>();

  constructor(broker: Broker, onChange: () => void) {
    this.#changes = new StoredChanges(broker, 'stored access rules', STORED_RULES_MAX);
    for (const { key, value } of OwnedRegistry.unchecked(broker.registry).list<StoredRule>(RULE_KIND))
      this.#index(key, value);
    broker.registry.watch(RULE_KIND, (key, entry) => {
      this.#index(key, entry?.value as StoredRule | undefined);
      const version = ++this.version;
      // Ending a consumer calls the broker, which is still applying the change.
      queueMicrotask(() => version === this.version && onChange());
    });
  }

  get count(): number {
    return this.#byKey.size;
  }

  list(): readonly StoredRule[] {
    return [...this.#byKey.values()];
  }

  has(rule: StoredRule): boolean {
    return this.#byKey.has(keyOf(rule));
  }

  covers(resource: NamedResource): boolean {
    return this.#covering(resource).length > 0;
  }

  matching(user: string, origin: Origin, resource: NamedResource): readonly StoredRule[] {
    return this.#covering(resource)
      .flatMap((byUser) => [...(byUser.get(user) ?? []), ...(byUser.get(WILDCARD) ?? [])])
      .filter((rule) => this.#hasHost(rule, origin));
  }

  #covering({ type, name }: NamedResource): readonly Map<string, Set<StoredRule>>[] {
    const patterns = [patternOf(type, WILDCARD, false), patternOf(type, name, false)];
    for (const length of this.#prefixLengths)
      if (length <= name.length) patterns.push(patternOf(type, name.slice(0, length), true));
    return patterns.flatMap((pattern) => this.#byPattern.get(pattern) ?? []);
  }

  #hasHost(rule: StoredRule, origin: Origin): boolean {
    if (rule.host === WILDCARD) return true;
    const { address } = origin;
    // A client whose address is unknown may be at any host, so it gets every denial and no permission.
    if (address === '') return origin !== NO_HOST && !rule.isAllowed;
    if (!this.#networks.has(rule)) this.#networks.set(rule, networkOf(rule.host));
    // `BlockList` would find every IPv4 address in `::/0`.
    return (
      familyOf(address) === familyOf(rule.host) &&
      this.#networks.get(rule)?.check(address, familyOf(address)) === true
    );
  }

  /** The grants that the rules take away on the ports of other protocols. */
  denied(user: string, origin: Origin, resource: NamedResource): number {
    return this.matching(user, origin, resource)
      .filter((rule) => !rule.isAllowed)
      .flatMap(({ denies }) =>
        denies.flatMap((access) => RESOURCE_KINDS.map((kind) => grantBit(kind, access))),
      )
      .reduce((all, bit) => all | bit, 0);
  }

  async add(rule: StoredRule): Promise<void> {
    if (rule.host !== WILDCARD && networkOf(rule.host) === undefined)
      throw new BrokerError(
        'invalid-argument',
        'The host must be *, an IP address, or a network such as 10.1.0.0/16. Any other would never match.',
      );
    await this.#changes.apply({ do: 'put', kind: RULE_KIND, key: keyOf(rule), value: rule });
  }

  remove(rule: StoredRule): Promise<void> {
    return this.#changes.apply({ do: 'remove', kind: RULE_KIND, key: keyOf(rule) });
  }

  #index(key: string, rule: StoredRule | undefined): void {
    const old = this.#byKey.get(key);
    const either = rule ?? old;
    if (either === undefined) return;
    const pattern = patternOf(either.type, either.name, either.isPrefix);
    const byUser = this.#byPattern.get(pattern) ?? new Map<string, Set<StoredRule>>();
    const rules = byUser.get(either.user) ?? new Set();
    if (old !== undefined) rules.delete(old);
    if (rule === undefined) {
      this.#byKey.delete(key);
      if (rules.size === 0) byUser.delete(either.user);
      if (byUser.size === 0) this.#byPattern.delete(pattern);
      return;
    }
    this.#byKey.set(key, rule);
    this.#byPattern.set(pattern, byUser.set(rule.user, rules.add(rule)));
    if (rule.isPrefix) this.#prefixLengths.add(rule.name.length);
  }
}

function keyOf({ type, name, isPrefix, user, host, operation, isAllowed }: StoredRule): string {
  return digestOf(
    'sha256',
    JSON.stringify([type, name, isPrefix, user, host, operation, isAllowed]),
  ).toString('base64url');
}

function patternOf(type: string, name: string, isPrefix: boolean): string {
  return `${type} ${isPrefix} ${name}`;
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return address.includes(':') ? 'ipv6' : 'ipv4';
}

function networkOf(host: string): BlockList | undefined {
  const bitsMax = familyOf(host) === 'ipv6' ? 128 : 32;
  const [, address = '', bits = bitsMax] = /^([\da-f.:]+)(?:\/(\d{1,3}))?$/i.exec(host) ?? [];
  if (isIP(address) === 0 || /^[0:]+:ffff:/i.test(address) || Number(bits) > bitsMax) return undefined;
  const network = new BlockList();
  network.addSubnet(address, Number(bits), familyOf(address));
  return network;
}
