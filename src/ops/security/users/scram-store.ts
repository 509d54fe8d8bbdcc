import { scramKeysOf, type ScramHash } from '../../../connectors/kit/access/secrets.ts';
import type {
  NewScramCredential,
  ScramLogin,
  ScramUsers,
} from '../../../connectors/kit/access/stored-access.ts';
import { USER_KIND } from '../../../core/access/resource.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import { isGroupName } from '../groups.ts';
import { StoredChanges } from '../stored-changes.ts';
import { STORED_USERS_MAX, type StoredScramCredential, type UserRecord } from './record.ts';
import { OwnedRegistry } from '../../../core/registry/owned-registry.ts';

const NAME = /^(?!anonymous$|\.+$)[^\p{Cc}*]{1,384}$/iu;
const NEW_USER: UserRecord = { rights: {}, secrets: [], isScramOnly: true };

/** Reads and changes the SCRAM credentials of the stored users. */
export class ScramStore implements ScramUsers {
  readonly #broker: Broker;
  readonly #changes: StoredChanges;
  readonly #separatesUsers: boolean;
  readonly #isDeclared: (name: string) => boolean;
  /** One for each open connection. */
  readonly #checks = new Set<() => void>();

  constructor(broker: Broker, isDeclared: (name: string) => boolean, separatesUsers: boolean) {
    this.#separatesUsers = separatesUsers;
    this.#broker = broker;
    this.#changes = new StoredChanges(broker, 'users', STORED_USERS_MAX);
    this.#isDeclared = isDeclared;
  }

  names(): readonly string[] {
    return this.#broker.registry
      .list<UserRecord>(USER_KIND)
      .flatMap(({ key, value }) => (value.scram === undefined ? [] : key));
  }

  isScramOnly(name: string): boolean {
    return this.#record(name)?.isScramOnly === true;
  }

  isFullUser(name: string): boolean {
    return this.#isDeclared(name) || (this.#record(name) !== undefined && !this.isScramOnly(name));
  }

  isReserved(name: string): boolean {
    return this.#separatesUsers && this.isScramOnly(name);
  }

  loginOf(name: string, hash: ScramHash): ScramLogin | undefined {
    const stored = this.#record(name)?.scram?.[hash];
    if (stored === undefined) return undefined;
    const keys = {
      storedKey: Buffer.from(stored.storedKey, 'base64'),
      serverKey: Buffer.from(stored.serverKey, 'base64'),
    };
    return {
      salt: Buffer.from(stored.salt, 'base64'),
      iterations: stored.iterations,
      secrets: [{ scramKeys: async () => keys, watch: (over) => this.#watch(name, hash, over) }],
    };
  }

  change(name: string, hash: ScramHash, credential: NewScramCredential | undefined): Promise<void> {
    return retryOnConflict(this.#broker, async () => {
      const { value: user = NEW_USER, version: expected = 0 } =
        this.#broker.registry.get<UserRecord>(USER_KIND, name) ?? {};
      this.#requireChangeable(name, user);
      const { scram: { [hash]: old, ...others } = {}, ...rest } = user;
      if (credential === undefined && old === undefined)
        throw new BrokerError('not-found', `The user '${name}' has no stored credential for this mechanism.`);
      const scram = credential === undefined ? others : { ...others, [hash]: storedForm(hash, credential) };
      const isEmpty = Object.keys(scram).length === 0;
      await this.#changes.apply(
        isEmpty && user.isScramOnly
          ? { do: 'remove', kind: USER_KIND, key: name, expected }
          : { do: 'put', kind: USER_KIND, key: name, value: isEmpty ? rest : { ...rest, scram }, expected },
      );
    });
  }

  /** Ends the connections of the stored users whom a new declaration hides. */
  endHiddenLogins(): void {
    for (const check of this.#checks) check();
  }

  #requireChangeable(name: string, { secrets }: UserRecord): void {
    if (!NAME.test(name) || isGroupName(name))
      throw new BrokerError(
        'invalid-argument',
        "A user's name has 1 to 384 characters without *, is not anonymous, and does not begin with group:.",
      );
    if (this.#isDeclared(name))
      throw new BrokerError(
        'precondition',
        `The user '${name}' is declared in the configuration (authentication.users). Change it there.`,
      );
    if (secrets.length > 0)
      throw new BrokerError(
        'precondition',
        `The user '${name}' has a secret for all protocols, which would stay valid. Use \`polymq users rotate\` or \`polymq users remove\`.`,
      );
  }

  /** A login waits until this node is current. Other checks must not fail during a change of leader. */
  #record(name: string): UserRecord | undefined {
    return this.#isDeclared(name)
      ? undefined
      : OwnedRegistry.unchecked(this.#broker.registry).get<UserRecord>(USER_KIND, name)?.value;
  }

  /** A connection outlives a new password, because there is no overlap in which its client could change over. */
  #watch(name: string, hash: ScramHash, over: () => void): () => void {
    const check = (user: UserRecord | undefined): void => {
      if (user?.scram?.[hash] === undefined) queueMicrotask(over);
    };
    const checkNow = (): void => check(this.#record(name));
    checkNow();
    this.#checks.add(checkNow);
    const unwatch = this.#broker.registry.watch(USER_KIND, (key, entry) => {
      if (key === name) check(entry?.value as UserRecord | undefined);
    });
    return () => {
      this.#checks.delete(checkNow);
      unwatch();
    };
  }
}

function storedForm(
  hash: ScramHash,
  { salt, iterations, saltedPassword }: NewScramCredential,
): StoredScramCredential {
  const { storedKey, serverKey } = scramKeysOf(hash, saltedPassword);
  return {
    salt: Buffer.from(salt).toString('base64'),
    iterations,
    storedKey: storedKey.toString('base64'),
    serverKey: serverKey.toString('base64'),
  };
}
