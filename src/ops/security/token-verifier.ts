import type { KeyObject } from 'node:crypto';
import { decodeJwt, jwtVerify, type JWTPayload } from 'jose';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Identity } from '../../connectors/kit/access/identity.ts';
import { isPlainName, nameOf, principalOf } from '../../core/access/principal.ts';
import { BrokerError } from '../../core/errors.ts';
import { TOKEN_CHARS_MAX } from '../../transport/net/credentials.ts';
import { splitAudiences, type AuthenticationConfig } from '../config/security.ts';
import { groupsInClaim, isGroupName } from './groups.ts';
import { readTokenKey } from './token-keys.ts';
import type { OidcProvider } from './oidc.ts';

/** The size of the cache of verified tokens. The oldest entry is evicted first. */
const KNOWN_TOKENS_MAX = 10_000;
/** The allowed clock skew between the issuer and the broker. */
const CLOCK_TOLERANCE_SECONDS = 5;

interface VerifiedToken {
  readonly principal: string;
  readonly isFromProvider: boolean;
  /** Unix ms. */
  readonly expiresAt: number;
}

/** A connection or call that must end when its token is no longer valid. */
interface Watch {
  readonly token: string;
  readonly onInvalid: () => void;
  timer?: Timer;
}

interface Trust {
  /** The values that the configured key's tokens must have. Empty: any. */
  readonly jwtAudience?: string;
  readonly jwtIssuer?: string;
  readonly provider?: OidcProvider | undefined;
  /** Whether a name is closed to the provider's tokens now. */
  readonly isLocalName?: (name: string) => boolean;
  /** Gets the doubt about a key that was read, once for each key. */
  readonly warn?: (text: string) => void;
}

/** Verifies JSON Web Tokens (RFC 7519) with the configured key and algorithm, or with the keys of a provider. */
export class TokenVerifier implements Identity {
  readonly required = true;
  readonly #config: AuthenticationConfig['jwtConfig'];
  readonly #clock: Clock;
  readonly #known = new Map<string, VerifiedToken>();
  readonly #watches = new Set<Watch>();
  readonly #trust: Trust;
  /** Undefined if only the provider's tokens count. */
  #key: KeyObject | undefined;
  /** Counts the changes of this key and of the provider's. */
  #keyChanges = 0;

  /** Throws an error that names the setting when there is no usable key. */
  constructor(config: AuthenticationConfig['jwtConfig'], clock: Clock, trust: Trust = {}) {
    this.#trust = trust;
    this.#config = config;
    this.#clock = clock;
    if (trust.provider === undefined || config.key + config.filePath !== '') {
      const { key, warning } = readTokenKey(config);
      this.#key = key;
      if (warning !== undefined) trust.warn?.(warning);
    }
    if (trust.provider !== undefined) trust.provider.onNewKeys = () => this.#keysChanged();
  }

  known(token: string): string | undefined {
    const known = this.#known.get(token);
    if (known === undefined) return undefined;
    if (known.expiresAt > this.#clock.now() && !this.#hasLocalName(known)) return known.principal;
    this.#known.delete(token);
    return undefined;
  }

  async verify(token: string): Promise<string> {
    const keyChanges = this.#keyChanges;
    const known = token.length > TOKEN_CHARS_MAX ? undefined : await this.#read(token);
    if (known === undefined) {
      throw new BrokerError('unauthenticated', 'the token is not valid');
    }
    // If the key was replaced during verification, the result is valid for this call but is not cached.
    if (keyChanges === this.#keyChanges) this.#remember(token, known);
    return known.principal;
  }

  watch(token: string, onInvalid: () => void): () => void {
    const watch: Watch = { token, onInvalid };
    this.#watches.add(watch);
    this.#endAtExpiry(watch);
    // It may have been verified with a key that was replaced meanwhile.
    if (this.known(token) === undefined) void this.#verifyAgain(watch);
    return () => this.#forget(watch);
  }

  /** Ends the watch when the token expires. The token was verified before, so its `exp` can be trusted. */
  #endAtExpiry(watch: Watch): void {
    const expiresAt = this.#known.get(watch.token)?.expiresAt ?? expiryOf(decodeJwt(watch.token).exp);
    if (expiresAt === Infinity) return;
    const leftMs = expiresAt - this.#clock.now();
    if (leftMs <= 0) this.#end(watch);
    // A timer with a very long delay may fire early, so the callback checks the time again.
    else watch.timer = this.#clock.after(leftMs, () => this.#endAtExpiry(watch));
  }

  async #verifyAgain(watch: Watch): Promise<void> {
    if ((await this.#read(watch.token).catch(() => undefined)) === undefined) this.#end(watch);
  }

  #end(watch: Watch): void {
    if (!this.#watches.has(watch)) return;
    this.#forget(watch);
    watch.onInvalid();
  }

  #forget(watch: Watch): void {
    this.#watches.delete(watch);
    watch.timer?.cancel();
  }

  /** Reads the key again. If it changed, clears the cache, verifies the watched tokens again and returns true. */
  refresh(): boolean {
    void this.#trust.provider?.refresh();
    if (this.#key === undefined) return false;
    const { key, warning } = readTokenKey(this.#config);
    if (key.equals(this.#key)) return false;
    this.#key = key;
    if (warning !== undefined) this.#trust.warn?.(warning);
    this.#keysChanged();
    return true;
  }

  /** Ends the connections of the provider's clients whose names have become local. Call it when the users have changed. */
  checkNames(): void {
    if (this.#trust.provider?.config.separateUsers !== true) return;
    for (const watch of this.#watches) {
      const known = this.#known.get(watch.token);
      if (known === undefined) void this.#verifyAgain(watch);
      else if (this.#hasLocalName(known)) this.#end(watch);
    }
  }

  #hasLocalName({ principal, isFromProvider }: VerifiedToken): boolean {
    return isFromProvider && this.#trust.isLocalName?.(nameOf(principal)) === true;
  }

  #keysChanged(): void {
    this.#keyChanges++;
    this.#known.clear();
    for (const watch of this.#watches) void this.#verifyAgain(watch);
  }

  async #read(token: string): Promise<VerifiedToken | undefined> {
    const { jwtAudience: audience = '', jwtIssuer: issuer = '', provider } = this.#trust;
    const time = { clockTolerance: CLOCK_TOLERANCE_SECONDS, currentDate: new Date(this.#clock.now()) };
    const options = {
      ...time,
      algorithms: [this.#config.signatureType],
      ...(audience !== '' && { audience: splitAudiences(audience) }),
      ...(issuer !== '' && { issuer }),
    };
    if (this.#key !== undefined) {
      const known = await this.#identify(jwtVerify(token, this.#key, options).then(({ payload }) => payload));
      if (known !== undefined) return known;
    }
    const known = provider && (await this.#identify(provider.verify(token, time), provider));
    return known === undefined || this.#hasLocalName(known) ? undefined : known;
  }

  async #identify(
    verifying: Promise<JWTPayload>,
    provider?: OidcProvider,
  ): Promise<VerifiedToken | undefined> {
    try {
      const payload = await verifying;
      const name = payload[(provider?.config ?? this.#config).claim];
      if (typeof name !== 'string' || name === '' || !isPlainName(name)) return undefined;
      const groupsClaim = provider?.config.groupsClaim ?? '';
      if (provider !== undefined && isGroupName(name)) return undefined;
      const principal = principalOf(name, groupsClaim === '' ? [] : groupsInClaim(payload, groupsClaim));
      return { principal, isFromProvider: provider !== undefined, expiresAt: expiryOf(payload.exp) };
    } catch (error) {
      if (error instanceof BrokerError) throw error;
      // The client gets the same error for every kind of invalid token.
      return undefined;
    }
  }

  #remember(token: string, known: VerifiedToken): void {
    if (this.#known.size >= KNOWN_TOKENS_MAX) {
      const [oldest] = this.#known.keys();
      if (oldest !== undefined) this.#known.delete(oldest);
    }
    this.#known.set(token, known);
  }
}

/** The expiry in Unix ms, including the clock tolerance that verification allows. */
function expiryOf(exp: number | undefined): number {
  return exp === undefined ? Infinity : (exp + CLOCK_TOLERANCE_SECONDS) * 1000;
}
