import { X509Certificate } from 'node:crypto';
import type { Log } from '../../base/log.ts';
import { percentEncode } from '../../base/percent.ts';
import type { SharedPortGuard } from '../../connectors/kit/access/identity.ts';
import { CredentialList, type ListedLogin } from '../../connectors/kit/access/credential-list.ts';
import type { Address } from '../../connectors/kit/connector.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import { describeListChanges } from '../../ops/security/change-audit.ts';
import { isFullyGuarded } from '../../ops/security/exposure.ts';
import type { CredentialLists } from '../../ops/security/security.ts';
import { hasTls } from '../../ops/security/tls-settings.ts';
import type { IssuedSecret } from '../../ops/security/users/verifier.ts';
import { bracketed, coversHost, publicHost } from '../../transport/net/certificate-hosts.ts';
import type { TlsSource } from '../../transport/net/tls-gate.ts';
import type { Config } from '../settings.ts';
import { DESCRIPTORS, enabledConnectors, listenersOf, type Descriptor } from './connectors.ts';
import type { ListenerDescription } from '../../connectors/kit/descriptor.ts';
import { ACCESSES, type Access } from '../../core/access/resource.ts';
import { BrokerError } from '../../core/errors.ts';
import type { DeclaredUser, Rights } from '../../ops/config/users.ts';
import type { NamedResource } from '../../connectors/kit/access/stored-access.ts';

const TRUST =
  "Clients must trust the certificate's authority, which is ca.pem after `polymq secure`. Give its path in NODE_EXTRA_CA_CERTS, " +
  'AWS_CA_BUNDLE, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH (Pub/Sub, native gRPC) or ssl.ca.location (Kafka).';

/** What the enabled connectors' descriptors say about logins: their own lists, the ports that those guard, and what clients need. */
export class ConnectorCredentials implements CredentialLists {
  readonly sharedPort: SharedPortGuard;
  /** By connector. */
  readonly #lists = new Map<string, CredentialList>();
  readonly #config: Config;
  readonly #registry: () => RegistryView;
  readonly #addresses: readonly Address[];
  readonly #enabled: readonly Descriptor[];
  /** The names under which the shared port is bound. */
  readonly #shared: readonly string[];

  constructor(config: Config, registry: () => RegistryView, addresses: readonly Address[]) {
    this.#config = config;
    this.#registry = registry;
    this.#addresses = addresses;
    this.#enabled = enabledConnectors(config);
    this.checkDeclared(config.authentication.users);
    const sharing = this.#enabled.filter((one) => one.dialect !== undefined);
    this.#shared = sharing.flatMap(({ sharedListeners = [] }) =>
      sharedListeners.flatMap(({ name, on }) => [name, on]),
    );
    const logins = (): readonly ListedLogin[] =>
      sharing.flatMap((one) => this.listOf(one).logins).filter(({ entry }) => entry.reach === undefined);
    this.sharedPort = {
      logins,
      sockets: new WeakSet(),
      isRequired: () => sharing.some((one) => this.#hasCredentials(one)),
      secretOf: (name, password) =>
        logins().find(({ entry, secret }) => entry.name === name && secret.isPassword(password))?.secret,
    };
  }

  listOf({ name, login }: Descriptor): CredentialList {
    return this.#lists.getOrInsertComputed(name, () => new CredentialList(login?.listed(this.#config) ?? []));
  }

  /** Takes the lists of a reloaded configuration, and returns the changes for the audit log. */
  replaceLists(config: Config): readonly string[] {
    return this.#enabled.flatMap((one) => {
      const list = this.listOf(one);
      const before = list.logins.map(({ entry }) => entry);
      const after = one.login?.listed(config) ?? [];
      return list.replace(after) ? describeListChanges(one.name, before, after) : [];
    });
  }

  names(): readonly string[] {
    return [
      ...new Set(this.#enabled.flatMap((one) => this.listOf(one).logins.map(({ entry }) => entry.name))),
    ];
  }

  has(name: string): boolean {
    const isStored = ({ login }: Descriptor): boolean =>
      login?.storedKind !== undefined &&
      this.#registry().get(login.storedKind, percentEncode(name)) !== undefined;
    return this.#enabled.some((one) => this.listOf(one).secretOf(name) !== undefined || isStored(one));
  }

  get hasAdministrators(): boolean {
    return this.#enabled.some(({ login }) => login?.hasAdministrators?.(this.#config));
  }

  /** A disabled connector counts too, because other protocols still reach its channels. */
  resourceOf(channel: string): NamedResource | undefined {
    for (const { rights } of DESCRIPTORS) {
      const resource = rights?.resourceOf?.(channel);
      if (resource !== undefined) return resource;
    }
    return undefined;
  }

  ownChannels(user: string, reaches: (prefix: string) => boolean): readonly string[] {
    return this.#enabled.flatMap(({ login, channels }) =>
      channels.some(({ prefix }) => reaches(prefix)) ? (login?.ownChannels?.(user) ?? []) : [],
    );
  }

  expressionOf(pattern: string, access: Access): string | undefined {
    return this.#enabled.flatMap(({ rights }) => rights?.expressionOf?.(pattern, access) ?? [])[0];
  }

  /** What to write in place of a pattern that would never match. Any other pattern is returned unchanged. */
  correct(pattern: string): string {
    return this.#enabled.reduce((text, { rights }) => rights?.correct(text, this.#config) ?? text, pattern);
  }

  checkDeclared(users: readonly DeclaredUser[]): void {
    for (const user of users) this.checkRights(user, `'${user.name}' in AUTHENTICATION_USERS`);
  }

  /** Refuses a pattern that would never match, and names the right spelling. */
  checkRights(given: Rights, user: string): void {
    for (const pattern of ACCESSES.flatMap((access) => given[access] ?? [])) {
      const correct = this.correct(pattern);
      if (correct !== pattern)
        throw new BrokerError(
          'invalid-argument',
          `The right '${pattern}' of the user ${user} does not name a channel. Write '${correct}'.`,
        );
    }
  }

  /** The bound ports that ask for no login. Empty if no port asks for one, because nobody then believes that the broker is guarded. */
  openPorts(): readonly { readonly listener: string; readonly port: number }[] {
    const config = this.#config;
    const guarding = this.#enabled.filter((one) => this.#hasCredentials(one));
    if (guarding.length === 0 || isFullyGuarded(config)) return [];
    const guarded = guarding.flatMap((one) =>
      listenersOf(one, config)
        .map(({ name }) => name)
        .filter((name) => one.login?.unguarded?.(config).includes(name) !== true),
    );
    if (this.sharedPort.isRequired()) guarded.push(...this.#shared);
    return this.#addresses
      .filter(({ name }) => !guarded.includes(name))
      .map(({ name, port }) => ({ listener: name, port }));
  }

  warnOfUncertifiedHosts({ credentials }: TlsSource, log: Log): void {
    const certificate = new X509Certificate(credentials.certificate);
    for (const { title, tls, advertised } of this.#enabled.flatMap((one) => listenersOf(one, this.#config)))
      if (tls !== 'never' && advertised !== undefined && !coversHost(certificate, advertised.host))
        log.warn(
          `${title} advertises ${advertised.host}, which the certificate lacks, so its clients will refuse it. Advertise another host, or add this one to the certificate`,
        );
  }

  /** `called` is the host by which the administrator has reached the API. */
  clientSettings(
    secret: IssuedSecret & { readonly patterns: readonly string[] },
    called: string,
    source?: TlsSource,
  ): Record<string, string> {
    const host = publicHost({ tls: source, host: this.#config.host }, called);
    const listeners = this.#enabled.flatMap((one) => listenersOf(one, this.#config));
    const urlOf = (listener: string): string | undefined => {
      const port = this.#addresses.find(({ name }) => name === listener)?.port;
      const { scheme: plain = '', tls, advertised } = listeners.find(({ name }) => name === listener) ?? {};
      const scheme =
        /^(http|amqp)$/.test(plain) && tls !== 'never' && hasTls(this.#config.security) ? `${plain}s` : plain;
      if (port === undefined) return undefined;
      const address = `${bracketed(advertised?.host ?? host)}:${advertised?.port || port}`;
      return scheme === '' ? address : `${scheme}://${address}`;
    };
    const settings: Record<string, string> = {};
    const withToken = ({ name, title, scheme }: ListenerDescription): [string, string | undefined] => [
      title,
      scheme.startsWith('amqp')
        ? urlOf(name)?.replace('//', `//${encodeURIComponent(secret.name)}:${secret.password}@`)
        : urlOf(name)?.concat(` Authorization: Bearer ${secret.token}`),
    ];
    for (const one of this.#enabled) {
      const own =
        one.login?.clientSettings(secret, urlOf, this.#config) ??
        Object.fromEntries(listenersOf(one, this.#config).map(withToken));
      for (const [label, value] of Object.entries(own)) if (value !== undefined) settings[label] = value;
    }
    if (hasTls(this.#config.security)) settings['TLS'] = TRUST;
    return settings;
  }

  #hasCredentials({ login }: Descriptor): boolean {
    if (login === undefined) return false;
    return (
      login.listed(this.#config).some(({ reach }) => reach !== 'private') ||
      (login.storedKind !== undefined && this.#registry().count(login.storedKind) > 0)
    );
  }
}
