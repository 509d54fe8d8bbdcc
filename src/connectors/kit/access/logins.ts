import type { Socket } from 'node:net';
import type { Origin } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import { CredentialList } from './credential-list.ts';
import { clientIdOf, NO_IDENTITY, passwordToken, type Identity } from './identity.ts';
import { plainSecret, SCRAM_ITERATIONS, scramSalt, type ScramHash, type Secret } from './secrets.ts';
import type { ScramLogin } from './stored-access.ts';

/** What a session knows of its client. */
export interface Credentials {
  readonly token?: string | undefined;
  /** A name that nobody has checked. */
  readonly claimedId?: string | undefined;
  /**
   * A user whose password or signature has been checked. This is believed even with authentication, and wins over a token and a
   * certificate, so it must never be a name that the client has merely sent.
   */
  readonly verifiedUser?: string | undefined;
  /** What `verifiedUser` has proved to know. The connection ends with it. */
  readonly secret?: Pick<Secret, 'watch'> | undefined;
  /** The name that came with a wrong password or signature. The login is recorded, slowed and refused. */
  readonly refusedUser?: string | undefined;
  /** `claimedId` is not believed even without authentication. It is for a connector that has users of its own. */
  readonly needsProof?: boolean;
  /** A connection that this one takes over, and that therefore does not count against the user's quota. */
  readonly replaces?: Socket | undefined;
}

/** An unknown user's password is compared with this, and so takes as long as a known one's. */
const DECOY = plainSecret({ name: '', password: '' });

/** Who may log in with one protocol: the broker's users, and those of the protocol's own list. */
export class Logins {
  readonly #identity: Identity;
  readonly #listed: CredentialList;
  /** By the list's entries at that time. */
  readonly #derived = new WeakMap<object, Partial<Record<ScramHash, Promise<unknown>>>>();

  constructor(identity: Identity, listed: CredentialList) {
    this.#identity = identity;
    this.#listed = listed;
  }

  /** Whether there are no users, so that only a token or a certificate can prove a name. */
  get isEmpty(): boolean {
    return !this.#listed.isInUse && this.#identity.users === undefined;
  }

  /** The users who have a secret that is valid now. */
  names(): string[] {
    const all = new Set([
      ...this.#listed.logins.map(({ entry }) => entry.name),
      ...(this.#identity.users?.names() ?? []),
    ]);
    const withSecret = [...all].filter((name) => this.secretsOf(name).length > 0);
    return [...new Set([...withSecret, ...(this.#identity.stored?.scram.names() ?? [])])];
  }

  /** Undefined if this node knows the latest state of every user. See `UserDirectory.current`. */
  current(): Promise<void> | undefined {
    return this.#identity.users?.current('');
  }

  /** In a cluster, the caller must know that this node's registry is current. */
  secretsOf(name: string): readonly Secret[] {
    const listed = this.#listed.secretOf(name);
    const stored = this.#identity.users?.secretsOf(name) ?? [];
    return listed === undefined ? stored : [listed, ...stored];
  }

  /** A stored credential replaces a listed password. An unknown user gets a salt too, but no secret. */
  scramLoginOf(hash: ScramHash, name: string): ScramLogin {
    const stored = this.#identity.stored?.scram.loginOf(name, hash);
    return stored ?? { salt: scramSalt(name), iterations: SCRAM_ITERATIONS, secrets: this.secretsOf(name) };
  }

  /** The first call derives the keys of the whole list, so that its duration says nothing about one name. */
  async scramSecretsOf(hash: ScramHash, name: string): Promise<ScramLogin['secrets']> {
    const { logins } = this.#listed;
    const derived = this.#derived.get(logins) ?? {};
    this.#derived.set(logins, derived);
    await (derived[hash] ??= Promise.all(logins.map(({ secret }) => secret.scramKeys(hash))));
    return this.scramLoginOf(hash, name).secrets;
  }

  /** The password is a user's, or a token. */
  withPassword(name: string, password: string | Buffer): Credentials {
    const secret = this.#listed.secretOf(name) ?? DECOY;
    if (secret.isPassword(password) && secret !== DECOY) return { verifiedUser: name, secret };
    const text = password.toString();
    if (this.#identity.required && text.trim() !== '')
      return { token: passwordToken(this.#identity, name, text) };
    return this.#identity.required || !this.isEmpty ? { refusedUser: name } : { claimedId: name };
  }
}

export const NO_LOGINS = new Logins(NO_IDENTITY, new CredentialList([]));

/** The name that a client has proved, or undefined if it needs no proof. Records the attempt, and rejects with `unauthenticated`. */
export async function prove(
  identity: Identity,
  { token, verifiedUser, refusedUser, needsProof }: Credentials,
  peer: { readonly peerName: string | undefined; readonly origin: Origin | undefined },
): Promise<string | undefined> {
  if (refusedUser !== undefined) {
    await identity.attempts?.failed(refusedUser, peer.origin);
    throw new BrokerError('unauthenticated', 'The user name or the password is wrong');
  }
  if (verifiedUser !== undefined) identity.attempts?.succeeded(verifiedUser, peer.origin);
  const proven = verifiedUser ?? (await clientIdOf(identity, { ...peer, authorization: token }));
  if (proven !== undefined || needsProof !== true) return proven;
  identity.attempts?.missing(peer.origin);
  throw new BrokerError('unauthenticated', 'A login is required');
}
