import type { Log } from '../../base/log.js';
import { isLoopbackHost } from '../../transport/net/loopback.js';
import type { AuthenticationConfig, AuthorizationConfig, SecurityConfig } from '../config/security.js';

interface ExposureConfig {
  readonly host: string;
  readonly security: SecurityConfig;
  readonly authentication: AuthenticationConfig;
}

/** Whether every port needs a login or a client certificate. */
export function isFullyGuarded({ security, authentication }: ExposureConfig): boolean {
  const hasAuthority = security.caFilename !== '' || security.caData !== '';
  return (
    authentication.enable || (hasAuthority && security.clientCert === 'required' && !security.allowPlain)
  );
}

/** Warns when other machines can reach the broker and need neither a token nor a client certificate. */
export function warnIfExposed(config: ExposureConfig, log: Log): void {
  const { host } = config;
  if (isFullyGuarded(config) || isLoopbackHost(host)) return;
  log.warn(
    `Polymq listens on ${host} without authentication: anyone who can reach its ports can read and delete all messages. ` +
      'Set AUTHENTICATION_ENABLE=true, or set POLYMQ_HOST=127.0.0.1 to accept only local clients',
  );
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
