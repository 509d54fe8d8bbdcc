import { createHash, randomBytes } from 'node:crypto';
import {
  createRemoteJWKSet,
  decodeJwt,
  errors,
  jwtVerify,
  type JWTPayload,
  type JWTVerifyOptions,
} from 'jose';
import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import { isTrustedUrl, type AuthenticationConfig } from '../config/security.js';

const TIMEOUT_MS = 5_000;
/** Anyone can send a token with an unknown key, so such tokens cause at most one request in this time. */
const COOLDOWN_MS = 5_000;
const SIGN_INS_MAX = 16;

interface Discovered {
  readonly document: Readonly<Record<string, unknown>>;
  readonly keys: ReturnType<typeof createRemoteJWKSet>;
}

/** An OpenID Connect provider. While it is down, the keys that were fetched last stay in use. */
export class OidcProvider {
  /** Called when the provider has added or withdrawn a key. */
  onNewKeys: (() => void) | undefined;
  readonly config: AuthenticationConfig['oidc'];
  readonly #audience: string[];
  readonly #clock: Clock;
  readonly #log: Log;
  #discovered: Discovered | undefined;
  #loading: Promise<void> | undefined;
  #demandedAt = -Infinity;
  #problem: string | undefined;
  #signIns = 0;

  constructor({ oidc, jwtAudience }: AuthenticationConfig, clock: Clock, log: Log) {
    this.config = oidc;
    this.#audience = [jwtAudience, oidc.clientId].filter((one) => one !== '');
    this.#clock = clock;
    this.#log = log;
  }

  /** Fetches the keys again. It logs a failure, and never rejects. */
  refresh(): Promise<void> {
    return (this.#loading ??= this.#load().finally(() => (this.#loading = undefined)));
  }

  /** Rejects with `unavailable` if the provider's keys have never been fetched, and with another error if the token is invalid. */
  async verify(token: string, time: JWTVerifyOptions): Promise<JWTPayload> {
    const { issuer, claim } = this.config;
    if (decodeJwt(token).iss !== issuer) throw new Error('The token is from another issuer');
    const { keys } = await this.#ready();
    const options = { ...time, issuer, audience: this.#audience, requiredClaims: ['exp'] };
    const { payload } = await jwtVerify(token, keys, options).catch(async (error: unknown) => {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      await this.#refreshOnDemand();
      return jwtVerify(token, keys, options);
    });
    if (claim === 'email' && String(payload['email_verified']) === 'false')
      throw new Error('The address is not verified');
    return payload;
  }

  /** Begins the authorization code flow with PKCE. The browser keeps `state` and `verifier`, so any node can finish it. */
  async beginSignIn(redirectUri: string): Promise<{ url: string; state: string; verifier: string }> {
    const url = endpointIn((await this.#ready()).document, 'authorization_endpoint');
    const state = randomBytes(16).toString('base64url');
    const verifier = randomBytes(32).toString('base64url');
    const parameters = {
      response_type: 'code',
      client_id: this.config.clientId,
      redirect_uri: redirectUri,
      scope: this.config.scopes,
      state,
      code_challenge: createHash('sha256').update(verifier).digest('base64url'),
      code_challenge_method: 'S256',
    };
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
    return { url: url.href, state, verifier };
  }

  /** Exchanges the code for an ID token. */
  async finishSignIn({
    code,
    verifier,
    redirectUri,
  }: Record<'code' | 'verifier' | 'redirectUri', string>): Promise<string> {
    const { clientId, clientSecret } = this.config;
    const url = endpointIn((await this.#ready()).document, 'token_endpoint');
    if (this.#signIns >= SIGN_INS_MAX)
      throw new BrokerError('unavailable', 'Too many sign-ins are under way. Try again.');
    const login = btoa(`${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`);
    const body = new URLSearchParams({
      grant_type: 'authorization_code',
      client_id: clientId,
      code,
      code_verifier: verifier,
      redirect_uri: redirectUri,
    });
    this.#signIns++;
    const answer = await fetchJson(url, {
      method: 'POST',
      body,
      headers: clientSecret === '' ? {} : { authorization: `Basic ${login}` },
    })
      .catch(() => Promise.reject(unreachable()))
      .finally(() => this.#signIns--);
    if (typeof answer['id_token'] === 'string') return answer['id_token'];
    throw new BrokerError(
      'unauthenticated',
      `The identity provider refused the sign-in: ${String(answer['error']).slice(0, 100)}`,
    );
  }

  async #ready(): Promise<Discovered> {
    if (this.#discovered === undefined) await this.#refreshOnDemand();
    if (this.#discovered === undefined) throw unreachable();
    return this.#discovered;
  }

  async #refreshOnDemand(): Promise<void> {
    if (this.#loading !== undefined || this.#clock.now() - this.#demandedAt < COOLDOWN_MS)
      return this.#loading;
    this.#demandedAt = this.#clock.now();
    return this.refresh();
  }

  async #load(): Promise<void> {
    try {
      const discovered = this.#discovered ?? (await this.#discover());
      const before = JSON.stringify(discovered.keys.jwks());
      await discovered.keys.reload();
      this.#discovered = discovered;
      this.#problem = undefined;
      if (JSON.stringify(discovered.keys.jwks()) !== before) this.onNewKeys?.();
    } catch (caught) {
      const error = String(caught instanceof Error && caught.cause instanceof Error ? caught.cause : caught);
      if (error !== this.#problem)
        this.#log.warn(
          'Failed to fetch the keys of AUTHENTICATION_OIDC_ISSUER; any earlier keys stay in use',
          { error },
        );
      this.#problem = error;
    }
  }

  async #discover(): Promise<Discovered> {
    const { issuer } = this.config;
    const document = await fetchJson(
      new URL(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`),
    );
    if (document['issuer'] !== issuer)
      throw new Error(`The discovery document is for the issuer ${String(document['issuer'])}`);
    // Left to itself, jose would discard its keys after a while, even when it cannot fetch new ones.
    const options = { timeoutDuration: TIMEOUT_MS, cacheMaxAge: Infinity, cooldownDuration: Infinity };
    return { document, keys: createRemoteJWKSet(endpointIn(document, 'jwks_uri'), options) };
  }
}

function endpointIn(document: Discovered['document'], name: string): URL {
  const url = document[name];
  if (isTrustedUrl(url)) return new URL(url);
  throw new BrokerError('precondition', `The identity provider's ${name} is not an https:// URL.`);
}

async function fetchJson(url: URL, request: RequestInit = {}): Promise<Discovered['document']> {
  const response = await fetch(url, {
    ...request,
    redirect: 'error',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return { ...((await response.json()) as object) };
}

function unreachable(): BrokerError {
  return new BrokerError('unavailable', 'The identity provider cannot be reached. Try again.');
}
