import { isIP } from 'node:net';
import type { Log } from '../../base/log.js';
import { isLoopbackHost } from '../../transport/net/loopback.js';
import type { AuthenticationConfig, AuthorizationConfig, SecurityConfig } from '../config/security.js';

interface ExposureConfig {
  readonly host: string;
  readonly security: SecurityConfig;
  readonly authentication: AuthenticationConfig;
}

/** Whether no connection gets past the TLS handshake without a certificate of the configured authority. */
export function requiresClientCertificates({
  caFilename,
  caData,
  clientCert,
  allowPlain,
}: Pick<SecurityConfig, 'caFilename' | 'caData' | 'clientCert' | 'allowPlain'>): boolean {
  return caFilename + caData !== '' && clientCert === 'required' && !allowPlain;
}

/** Whether every port needs a login or a client certificate. A protocol's own list of users guards only that protocol's ports. */
export function isFullyGuarded({ security, authentication }: ExposureConfig): boolean {
  return authentication.enable === true || requiresClientCertificates(security);
}

/** Whether only this machine reaches a listener on this host. Another name than `localhost` can resolve to any address. */
export function bindsLoopback(host: string): boolean {
  return host === 'localhost' || (isIP(host) !== 0 && isLoopbackHost(host));
}

/** Refuses to let other machines in without a login, unless `AUTHENTICATION_ENABLE=false` or the profile has chosen that. */
export function exposureProblems(config: ExposureConfig): readonly string[] {
  const { host, authentication } = config;
  if (isFullyGuarded(config) || bindsLoopback(host) || authentication.enable === false) return [];
  return [
    `POLYMQ_HOST: Polymq would listen on ${host} without a login on every port, so anyone who can reach it could read and delete all messages. ` +
      'Create logins with `polymq secure`, or set AUTHENTICATION_ENABLE=false to stay open on a network that you trust, ' +
      'or run `polymq dev` for development and tests. See docs/security.md',
  ];
}

/** Warns of each setting that `polymq secure` writes to keep users apart, and that a broker with users lacks. */
export function warnOfSharedAccess(
  config: { readonly authentication: AuthenticationConfig; readonly authorization: AuthorizationConfig },
  log: Log,
): void {
  const { users, oidc } = config.authentication;
  if (users.length === 0) return;
  if (!config.authorization.isolateUsers)
    log.warn(
      "Users can take each other's client ids, end each other's subscriptions, and copy each other's records through a share group that they manage. " +
        'Set AUTHORIZATION_ISOLATE_USERS=true; see docs/access-rules.md#isolate-users',
    );
  if (oidc.issuer !== '' && !oidc.separateUsers)
    log.warn(
      "A client of the identity provider that is named like a local user, such as admin, gets that user's rights. " +
        'Set AUTHENTICATION_OIDC_SEPARATE_USERS=true',
    );
}
