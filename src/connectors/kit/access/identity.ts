import { BrokerError } from '../../../core/errors.js';

/** Finds out who stands behind a token. */
export interface Identity {
  /** True: every connection or call must show who it is. */
  readonly required: boolean;
  /** The client id in a token that was verified before and is still good. */
  known(token: string): string | undefined;
  /** The client id in a token. Rejects with `unauthenticated`, without saying why. */
  verify(token: string): Promise<string>;
  /** Calls `over` once, when a token that was good is so no longer. Gives the way to forget it. */
  watch(token: string, over: () => void): () => void;
  /** Hears of a client that is refused because it has no token. */
  onMissingToken?(): void;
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

/** The token that a client is known by, if it is known by one: tokens are not looked at unless they are required. */
export function shownToken(identity: Identity, { authorization }: Shown): string | undefined {
  const token = identity.required ? tokenOf(authorization ?? '') : '';
  return token === '' ? undefined : token;
}

/**
 * Calls `over` with the refusal, once, when the token that a peer shows is good no longer; never when it shows none. Gives the
 * way to forget it. Whatever waits or lasts on behalf of a peer is watched so.
 */
export function watchShown(
  identity: Identity,
  shown: Shown,
  over: (refusal: BrokerError) => void,
): () => void {
  const token = shownToken(identity, shown);
  if (token === undefined) return () => undefined;
  return identity.watch(token, () =>
    over(new BrokerError('unauthenticated', 'The token has expired or is no longer valid')),
  );
}

/** What a peer showed of itself. */
export interface Shown {
  /** The `authorization` header or metadata, as it came. */
  readonly authorization: string | undefined;
  /** The name in a client certificate that was checked. */
  readonly peerName: string | undefined;
}

/** The client id of peers that need not show who they are and do not say it either. */
export const ANONYMOUS = 'anonymous';

/** The token in an `authorization` header: alone, behind `Bearer`, or as the password of `Basic`. */
export function tokenOf(authorization: string): string {
  const [, scheme = '', rest = ''] = /^(bearer|basic) +(\S+)$/i.exec(authorization.trim()) ?? [];
  if (scheme.toLowerCase() === 'bearer') return rest;
  if (scheme.toLowerCase() === 'basic') {
    const login = Buffer.from(rest, 'base64').toString('utf8');
    return login.slice(login.indexOf(':') + 1);
  }
  return authorization.trim();
}

/**
 * The client id of a peer: its token's, else its certificate's; undefined when it shows nothing and need not. Tokens are
 * not looked at unless they are required. Throws, or rejects with, `unauthenticated`.
 */
export function clientIdOf(identity: Identity, shown: Shown): string | undefined | Promise<string> {
  const token = shownToken(identity, shown);
  if (token !== undefined) return identity.known(token) ?? identity.verify(token);
  if (!identity.required || shown.peerName !== undefined) return shown.peerName;
  identity.onMissingToken?.();
  throw new BrokerError('unauthenticated', 'An authentication token is required');
}

/** With authentication on, the largest body that is read from a client that has shown no valid credentials. */
export const ANONYMOUS_BODY_BYTES_MAX = 16 * 1024;

/** Gives the refusal for a peer's credentials, or undefined when they are good. It never throws or rejects. */
export type CredentialCheck<Refusal> = (shown: Shown) => Refusal | undefined | Promise<Refusal | undefined>;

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
