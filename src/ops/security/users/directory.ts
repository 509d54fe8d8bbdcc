import { isDeepStrictEqual } from 'node:util';
import type { Clock, Timer } from '../../../base/clock.ts';
import { nameInToken, type UserDirectory } from '../../../connectors/kit/access/identity.ts';
import { plainSecret, type Secret } from '../../../connectors/kit/access/secrets.ts';
import { isFormerUser } from '../../../core/access/owner.ts';
import { AccessPolicy, type Policy } from '../../../core/access/policy.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../../core/ports/placement.ts';
import type { Change, RegistryView } from '../../../core/registry/types.ts';
import type { DeclaredUser, Rights } from '../../config/users.ts';
import { checksumOf, declarationChanges, generationOf } from './generations.ts';
import { policyWithUsers, type ConnectorRights } from './rights.ts';
import { readVerifier } from './verifier.ts';
import { GENERATION_KIND, USER_KIND } from '../../../core/access/resource.ts';
import type { StoredSecret, UserRecord } from './record.ts';

interface Declared {
  readonly rights: Rights;
  readonly secrets: readonly Secret[];
  /** The ids of `secrets`. */
  readonly secretIds: readonly string[];
  readonly checksums: readonly string[];
}

/** A connection or call that ends with a secret. */
interface Watch {
  readonly name: string;
  /** The secret's verifier, or its declared password behind `PASSWORD_ID`. */
  readonly secretId: string;
  readonly over: () => void;
  timer?: Timer;
}

/** No verifier begins like this. */
const PASSWORD_ID = 'password:';

/** The declared users and the stored ones, as this node knows them. A declared user hides a stored one of the same name. */
export class Directory implements UserDirectory {
  readonly #clock: Clock;
  readonly #parsed = new WeakMap<StoredSecret, Secret>();
  /** The secrets of the tokens that were right, so that a request needs no hashing. It is cleared at every change. */
  readonly #tokens = new Map<string, Secret>();
  readonly #watches = new Set<Watch>();
  readonly #removalListeners = new Set<(name: string) => void>();
  /** Removing one of these stored users must not affect another login with its name. */
  readonly #scramOnly = new Set<string>();
  #declarations: readonly DeclaredUser[];
  #declared: ReadonlyMap<string, Declared>;
  #onChange = (): void => undefined;
  #registry: RegistryView | undefined;
  #placement: Placement = LOCAL_PLACEMENT;

  constructor(declared: readonly DeclaredUser[], clock: Clock) {
    this.#clock = clock;
    this.#declarations = declared;
    this.#declared = this.#declare(declared);
  }

  get declared(): ReadonlyMap<string, Declared> {
    return this.#declared;
  }

  /**
   * Replaces the declared users, and ends the connections whose secret is gone. Returns false if nothing has changed. Like a restart, it
   * deletes nothing that a removed user owns: other nodes may still declare that user, and the file may have been half written.
   */
  redeclare(users: readonly DeclaredUser[]): boolean {
    if (isDeepStrictEqual(users, this.#declarations)) return false;
    this.#declarations = users;
    this.#declared = this.#declare(users);
    this.#tokens.clear();
    this.#onChange();
    for (const watch of this.#watches) this.#check(watch);
    return true;
  }

  /** Until this is called, only the declared users exist. `onChange` runs before the connections that a change ends are closed. */
  follow(registry: RegistryView, placement: Placement, onChange: () => void): void {
    this.#registry = registry;
    this.#placement = placement;
    this.#onChange = onChange;
    registry.watch(GENERATION_KIND, () => queueMicrotask(onChange));
    registry.watch(USER_KIND, (name, entry) =>
      // Ending a connection calls the broker, which is still applying the change.
      queueMicrotask(() => {
        this.#tokens.clear();
        onChange();
        for (const watch of this.#watches) if (watch.name === name) this.#check(watch);
        const wasScramOnly = this.#scramOnly.delete(name);
        if ((entry?.value as UserRecord | undefined)?.isScramOnly) this.#scramOnly.add(name);
        if (entry === undefined && !wasScramOnly && !this.declared.has(name))
          for (const listener of this.#removalListeners) listener(name);
      }),
    );
  }

  /** The rights of the users as they are now, together with those of the policy file. */
  policy(connectors: ConnectorRights, file: Policy | undefined): Policy {
    const policy = policyWithUsers(
      (name) => (this.declared.get(name) ?? this.#stored(name))?.rights,
      connectors,
      file,
    );
    const nothing = new AccessPolicy([]).grantsOf('');
    return {
      grantsOf: (principal) => (isFormerUser(principal) ? nothing : policy.grantsOf(principal)),
      knows: (name) => this.has(name),
      generationOf: (name) =>
        this.#registry === undefined ? 0 : generationOf(this.#registry, this.declared, name),
    };
  }

  /** What the store must record of the declared users. */
  declarationChanges(registry: RegistryView): Change[] {
    return declarationChanges(registry, this.declared);
  }

  names(): readonly string[] {
    const stored = this.#registry?.list(USER_KIND).map(({ key }) => key) ?? [];
    return [...new Set([...this.declared.keys(), ...stored])];
  }

  has(name: string): boolean {
    return this.declared.has(name) || this.#stored(name) !== undefined;
  }

  /** A declared user never waits, so an administrator can look at a cluster that has no leader. */
  current(name: string): Promise<void> | undefined {
    return this.declared.has(name) ? undefined : this.#placement.current();
  }

  secretsOf(name: string): readonly Secret[] {
    return this.declared.get(name)?.secrets ?? this.#valid(name).map((stored) => this.#parse(name, stored));
  }

  hasSecret(name: string): boolean {
    return (
      this.secretsOf(name).length > 0 || (!this.declared.has(name) && this.#stored(name)?.scram !== undefined)
    );
  }

  /** Undefined unless the token has a user's name and a password that is valid now. */
  secretOfToken(token: string): Secret | undefined {
    const name = nameInToken(token);
    const secrets = this.secretsOf(name);
    const known = this.#tokens.get(token);
    if (known !== undefined && secrets.includes(known)) return known;
    const secret = secrets.find((one) => one.isPassword(token.slice(name.length + 1)));
    if (secret !== undefined) this.#tokens.set(token, secret);
    return secret;
  }

  onRemoved(listener: (name: string) => void): () => void {
    for (const { key, value } of this.#registry?.list<UserRecord>(USER_KIND) ?? [])
      if (value.isScramOnly) this.#scramOnly.add(key);
    this.#removalListeners.add(listener);
    return () => void this.#removalListeners.delete(listener);
  }

  #declare(users: readonly DeclaredUser[]): ReadonlyMap<string, Declared> {
    return new Map(
      users.map(({ name, password, previousPassword, verifier, previousVerifier, ...rights }) => {
        const watchOf =
          (secretId: string): Secret['watch'] =>
          (over) =>
            this.#watch({ name, secretId, over });
        const passwords = [password, previousPassword].filter((one) => one !== undefined);
        const verifiers = [verifier, previousVerifier].filter((one) => one !== undefined);
        const secrets = [
          ...passwords.map((one) => ({
            ...plainSecret({ name, password: one }),
            watch: watchOf(PASSWORD_ID + one),
          })),
          ...verifiers.map((one) => readVerifier(one, watchOf(one))),
        ];
        const secretIds = [...passwords.map((one) => PASSWORD_ID + one), ...verifiers];
        return [name, { rights, secrets, secretIds, checksums: secretIds.map((id) => checksumOf(name, id)) }];
      }),
    );
  }

  #stored(name: string): UserRecord | undefined {
    const user = this.#registry?.get<UserRecord>(USER_KIND, name)?.value;
    return user?.isScramOnly ? undefined : user;
  }

  #valid(name: string): readonly StoredSecret[] {
    return (
      this.#stored(name)?.secrets.filter(({ expiresAt = Infinity }) => expiresAt > this.#clock.now()) ?? []
    );
  }

  #parse(name: string, stored: StoredSecret): Secret {
    const { verifier } = stored;
    return this.#parsed.getOrInsertComputed(stored, () =>
      readVerifier(verifier, (over) => this.#watch({ name, secretId: verifier, over })),
    );
  }

  #watch(watch: Watch): () => void {
    this.#watches.add(watch);
    queueMicrotask(() => this.#check(watch));
    return () => {
      this.#watches.delete(watch);
      watch.timer?.cancel();
    };
  }

  #check(watch: Watch): void {
    if (!this.#watches.has(watch)) return;
    watch.timer?.cancel();
    const declared = this.#declared.get(watch.name);
    if (declared?.secretIds.includes(watch.secretId) === true) return;
    const stored = declared === undefined ? this.#valid(watch.name) : [];
    const secret = stored.find(({ verifier }) => verifier === watch.secretId);
    if (secret === undefined) {
      this.#watches.delete(watch);
      watch.over();
    } else if (secret.expiresAt !== undefined)
      watch.timer = this.#clock.after(secret.expiresAt - this.#clock.now(), () => this.#check(watch));
  }
}
