import { isIP } from 'node:net';
import type { Isolation } from '../../core/access/gatekeeper.ts';
import { isLoopbackHost } from '../../transport/net/loopback.ts';
import type { AuthenticationConfig, AuthorizationConfig, SecurityConfig } from '../config/security.ts';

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

/** Users are isolated by default when no client can choose its name. Where clients can, each worker of one team may have another name. */
export function isolationOf({
  security,
  authentication,
  authorization: { isolateUsers },
}: Omit<ExposureConfig, 'host'> & { readonly authorization: AuthorizationConfig }): Isolation {
  if (isolateUsers !== undefined) return isolateUsers ? 'chosen' : 'off';
  const hasCheckedNames =
    authentication.enable === true || (requiresClientCertificates(security) && security.certIdentity);
  return hasCheckedNames ? 'by-default' : 'off';
}
