import { type Clock, realTime, SystemClock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { logRefusal } from '../../base/refusal-log.ts';
import { readTextFile } from '../../input/files/read-file.ts';
import {
  NO_IDENTITY,
  type Identity,
  nameInToken,
  type SharedPortGuard,
} from '../../connectors/kit/access/identity.ts';
import { attemptedOperation } from '../../connectors/kit/access/attempted.ts';
import type { TlsSource } from '../../transport/net/tls-gate.ts';
import {
  OpenGate,
  PolicyGate,
  type AccessObserver,
  type Gatekeeper,
  type Isolation,
  type Refusals,
} from '../../core/access/gatekeeper.ts';
import { RECORD_OWN_GROUPS, recordsOwnGroups } from '../../core/access/group-claims.ts';
import type { AccessPolicy, Policy } from '../../core/access/policy.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { AuthenticationConfig, AuthorizationConfig, SecurityConfig } from '../config/security.ts';
import type { DeclaredUser } from '../config/users.ts';
import type { readPolicy } from './policy-text.ts';
import { hasTls, TlsSettings } from './tls-settings.ts';
import type { TokenVerifier } from './token-verifier.ts';
import { BrokerError } from '../../core/errors.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../core/ports/placement.ts';
import { retryOnConflict } from '../../core/registry/conflicts.ts';
import { OwnedRegistry } from '../../core/registry/owned-registry.ts';
import type { RegistryEntry } from '../../core/registry/types.ts';
import { Attempts } from './attempts.ts';
import { RecentRefusals, type Refusal } from './recent-refusals.ts';
import { Reloads, type Part } from './reloads.ts';
import { AuditLog } from './audit.ts';
import { describeRuleChanges } from './change-audit.ts';
import { isolationOf, requiresClientCertificates } from './exposure.ts';
import { requirePlainNames } from './groups.ts';
import type { OidcProvider } from './oidc.ts';
import { joinTokens } from './tokens.ts';
import type { Directory } from './users/directory.ts';
import type { ConnectorRights } from './users/rights.ts';
import { GENERATION_KIND, USER_KIND } from '../../core/access/resource.ts';
import type { QuotaAction, UserQuotas } from './quotas.ts';
import { hasQuotas, type QuotasConfig } from '../config/quotas.ts';
import type { NamedResource } from '../../connectors/kit/access/stored-access.ts';
import type { RuleStore } from './rule-store.ts';
import type { UserRecord } from './users/record.ts';
import type { ScramStore } from './users/scram-store.ts';
import { noteClientFailure } from '../../connectors/kit/hosting/client-failures.ts';
import type { Setbacks } from '../../core/ports/setbacks.ts';

/** The connectors' own lists of credentials. */
export interface CredentialLists extends ConnectorRights {
  readonly sharedPort?: SharedPortGuard;
  readonly hasAdministrators?: boolean;
  /** The names in the configuration's lists. */
  names(): readonly string[];
  has(name: string): boolean;
  resourceOf?(channel: string): NamedResource | undefined;
}

const NO_LISTS: CredentialLists = {
  names: () => [],
  has: () => false,
  ownChannels: () => [],
  expressionOf: () => undefined,
};

export interface SecurityParts {
  readonly lists?: CredentialLists;
  readonly config: {
    readonly security: SecurityConfig;
    readonly authentication: AuthenticationConfig;
    readonly authorization: AuthorizationConfig;
    readonly quotas?: QuotasConfig;
  };
  readonly clock: Clock;
  readonly log: Log;
}

/** Modules that are imported only when the configuration enables them. */
interface Loaded {
  readonly stores:
    | { readonly RuleStore: typeof RuleStore; readonly ScramStore: typeof ScramStore }
    | undefined;
  readonly quotas: UserQuotas | undefined;
  readonly verifier: TokenVerifier | undefined;
  readonly provider: OidcProvider | undefined;
  readonly users: Directory | undefined;
  readonly readPolicy: typeof readPolicy | undefined;
}

/** Reads the keys, the policy and the TLS files. If one is invalid, rejects with an error that names its setting. */
export async function openSecurity(parts: SecurityParts): Promise<Security> {
  const { authentication, authorization, quotas } = parts.config;
  const { clock, log, lists = NO_LISTS } = parts;
  const { jwtConfig, oidc, users } = authentication;
  if (users.length > 0) requirePlainNames(lists.names());
  const provider =
    oidc.issuer === '' ? undefined : new (await import('./oidc.ts')).OidcProvider(authentication, clock, log);
  const tokens =
    jwtConfig.key + jwtConfig.filePath + oidc.issuer !== '' ? await import('./token-verifier.ts') : undefined;
  const directory =
    users.length > 0 ? new (await import('./users/directory.ts')).Directory(users, clock) : undefined;
  const isLocalName = (name: string): boolean => {
    const isLocal = oidc.separateUsers && (directory?.hasSecret(name) === true || lists.has(name));
    if (isLocal)
      logRefusal(
        parts,
        'AUTHENTICATION_OIDC_SEPARATE_USERS',
        `the provider's token has the name of the local user ${name}`,
      );
    return isLocal;
  };
  const policies = authorization.enable ? await import('./policy-text.ts') : undefined;
  const hasStores = users.length > 0 || authorization.enable || lists.hasAdministrators === true;
  return new Security(parts, {
    stores: hasStores
      ? { ...(await import('./rule-store.ts')), ...(await import('./users/scram-store.ts')) }
      : undefined,
    provider,
    quotas:
      quotas !== undefined && (hasStores || hasQuotas(quotas))
        ? new (await import('./quotas.ts')).UserQuotas(quotas, realTime(clock), log)
        : undefined,
    verifier:
      tokens &&
      new tokens.TokenVerifier(jwtConfig, clock, {
        ...authentication,
        provider,
        isLocalName,
        warn: (text) => log.warn(text),
      }),
    users: directory,
    readPolicy: policies?.readPolicy,
  });
}

/** Refusals since the start. */
export interface SecurityStats {
  /** Undefined if authentication is off. */
  readonly tokensRefused: number | undefined;
  /** Empty if authorization is off. */
  readonly refusals: readonly Readonly<Refusals>[];
  /** Absent unless a quota is configured. */
  readonly quotaActions?: Readonly<Record<QuotaAction, number>> | undefined;
}

/** Authentication, authorization and TLS. Their files can be reloaded while the broker runs. */
export class Security {
  /** `gateOf` adds its `stored` part. */
  readonly identity: Identity & { stored?: Identity['stored'] };
  readonly tls: TlsSource | undefined;
  readonly audit: AuditLog;
  /** Undefined unless users are declared. */
  readonly users: Directory | undefined;
  readonly provider: OidcProvider | undefined;
  readonly #attempts: Attempts;
  readonly #refusals = new RecentRefusals();
  readonly #quotas: UserQuotas | undefined;
  readonly #verifier: TokenVerifier | undefined;
  readonly #lists: CredentialLists;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #reloads: Reloads;
  readonly #authorization: AuthorizationConfig;
  readonly #readPolicy: Loaded['readPolicy'];
  readonly #stores: Loaded['stores'];
  readonly #separatesUsers: boolean;
  readonly #isolation: Isolation;
  /** The configuration neither guards every port nor says that it does not. */
  readonly #hasNoChoiceOfLogins: boolean;
  #tokensRefused = 0;
  #policyText: string | undefined;
  #policy: AccessPolicy | undefined;
  #gate: PolicyGate | undefined;
  #scram: ScramStore | undefined;

  constructor({ config, clock, log, lists = NO_LISTS }: SecurityParts, loaded: Loaded) {
    const { users, verifier, quotas } = loaded;
    this.#quotas = quotas;
    this.#separatesUsers = loaded.provider !== undefined && config.authentication.oidc.separateUsers;
    this.#isolation = isolationOf(config);
    this.#hasNoChoiceOfLogins =
      config.authentication.enable === undefined && !requiresClientCertificates(config.security);
    this.#stores = loaded.stores;
    this.#verifier = verifier;
    this.users = users;
    this.provider = loaded.provider;
    this.#lists = lists;
    this.audit = new AuditLog(clock, config.security.auditLog ? log : undefined);
    this.#clock = clock;
    this.#log = log;
    this.#reloads = new Reloads(clock, log);
    this.#authorization = config.authorization;
    this.#readPolicy = loaded.readPolicy;
    const { autoReload } = config.security;
    if (hasTls(config.security)) {
      const tls = new TlsSettings(config.security);
      this.tls = tls;
      this.#reloads.add({ name: 'certificates', everySeconds: autoReload, refresh: () => tls.refresh() });
      log.info('TLS is enabled on all listeners', { certificateValidTo: tls.validTo });
    }
    // The delays are network time, which a test's clock must not hold up.
    const attempts = new Attempts(
      this.audit,
      new SystemClock(),
      (name) => users?.has(name) === true || lists.has(name),
    );
    this.#attempts = attempts;
    this.identity =
      config.authentication.enable === true
        ? { ...this.#requiredLogin(config.authentication, verifier), users, attempts, quotas }
        : { ...NO_IDENTITY, attempts, quotas, sharedPort: lists.sharedPort };
    if (verifier !== undefined)
      this.#reloads.add({ name: 'token key', everySeconds: autoReload, refresh: () => verifier.refresh() });
    if (this.#readPolicy !== undefined) {
      this.#refreshPolicy();
      const everySeconds = config.authorization.autoReload;
      this.#reloads.add({ name: 'policy', everySeconds, refresh: () => this.#refreshPolicy() });
    }
  }

  #requiredLogin({ jwtConfig, oidc }: AuthenticationConfig, verifier: TokenVerifier | undefined): Identity {
    const tokens = joinTokens(this.users, verifier);
    const keySetting =
      jwtConfig.key === '' ? 'AUTHENTICATION_JWT_CONFIG_FILE_PATH' : 'AUTHENTICATION_JWT_CONFIG_KEY';
    return {
      ...tokens,
      required: true,
      verify: (token) =>
        tokens.verify(token).catch((caught: unknown) => {
          if (BrokerError.from(caught).kind !== 'unauthenticated') throw caught;
          this.#tokensRefused++;
          if (verifier === undefined || (this.users !== undefined && nameInToken(token) !== ''))
            this.#logRefusal('AUTHENTICATION_USERS', 'the user name or the password is wrong');
          else
            this.#logRefusal(
              oidc.issuer === '' ? keySetting : 'AUTHENTICATION_OIDC_ISSUER',
              'the token is expired, malformed or signed with another key, has another audience or issuer, or lacks the claim that names its client',
            );
          throw caught;
        }),
      onMissingToken: () => this.#logRefusal('AUTHENTICATION_ENABLE', 'the client has no token'),
    };
  }

  #logRefusal(setting: string, reason: string): void {
    logRefusal({ log: this.#log, clock: this.#clock }, setting, reason);
  }

  /** Creates the gatekeeper from which connectors get each client's broker. Call it once. */
  gateOf(broker: Broker, placement: Placement = LOCAL_PLACEMENT): Gatekeeper {
    this.users?.follow(broker.registry, placement, () => {
      this.#verifier?.checkNames();
      this.#applyPolicy();
    });
    const policy = this.#wholePolicy();
    const rules = this.#openStores(broker);
    const fileSetting =
      this.#authorization.policyData === '' ? 'AUTHORIZATION_FILE_PATH' : 'AUTHORIZATION_POLICY_DATA';
    const observer: AccessObserver = {
      refused: ({ message, clientId, action, requirement: { channel, access } }, origin) => {
        if (access === 'write') this.#refusals.note({ cause: 'right', user: clientId, detail: channel });
        if (policy !== undefined)
          this.#logRefusal(this.#policy === undefined ? 'AUTHENTICATION_USERS' : fileSetting, message);
        this.audit.record('denied', clientId, origin, {
          detail: `${action} ${channel}`,
          operation: attemptedOperation(),
        });
      },
      changed: ({ clientId, origin }, action, resource, type) =>
        typeof resource === 'string'
          ? this.audit.record(type ?? 'resource', clientId, origin, `${action} ${resource}`)
          : this.audit.record('resource', clientId, origin, {
              detail: `${action} ${resource.id}`,
              channel: resource.channel,
            }),
      read: ({ clientId, origin }, action, resource) =>
        this.audit.record('read', clientId, origin, `${action} ${resource}`),
    };
    if (policy === undefined) return new OpenGate(broker, observer);
    this.#gate = new PolicyGate(broker, policy, observer, this.#isolation);
    this.#gate.denials =
      rules &&
      ((user, origin, channel) => {
        const resource = rules.count === 0 ? undefined : this.#lists.resourceOf?.(channel);
        return resource === undefined ? 0 : rules.denied(user, origin, resource);
      });
    return this.#gate;
  }

  /** Gives each user its own groups for good, unless users may have shared groups in this store without a right. Call it before any client connects. */
  async recordIsolation(broker: Broker, store: 'new' | 'used'): Promise<void> {
    const isolation = this.#wholePolicy() === undefined ? 'off' : this.#isolation;
    if (isolation === 'off' || recordsOwnGroups(broker.registry)) return;
    if (store === 'new') await broker.change([RECORD_OWN_GROUPS]);
    // The setting applies without the entry, so a store that is full must still open.
    else if (isolation === 'chosen') await broker.change([RECORD_OWN_GROUPS]).catch(() => undefined);
  }

  /** Records who is declared, so that a later user of a name can be told from one who has left. Never rejects. */
  async recordDeclaredUsers(broker: Broker): Promise<void> {
    const { users } = this;
    if (users === undefined) return;
    await retryOnConflict(broker, async () => {
      const changes = users.declarationChanges(broker.registry);
      if (changes.length > 0) await broker.change(changes);
    }).catch((error: unknown) =>
      this.#log.warn(
        "Failed to store which users are declared. Until the next start or change of users, a new user with a removed one's name would resume its deliveries",
        { error },
      ),
    );
  }

  #openStores(broker: Broker): RuleStore | undefined {
    this.#quotas?.follow(broker);
    if (this.#stores === undefined) return undefined;
    const rules = new this.#stores.RuleStore(broker, () => this.#applyPolicy());
    const scram = new this.#stores.ScramStore(
      broker,
      (name) => this.users?.declared.has(name) === true,
      this.#separatesUsers,
    );
    this.#scram = scram;
    this.identity.stored = { rules, scram };
    return rules;
  }

  /** Throws if the store has users whom this configuration would ignore, as after a start without the configuration file. */
  requireUsersEnforced(records: readonly RegistryEntry[]): void {
    if (this.users !== undefined) return;
    const needsCheck = ({ kind, value }: RegistryEntry): boolean =>
      kind === USER_KIND && (value as UserRecord).isScramOnly !== true;
    if (records.some(needsCheck))
      throw new Error(
        'The store has users, but the configuration declares none, so their logins and rights would not be checked. ' +
          'Start with the configuration that `polymq secure` wrote, or declare an administrator in AUTHENTICATION_USERS',
      );
    if (this.#hasNoChoiceOfLogins && records.some(({ kind }) => kind === GENERATION_KIND))
      throw new Error(
        'The store was used with users, but the configuration declares none. Without their rights, every paused delivery would resume, ' +
          'also that of a removed user. Start with the configuration that has the users, or set AUTHENTICATION_ENABLE=false',
      );
  }

  warnOfHiddenUsers({ registry }: Pick<Broker, 'registry'>): void {
    for (const name of this.users?.declared.keys() ?? [])
      if (OwnedRegistry.unchecked(registry).get(USER_KIND, name) !== undefined)
        this.#log.warn(
          `The declared user '${name}' hides a stored user, who can log in again if the declaration goes. Remove the stored one with \`polymq users remove ${name}\``,
        );
  }

  /** Warns of the names that can log in with a protocol's own list, and then do nothing. */
  warnOfListedStrangers(): void {
    const policy = this.users && this.#wholePolicy();
    const isStranger = (name: string): boolean =>
      policy?.knows?.(name) === false && !policy.grantsOf(name).reaches('');
    for (const name of this.#lists.names().filter(isStranger))
      this.#log.warn(
        `'${name}' is in a protocol's own list of credentials, but is no user, so it has no rights. Give it some with \`polymq users add --no-secret\`, or remove it from the list`,
      );
  }

  /** Call it when a protocol's own list has changed. */
  checkProviderNames(): void {
    this.#verifier?.checkNames();
  }

  /** See `Directory.redeclare`. */
  redeclareUsers(users: readonly DeclaredUser[]): boolean {
    if (this.users?.redeclare(users) !== true) return false;
    this.#scram?.endHiddenLogins();
    return true;
  }

  #wholePolicy(): Policy | undefined {
    return this.users?.policy(this.#lists, this.#policy) ?? this.#policy;
  }

  #applyPolicy(): void {
    const policy = this.#wholePolicy();
    if (policy !== undefined) this.#gate?.replace(policy);
  }

  /** From now on, failed logins are noted for the search for problems. */
  reportLoginsTo(setbacks: Setbacks): void {
    this.#attempts.onFailed = (user, { protocol: listener, address }) => {
      const reason = 'Its password, key or token is wrong or has expired';
      noteClientFailure(setbacks, { cause: 'wrong-login', listener, address, user, name: '', reason });
    };
  }

  /** The senders that a right or a quota has stopped since the last call. */
  takeRefusals(): Refusal[] {
    return [...this.#refusals.take(), ...(this.#quotas?.refusals.take() ?? [])];
  }

  stats(): SecurityStats {
    return {
      tokensRefused: this.identity.required ? this.#tokensRefused : undefined,
      refusals: this.#gate?.refusals ?? [],
      quotaActions: this.#quotas?.hasLimits === true ? this.#quotas.actions : undefined,
    };
  }

  /** Adds a part that is checked like the certificates. Call it before `start`. */
  watch(part: Part): void {
    this.#reloads.add(part);
  }

  start(): void {
    void this.provider?.refresh();
    this.#reloads.start();
  }

  stop(): void {
    this.#reloads.stop();
  }

  /** See `Reloads.reload`. */
  reload(): void {
    this.#reloads.reload();
  }

  #refreshPolicy(): boolean {
    const { policyData: data, filePath: file } = this.#authorization;
    const name = data === '' ? `AUTHORIZATION_FILE_PATH: ${file}` : 'AUTHORIZATION_POLICY_DATA';
    const text = data === '' ? readTextFile('AUTHORIZATION_FILE_PATH', file) : data;
    if (text === this.#policyText) return false;
    const policy = this.#readPolicy?.(name, text);
    if (policy === undefined) return false;
    if (this.#policy !== undefined)
      this.audit.recordReload(describeRuleChanges(this.#policy.rules, policy.rules));
    this.#policyText = text;
    this.#policy = policy;
    this.#applyPolicy();
    return true;
  }
}
