import type { Clock } from '../../../base/clock.ts';
import type { ImportedUserList } from '../../../connectors/kit/access/identity.ts';
import { WILDCARD, type StoredRule } from '../../../connectors/kit/access/stored-access.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { Json } from '../../api/responses/json.ts';
import type { Rights } from '../../config/users.ts';
import type { Directory } from './directory.ts';
import { allowingRuleRemovals, GENERATIONS_MAX, nextGenerationChanges, wasDeclared } from './generations.ts';
import { STORED_USERS_MAX, type UserRecord } from './record.ts';
import { issueSecret, type IssuedSecret } from './verifier.ts';
import { GENERATION_KIND, RULE_KIND, USER_KIND } from '../../../core/access/resource.ts';

/** Lists and changes users. The registry takes each change to every node, checkpoint and backup. */
export class UserStore {
  readonly #broker: Broker;
  readonly #declared: Directory['declared'];
  readonly #imported: ImportedUserList | undefined;
  readonly #clock: Clock;
  /** By user, as they were when this request began. */
  readonly #rules = new Map<string, RegistryEntry<StoredRule>[]>();

  constructor(broker: Broker, { declared }: Directory, clock: Clock, imported: ImportedUserList | undefined) {
    this.#broker = broker;
    this.#declared = declared;
    this.#imported = imported;
    this.#clock = clock;
    for (const rule of broker.registry.list<StoredRule>(RULE_KIND))
      this.#rules.getOrInsert(rule.value.user, []).push(rule);
  }

  list(): Json<'User'>[] {
    const stored = this.#broker.registry.list(USER_KIND).map(({ key }) => key);
    const own = new Set([...this.#declared.keys(), ...stored]);
    const imported = (this.#imported?.list() ?? [])
      .filter(({ name }) => !own.has(name))
      .map(({ note, ...user }) => ({
        ...user,
        admin: false,
        read: [],
        write: [],
        manage: [],
        declared: false,
        imported: note,
      }));
    return [...Array.from(own, (name) => this.describe(name)), ...imported];
  }

  describe(name: string): Json<'User'> {
    const declared = this.#declared.get(name);
    const { rights, secrets } = declared ?? this.#entry(name).value;
    const { admin = false, read = [], write = [], manage = [] } = rights;
    const endsAt = declared === undefined ? (this.#entry(name).value.secrets[1]?.expiresAt ?? 0) : 0;
    const hasScram = declared === undefined && this.#entry(name).value.scram !== undefined;
    return {
      name,
      admin,
      read,
      write,
      manage,
      declared: declared !== undefined,
      hasSecret: secrets.length > 0 || hasScram,
      ...(hasScram && { scramOnly: true }),
      ...(endsAt > this.#clock.now() && { previousSecretExpiresAt: endsAt }),
      ...this.#describeNamesakes(name),
    };
  }

  /** What else is stored for a name. */
  #describeNamesakes(name: string): Pick<Json<'User'>, 'hidesStored' | 'acls' | 'wildcardAcls'> {
    return {
      hidesStored: this.#hidden(name) && true,
      acls: this.#rules.get(name)?.length,
      wildcardAcls: this.#rules.get(WILDCARD)?.length,
    };
  }

  /** `owned` are the deliveries that the name has already. */
  async add(
    name: string,
    rights: Rights,
    hasSecret: boolean,
    owned: readonly unknown[],
  ): Promise<IssuedSecret | undefined> {
    const { registry } = this.#broker;
    const secret = hasSecret ? await issueSecret(name) : undefined;
    await retryOnConflict(this.#broker, async () => {
      if (this.#declared.has(name) || registry.get(USER_KIND, name) !== undefined)
        throw new BrokerError('already-exists', `The user '${name}' already exists.`);
      if (registry.count(USER_KIND) >= STORED_USERS_MAX)
        throw new BrokerError('limit', `There are ${STORED_USERS_MAX} users already, which is the limit.`);
      const value: UserRecord = {
        rights,
        secrets: secret === undefined ? [] : [{ verifier: secret.verifier }],
      };
      // A user without a secret gives rights to the client that has the name already. An earlier release has not recorded its removals.
      const isSuccessor = wasDeclared(registry, name) || (hasSecret && owned.length > 0);
      await this.#broker.change([
        ...(wasDeclared(registry, name) ? allowingRuleRemovals(registry, name) : []),
        ...(isSuccessor ? nextGenerationChanges(registry, name) : []),
        { do: 'put', kind: USER_KIND, key: name, value, expected: 0 },
      ]);
    });
    return secret?.issued;
  }

  changeRights(name: string, change: (rights: Rights) => Rights): Promise<void> {
    return this.#update(name, ({ rights, secrets, scram }) => ({
      rights: change(rights),
      secrets,
      ...(scram && { scram }),
    }));
  }

  /** The current secret stays valid for `overlapMs`. One from an earlier rotation ends at once, and so do SCRAM credentials. */
  async rotate(name: string, overlapMs: number): Promise<IssuedSecret> {
    const { issued, verifier } = await issueSecret(name);
    await this.#update(name, ({ rights, secrets: [current] }) => {
      const kept =
        current === undefined || overlapMs === 0
          ? []
          : [{ ...current, expiresAt: this.#clock.now() + overlapMs }];
      return { rights, secrets: [{ verifier }, ...kept] };
    });
    return issued;
  }

  /**
   * The user goes last, so that a removal that fails can be repeated. Before it go its allowing ACLs, unless a declared user keeps the
   * name, and an imported user that it hides, whose password would work again.
   */
  async remove(name: string): Promise<void> {
    const isDeclared = this.#declared.has(name);
    const requireEntry = (): RegistryEntry<UserRecord> => this.#hidden(name) ?? this.#entry(name);
    if (isDeclared || !this.#isImported(name)) requireEntry();
    const allowing = isDeclared ? [] : (this.#rules.get(name) ?? []).filter(({ value }) => value.isAllowed);
    for (const { kind, key } of allowing) await this.#broker.change([{ do: 'remove', kind, key }]);
    if (this.#isImported(name)) {
      await this.#imported?.remove(name);
      if (this.#broker.registry.get(USER_KIND, name) === undefined) return;
    }
    await retryOnConflict(this.#broker, async () => {
      const { registry } = this.#broker;
      const endsUser = !isDeclared && requireEntry().value.isScramOnly !== true;
      await this.#broker.change([
        ...(endsUser && registry.count(GENERATION_KIND) < GENERATIONS_MAX
          ? nextGenerationChanges(registry, name)
          : []),
        { do: 'remove', kind: USER_KIND, key: name, expected: requireEntry().version },
      ]);
    });
  }

  #update(name: string, change: (user: UserRecord) => UserRecord): Promise<void> {
    return retryOnConflict(this.#broker, async () => {
      const { value, version } = this.#entry(name);
      await this.#broker.change([
        { do: 'put', kind: USER_KIND, key: name, value: change(value), expected: version },
      ]);
    });
  }

  /** The stored user that a declared one hides. */
  #hidden(name: string): RegistryEntry<UserRecord> | undefined {
    return this.#declared.has(name) ? this.#broker.registry.get<UserRecord>(USER_KIND, name) : undefined;
  }

  #isImported(name: string): boolean {
    return this.#imported?.list().some((user) => user.name === name) === true;
  }

  #entry(name: string): RegistryEntry<UserRecord> {
    if (this.#declared.has(name))
      throw new BrokerError(
        'precondition',
        `The user '${name}' is declared in the configuration (authentication.users). Change it there.`,
      );
    const entry = this.#broker.registry.get<UserRecord>(USER_KIND, name);
    if (entry === undefined && this.#imported !== undefined && this.#isImported(name))
      throw new BrokerError('precondition', `The user '${name}' ${this.#imported.howToChange}.`);
    if (entry === undefined) throw new BrokerError('not-found', `The user '${name}' does not exist.`);
    return entry;
  }
}
