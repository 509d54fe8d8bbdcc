import type { Clock, Timer } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { logRefusal } from '../../base/refusal-log.js';
import { readTextFile } from '../../connectors/kit/files/read-file.js';
import { NO_IDENTITY, type Identity } from '../../connectors/kit/access/identity.js';
import type { TlsSource } from '../../connectors/kit/net/tls-gate.js';
import { OpenGate, PolicyGate, type Gatekeeper, type Refusals } from '../../core/access/gatekeeper.js';
import type { AccessPolicy } from '../../core/access/policy.js';
import type { Broker } from '../../core/broker-api.js';
import type { AuthenticationConfig, AuthorizationConfig, SecurityConfig } from '../config/security.js';
import type { readPolicy } from './policy-text.js';
import { hasTls, TlsSettings } from './tls-settings.js';
import type { TokenVerifier } from './token-verifier.js';

export interface SecurityParts {
  readonly config: {
    readonly security: SecurityConfig;
    readonly authentication: AuthenticationConfig;
    readonly authorization: AuthorizationConfig;
  };
  readonly clock: Clock;
  readonly log: Log;
}

/** Modules that are imported only when the configuration enables them. */
interface Loaded {
  readonly newVerifier: (() => TokenVerifier) | undefined;
  readonly readPolicy: typeof readPolicy | undefined;
}

/** Reads the keys, the policy and the TLS files. If one is invalid, rejects with an error that names its setting. */
export async function openSecurity(parts: SecurityParts): Promise<Security> {
  const { authentication, authorization } = parts.config;
  const tokens = authentication.enable ? await import('./token-verifier.js') : undefined;
  const policies = authorization.enable ? await import('./policy-text.js') : undefined;
  return new Security(parts, {
    newVerifier: tokens && (() => new tokens.TokenVerifier(authentication.jwtConfig, parts.clock)),
    readPolicy: policies?.readPolicy,
  });
}

/** A reloadable part: the certificates, the token key or the policy. */
interface Part {
  readonly name: string;
  readonly everySeconds: number;
  /** Reads the files again and returns true if they changed. Throws if they are invalid. */
  readonly refresh: () => boolean;
}

/** Refusals since the start. */
export interface SecurityStats {
  /** Undefined if authentication is off. */
  readonly tokensRefused: number | undefined;
  /** Empty if authorization is off. */
  readonly refusals: readonly Readonly<Refusals>[];
}

/** Authentication, authorization and TLS. Their files can be reloaded while the broker runs. */
export class Security {
  readonly identity: Identity;
  readonly tls: TlsSource | undefined;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #parts: Part[] = [];
  readonly #timers = new Map<Part, Timer>();
  readonly #problems = new Map<Part, string>();
  readonly #authorization: AuthorizationConfig;
  readonly #readPolicy: Loaded['readPolicy'];
  #verifier: TokenVerifier | undefined;
  #policyText: string | undefined;
  #policy: AccessPolicy | undefined;
  #gate: PolicyGate | undefined;

  constructor({ config, clock, log }: SecurityParts, loaded: Loaded) {
    this.#clock = clock;
    this.#log = log;
    this.#authorization = config.authorization;
    this.#readPolicy = loaded.readPolicy;
    const { autoReload } = config.security;
    if (hasTls(config.security)) {
      const tls = new TlsSettings(config.security);
      this.tls = tls;
      this.#parts.push({ name: 'certificates', everySeconds: autoReload, refresh: () => tls.refresh() });
      log.info('TLS is enabled on all listeners', { certificateValidTo: tls.validTo });
    }
    const verifier = loaded.newVerifier?.();
    if (verifier !== undefined) {
      this.identity = {
        required: verifier.required,
        known: (token) => verifier.known(token),
        verify: (token) =>
          verifier.verify(token).catch((caught: unknown) => {
            const setting =
              config.authentication.jwtConfig.key === ''
                ? 'AUTHENTICATION_JWT_CONFIG_FILE_PATH'
                : 'AUTHENTICATION_JWT_CONFIG_KEY';
            logRefusal({ log, clock }, setting, 'the token is expired, malformed or signed with another key');
            throw caught;
          }),
        watch: (token, onInvalid) => verifier.watch(token, onInvalid),
        onMissingToken: () => logRefusal({ log, clock }, 'AUTHENTICATION_ENABLE', 'the client has no token'),
      };
      this.#verifier = verifier;
      this.#parts.push({ name: 'token key', everySeconds: autoReload, refresh: () => verifier.refresh() });
    } else {
      this.identity = NO_IDENTITY;
    }
    if (this.#readPolicy !== undefined) {
      this.#refreshPolicy();
      const everySeconds = config.authorization.autoReload;
      this.#parts.push({ name: 'policy', everySeconds, refresh: () => this.#refreshPolicy() });
    }
  }

  /** Creates the gatekeeper from which connectors get each client's broker. Call it once. */
  gateOf(broker: Broker): Gatekeeper {
    if (this.#policy === undefined) return new OpenGate(broker);
    const setting =
      this.#authorization.policyData === '' ? 'AUTHORIZATION_FILE_PATH' : 'AUTHORIZATION_POLICY_DATA';
    this.#gate = new PolicyGate(broker, this.#policy, {
      refused: ({ message }) => logRefusal({ log: this.#log, clock: this.#clock }, setting, message),
      changed: () => undefined,
    });
    return this.#gate;
  }

  stats(): SecurityStats {
    return { tokensRefused: this.#verifier?.refused, refusals: this.#gate?.refusals ?? [] };
  }

  start(): void {
    for (const part of this.#parts) this.#scheduleRefresh(part);
  }

  stop(): void {
    for (const timer of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }

  /** Reads all files again now. An invalid file is logged, and its previous content stays in force. */
  reload(): void {
    for (const part of this.#parts) this.#refresh(part);
  }

  #scheduleRefresh(part: Part): void {
    if (part.everySeconds === 0) return;
    this.#timers.set(
      part,
      this.#clock.after(part.everySeconds * 1000, () => {
        this.#refresh(part);
        this.#scheduleRefresh(part);
      }),
    );
  }

  #refresh(part: Part): void {
    try {
      if (part.refresh()) this.#log.info('reloaded', { what: part.name });
      this.#problems.delete(part);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      // The same error is logged once, not at every check.
      if (this.#problems.get(part) === why) return;
      this.#problems.set(part, why);
      this.#log.error('Failed to reload a security file; the previous version stays in effect', {
        what: part.name,
        error: why,
      });
    }
  }

  #refreshPolicy(): boolean {
    const { policyData: data, filePath: file } = this.#authorization;
    const name = data === '' ? `AUTHORIZATION_FILE_PATH: ${file}` : 'AUTHORIZATION_POLICY_DATA';
    const text = data === '' ? readTextFile('AUTHORIZATION_FILE_PATH', file) : data;
    if (text === this.#policyText) return false;
    const policy = this.#readPolicy?.(name, text);
    if (policy === undefined) return false;
    this.#policyText = text;
    this.#policy = policy;
    this.#gate?.replace(policy);
    return true;
  }
}
