import { createHash, randomBytes } from 'node:crypto';
import {
  createRemoteJWKSet,
  customFetch,
  decodeJwt,
  errors,
  jwtVerify,
  type JWTPayload,
  type JWTVerifyOptions,
} from 'jose';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError, describeError } from '../../core/errors.ts';
import { readCredentialFile } from '../../input/files/read-file.ts';
import { isTrustedUrl, splitAudiences, type AuthenticationConfig } from '../config/security.ts';

const TIMEOUT_MS = 5_000;
/** Anyone can send a token with an unknown key, so such tokens cause at most one request in this time. */
const COOLDOWN_MS = 5_000;
const SIGN_INS_MAX = 16;
const TOKEN_SETTING = 'AUTHENTICATION_OIDC_TOKEN_FILENAME';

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
    this.#audience = [...splitAudiences(jwtAudience), oidc.clientId].filter((one) => one !== '');
    this.#clock = clock;
    this.#log = log;
  }

  /** Fetches the keys again. It logs a failure, and never rejects. */
  refresh(): Promise<void> {
    return (this.#loading ??= this.#load().finally(() => (this.#loading = undefined)));
  }

  /** Rejects with `unavailable` if the token's key is unknown and the provider is down, and with another error if the token is invalid. */
  async verify(token: string, time: JWTVerifyOptions): Promise<JWTPayload> {
    const { issuerAlias, claim } = this.config;
    const issuer = [this.config.issuer, issuerAlias].filter((one) => one !== '');
    if (!issuer.includes(decodeJwt(token).iss ?? '')) throw new Error('The token is from another issuer');
    const { keys } = await this.#ready();
    const options = { ...time, issuer, requiredClaims: ['exp'] };
    const { payload } = await jwtVerify(token, keys, options).catch(async (error: unknown) => {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      await this.#refreshOnDemand();
      if (this.#problem !== undefined) throw unreachable();
      return jwtVerify(token, keys, options);
    });
    // Cognito's access tokens have no audience, and name their client instead.
    const audiences: unknown[] = [payload.aud ?? payload['client_id']].flat();
    if (!this.#audience.some((one) => audiences.includes(one)))
      throw new Error('The token is for another audience');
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
      // Okta refuses a request that names the client both here and in the header.
      ...(clientSecret === '' && { client_id: clientId }),
      code,
      code_verifier: verifier,
      redirect_uri: redirectUri,
    });
    this.#signIns++;
    const answer = await send(url, {
      method: 'POST',
      body,
      headers: clientSecret === '' ? {} : { authorization: `Basic ${login}` },
    })
      .then(readJson)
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
      const error = describeError(
        caught instanceof Error && caught.cause instanceof Error ? caught.cause : caught,
      );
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
    const response = await this.#get(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
    const document = await readJson(response);
    if (document['issuer'] !== issuer)
      throw new Error(`The discovery document is for the issuer ${String(document['issuer'])}`);
    // Left to itself, jose would discard its keys after a while, even when it cannot fetch new ones.
    const options = {
      [customFetch]: (url: string) => this.#get(url),
      cacheMaxAge: Infinity,
      cooldownDuration: Infinity,
    };
    return { document, keys: createRemoteJWKSet(endpointIn(document, 'jwks_uri'), options) };
  }

  /** Fetches the discovery document or the keys. The token is read each time, because Kubernetes replaces it. */
  async #get(url: string): Promise<Response> {
    const { tokenFilename } = this.config;
    const headers = new Headers({
      accept: 'application/json, application/jwk-set+json',
      'user-agent': 'polymq',
    });
    if (tokenFilename !== '') headers.set('authorization', `Bearer ${readToken(tokenFilename)}`);
    const response = await send(new URL(url), { headers });
    if (response.ok) return response;
    await response.body?.cancel();
    const advice = [401, 403].includes(response.status) ? `. Check ${TOKEN_SETTING}` : '';
    throw new Error(`${url} answered with status ${response.status}${advice}`);
  }
}

function endpointIn(document: Discovered['document'], name: string): URL {
  const url = document[name];
  if (isTrustedUrl(url)) return new URL(url);
  throw new BrokerError('precondition', `The identity provider's ${name} is not an https:// URL.`);
}

function readToken(path: string): string {
  const token = readCredentialFile(TOKEN_SETTING, path);
  // The error for an invalid header would put the file's content in the log.
  if (/[^!-~]/.test(token)) throw new Error(`${TOKEN_SETTING}: ${path} must hold only a token`);
  return token;
}

function send(url: URL, request: RequestInit): Promise<Response> {
  return fetch(url, { ...request, redirect: 'error', signal: AbortSignal.timeout(TIMEOUT_MS) });
}

async function readJson(response: Response): Promise<Discovered['document']> {
  return { ...((await response.json()) as object) };
}

function unreachable(): BrokerError {
  return new BrokerError('unavailable', 'The identity provider cannot be reached. Try again.');
}
