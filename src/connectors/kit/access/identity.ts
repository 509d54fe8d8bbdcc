import { BrokerError } from '../../../core/errors.ts';
import { nameOf } from '../../../core/access/principal.ts';
import type { Origin } from '../../../core/access/resource.ts';
import type { ListedLogin } from './credential-list.ts';
import type { Secret } from './secrets.ts';
import type { CredentialCheck, Shown } from '../../../transport/net/credentials.ts';

export {
  ANONYMOUS_BODY_BYTES_MAX,
  type CredentialCheck,
  type Shown,
} from '../../../transport/net/credentials.ts';
import type { Quotas } from '../quotas/quota.ts';
import type { ScramUsers, StoredRules } from './stored-access.ts';

/** The users that a connector has taken over from another product. They log in only to that connector. */
export interface ImportedUserList {
  /** `note` says where the user comes from and what it may do. */
  list(): readonly { readonly name: string; readonly hasSecret: boolean; readonly note: string }[];
  /** Why such a user cannot be changed like the broker's own, as the end of a sentence. */
  readonly howToChange: string;
  remove(name: string): Promise<void>;
}

/** The broker's own users, who can log in on every port. */
export interface UserDirectory {
  has(name: string): boolean;
  names(): readonly string[];
  /** The secrets that are valid now. */
  secretsOf(name: string): readonly Secret[];
  /** Undefined if this node knows the user's latest state. Otherwise it resolves when it does, or rejects with `unavailable`. */
  current(name: string): Promise<void> | undefined;
  /** Returns the function that stops listening. */
  onRemoved(listener: (name: string) => void): () => void;
}

/** Records logins in the audit log, and slows those that keep failing. */
export interface LoginAttempts {
  succeeded(name: string, origin: Origin | undefined): void;
  /** Resolves when the client may be told. `name` is empty if the client has sent none. */
  failed(name: string, origin: Origin | undefined): Promise<void>;
  /** A client was refused because it has shown no credentials. */
  missing(origin: Origin | undefined): void;
}

/** The port that several connectors share. When one of them has credentials, all ask for a login there. */
export interface SharedPortGuard {
  /** Whether any of them has credentials now. */
  isRequired(): boolean;
  /** The entries of their lists that have full rights. Each is valid in every dialect of the port. */
  logins(): readonly ListedLogin[];
  /** Undefined unless one of `logins` has this name and password. */
  secretOf(name: string, password: string): Secret | undefined;
  /** The connections that the port has handed to another connector. */
  readonly sockets: WeakSet<object>;
}

/** The login service, which finds out who a client is. */
export interface Identity {
  /** True: every connection or call must show who it is. */
  readonly required: boolean;
  /** The principal in a token that was verified before and is still good. */
  known(token: string): string | undefined;
  /** The principal in a token. Rejects with `unauthenticated`, without saying why. */
  verify(token: string): Promise<string>;
  /** Calls `over` once, when a token that was good is so no longer. Gives the way to forget it. */
  watch(token: string, over: () => void): () => void;
  /** Hears of a client that is refused because it has no token. */
  onMissingToken?(): void;
  /** Absent unless users are declared. */
  readonly users?: UserDirectory | undefined;
  readonly attempts?: LoginAttempts;
  /** Absent on a broker that has neither access rules nor administrators. */
  readonly stored?: { readonly rules: StoredRules; readonly scram: ScramUsers } | undefined;
  /** Absent unless a quota is configured or can be stored. */
  readonly quotas?: Quotas | undefined;
  /** Absent with authentication, which guards every dialect anyway. */
  readonly sharedPort?: SharedPortGuard | undefined;
}

/** Nobody has to show who they are. */
export const NO_IDENTITY: Identity = {
  required: false,
  known: () => undefined,
  verify: () =>
    Promise.reject(
      new BrokerError('unauthenticated', 'Cannot verify the token: authentication is not enabled'),
    ),
  watch: () => () => undefined,
};

/** A user's token is the name, this character and the password. Neither a name nor a JSON Web Token has it. */
export const TOKEN_SEPARATOR = '~';
const WEB_TOKEN = /^e[\w-]{10,}\.[\w-]+\.[\w-]+\s*$/;

/** The name in a user's token, or '' for any other token. */
export function nameInToken(token: string): string {
  return token.slice(0, Math.max(0, token.indexOf(TOKEN_SEPARATOR)));
}

/** The token that a name and a password stand for. A password that is a token itself needs no name. */
export function passwordToken({ users }: Identity, name: string, password: string): string {
  const isToken =
    users === undefined || password === '' || password.includes(TOKEN_SEPARATOR) || WEB_TOKEN.test(password);
  return isToken ? password : name + TOKEN_SEPARATOR + password;
}

/** The token that a client is known by, if it is known by one: tokens are not looked at unless they are required. */
export function shownToken(
  identity: Identity,
  { authorization }: Pick<Shown, 'authorization'>,
): string | undefined {
  const token = identity.required ? tokenOf(authorization ?? '', identity) : '';
  return token === '' ? undefined : token;
}

/**
 * Calls `over` with the refusal, once, when the token that a peer shows is good no longer; never when it shows none. Gives the
 * way to forget it. Whatever waits or lasts on behalf of a peer is watched so.
 */
export function watchShown(
  identity: Identity,
  shown: Pick<Shown, 'authorization'>,
  over: (refusal: BrokerError) => void,
): () => void {
  const token = shownToken(identity, shown);
  if (token === undefined) return () => undefined;
  return identity.watch(token, () =>
    over(new BrokerError('unauthenticated', 'The token has expired or is no longer valid')),
  );
}

/** The client id of peers that need not show who they are and do not say it either. */
export const ANONYMOUS = 'anonymous';

/** The token in an `authorization` header: alone, behind `Bearer`, or as the password of `Basic`. */
export function tokenOf(authorization: string, identity = NO_IDENTITY): string {
  const [, scheme = '', rest = ''] = /^(bearer|basic) +(\S+)$/i.exec(authorization.trim()) ?? [];
  if (scheme.toLowerCase() === 'bearer') return rest;
  if (scheme.toLowerCase() === 'basic') {
    const login = Buffer.from(rest, 'base64').toString('utf8');
    const colon = login.indexOf(':');
    return passwordToken(identity, login.slice(0, Math.max(0, colon)), login.slice(colon + 1));
  }
  return authorization.trim();
}

/**
 * The principal of a peer: its token's, else its certificate's; undefined when it shows nothing and need not. Tokens are
 * not looked at unless they are required. Throws, or rejects with, `unauthenticated`.
 */
export function clientIdOf(identity: Identity, shown: Shown): string | undefined | Promise<string> {
  const token = shownToken(identity, shown);
  const name = token === undefined ? shown.peerName : identity.known(token);
  if (name !== undefined) identity.attempts?.succeeded(nameOf(name), shown.origin);
  if (name !== undefined || !identity.required) return name;
  if (token !== undefined) return verifyToken(identity, token, shown.origin);
  identity.onMissingToken?.();
  identity.attempts?.missing(shown.origin);
  throw new BrokerError('unauthenticated', 'An authentication token is required');
}

async function verifyToken(identity: Identity, token: string, origin: Origin | undefined): Promise<string> {
  try {
    const name = await identity.verify(token);
    identity.attempts?.succeeded(nameOf(name), origin);
    return name;
  } catch (caught) {
    if (BrokerError.from(caught).kind === 'unauthenticated')
      await identity.attempts?.failed(nameInToken(token), origin);
    throw caught;
  }
}

/** The check that a transport runs on a request's headers before it reads the body. Undefined when authentication is off. */
export function credentialCheck<Refusal>(
  identity: Identity,
  refusal: (caught: unknown) => Refusal,
): CredentialCheck<Refusal> | undefined {
  if (!identity.required) return undefined;
  return (shown) => {
    try {
      const clientId = clientIdOf(identity, shown);
      return clientId instanceof Promise ? clientId.then(() => undefined, refusal) : undefined;
    } catch (caught) {
      return refusal(caught);
    }
  };
}

/** Calls `refuse` when a check has given a refusal, now or later. Returns what a head step returns. */
export function whenRefused<Refusal>(
  verdict: ReturnType<CredentialCheck<Refusal>>,
  refuse: (refusal: Refusal) => void,
): Promise<void> | undefined {
  if (verdict instanceof Promise) return verdict.then((refusal) => whenRefused(refusal, refuse));
  if (verdict !== undefined) refuse(verdict);
  return undefined;
}
