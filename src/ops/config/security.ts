import * as v from 'valibot';
import { isOriginList } from '../../transport/browser-guard/origins.ts';
import { writtenAs } from '../../input/files/form.ts';
import {
  choiceSetting,
  commaListSetting,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
  listSetting,
  inDev,
  withLogins,
} from '../../input/schemas/settings.ts';
import { filledText } from '../../input/schemas/shapes.ts';
import { declaredUser, secretProblem } from './users.ts';
import { isLoopbackHost } from '../../transport/net/loopback.ts';

const seconds = (what: string) => wholeSetting([0, 86_400], 30, what);

/** Settings of TLS and of browsers on every listener: `SECURITY_…`. */
export const securitySettings = v.object({
  certFilename: textSetting(
    '',
    'PEM file with the server certificate and its chain. Together with a private key, it enables TLS 1.2 or newer on ' +
      'all listeners.',
  ),
  certData: textSetting(
    '',
    'The server certificate as PEM text or base64-encoded PEM, instead of `SECURITY_CERT_FILENAME`.',
  ),
  keyFilename: textSetting('', 'PEM file with the private key of the server certificate.'),
  keyData: textSetting(
    '',
    'The private key as PEM text or base64-encoded PEM, instead of `SECURITY_KEY_FILENAME`.',
    { secret: true },
  ),
  keyPassphrase: textSetting('', 'Passphrase of the private key, if it is encrypted.', { secret: true }),
  keyPassphraseFilename: textSetting(
    '',
    'File whose first line is the passphrase, instead of `SECURITY_KEY_PASSPHRASE`.',
  ),
  caFilename: textSetting(
    '',
    'PEM file with the CA certificates that verify client certificates. Setting it enables mutual TLS.',
  ),
  caData: textSetting(
    '',
    'The CA certificates as PEM text or base64-encoded PEM, instead of `SECURITY_CA_FILENAME`.',
  ),
  clientCert: choiceSetting(
    ['required', 'optional'],
    'required',
    'With mutual TLS, `required` refuses clients that have no valid certificate, and `optional` lets them connect.',
  ),
  certIdentity: switchSetting(
    "Use the common name of a client's certificate as its ClientID, unless the client sends a token.",
    true,
  ),
  allowPlain: switchSetting(
    'When TLS is enabled, also accept unencrypted connections on the same ports, and keep the plain AMQP port open.',
  ),
  autoReload: seconds(
    'Seconds between checks of the certificate, token key and configuration files for changes. 0 reloads them only on SIGHUP.',
  ),
  auditLog: withLogins(
    switchSetting(
      "Also write the audit log to the broker's log, as lines with the message `audit` at the level `info`.",
    ),
    true,
  ),
  browserAllowedOrigins: setting(
    writtenAs(
      v.pipe(
        v.string(),
        v.check(
          isOriginList,
          'must be a comma-separated list of origins without paths, such as https://app.example.com',
        ),
      ),
      'comma-list',
    ),
    '',
    'Comma-separated origins whose web pages may call the broker, such as `https://app.example.com` or `https://*.example.com`. ' +
      '`*` allows all. Pages on `localhost` or a loopback address are always allowed.',
    { environment: 'BROWSER_ALLOWED_ORIGINS' },
  ),
});

/** Settings of who clients are: `AUTHENTICATION_…`. */
export const authenticationSettings = v.object({
  // It has no value unless something has decided, because only an explicit `false` opens the broker to other machines.
  enable: inDev(
    v.pipe(
      v.optional(v.boolean()),
      v.description(
        'Require a login on every port: as a user, with a token (JWT) or with a client certificate. If it is not set, users, a token key or ' +
          'an identity provider turn it on. Set it to `false` to let other machines in without a login.',
      ),
    ),
    false,
  ),
  users: listSetting(
    declaredUser,
    'Users who can log in on every port, each with `name`, `password` or `verifier`, and the rights `read`, `write`, `manage` or `admin`. ' +
      'With at least one, rights are enforced and `polymq users` can add more. See docs/security.md.',
    { secret: true, declarations: true },
  ),
  metrics: withLogins(
    switchSetting('Require a login for `/metrics`, and the right to read `polymq.metrics`.'),
    true,
  ),
  jwtAudience: commaListSetting(
    v.string(),
    '',
    'Refuse tokens whose `aud` claim lacks this value. Separate alternatives with commas.',
  ),
  jwtIssuer: textSetting(
    '',
    'Refuse tokens whose `iss` claim differs from this value. It applies to those that the configured key verifies.',
  ),
  oidc: v.object({
    issuer: textSetting(
      '',
      'URL of an OpenID Connect provider whose tokens are accepted. Its keys are found by discovery.',
    ),
    issuerAlias: textSetting(
      '',
      "A second `iss` value of tokens that the provider's keys sign, such as that of Entra ID's v1.0 tokens.",
    ),
    tokenFilename: textSetting(
      '',
      'File with a bearer token for fetching the discovery document and the keys, which Kubernetes requires. It is read for each request.',
    ),
    claim: setting(filledText, 'sub', "The claim of the provider's tokens that holds the user's name."),
    groupsClaim: textSetting(
      '',
      "The claim of the provider's tokens that lists groups, such as `groups` or `realm_access.roles`. A member of NAME gets the rights of the user `group:NAME`.",
    ),
    separateUsers: switchSetting(
      "Refuse a provider's token that has the name of a user with a secret, such as `admin`, or a name in a protocol's own list.",
      true,
    ),
    clientId: textSetting(
      '',
      "The console's client id at the provider. Setting it adds single sign-on to the console.",
    ),
    clientSecret: textSetting('', "The console's client secret, unless it is a public client.", {
      secret: true,
    }),
    scopes: setting(
      filledText,
      'openid profile email',
      'The scopes that the console asks for, separated by spaces.',
    ),
  }),
  jwtConfig: v.object({
    key: textSetting(
      '',
      'Key that verifies tokens: a shared secret of at least 32 bytes for the HS algorithms, or a public key or certificate in ' +
        'PEM format for RS and ES.',
      { secret: true },
    ),
    filePath: textSetting(
      '',
      'Path of a file with the verification key, instead of `AUTHENTICATION_JWT_CONFIG_KEY`. A shared secret is the text of a UTF-8 file without the white space around it, or all bytes of a binary file.',
    ),
    signatureType: choiceSetting(
      ['HS256', 'HS384', 'HS512', 'RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512'],
      'HS256',
      'Signature algorithm of the tokens. Tokens signed with any other algorithm are refused.',
    ),
    claim: setting(filledText, 'ClientID', 'Name of the token claim that holds the ClientID.'),
  }),
});

/** Settings of what clients may do: `AUTHORIZATION_…`. */
export const authorizationSettings = v.object({
  enable: switchSetting(
    'Allow clients only the operations that a rule of the access policy permits. A policy turns it on.',
  ),
  // It has no value unless one is given, because an explicit `true` says that users have never shared a group without a right.
  isolateUsers: v.pipe(
    v.optional(v.boolean()),
    v.description(
      'Require a right for what would otherwise be open to every user or to the first one who asks, such as a group, an MQTT client id or ' +
        'ending an SNS subscription. If it is not set, it is on when every port needs a login or a client certificate. See docs/access-rules.md#isolate-users.',
    ),
  ),
  policyData: textSetting('', 'The access policy as a JSON array of rules. See docs/access-rules.md.'),
  filePath: textSetting(
    '',
    'Path of a JSON or YAML file with the access policy, instead of `AUTHORIZATION_POLICY_DATA`.',
  ),
  autoReload: seconds('Seconds between checks of the policy file for changes. 0 reloads it only on SIGHUP.'),
});

export type SecurityConfig = v.InferOutput<typeof securitySettings>;
export type AuthenticationConfig = v.InferOutput<typeof authenticationSettings>;
export type AuthorizationConfig = v.InferOutput<typeof authorizationSettings>;

/** Errors in the combination of the authentication settings, one line each. */
export function authenticationProblems({
  enable,
  users,
  metrics,
  jwtConfig,
  jwtAudience,
  jwtIssuer,
  oidc,
}: AuthenticationConfig): string[] {
  const problems: string[] = [];
  const hasProvider = oidc.issuer !== '';
  const logins = {
    USERS: users.length > 0,
    JWT_CONFIG_KEY: jwtConfig.key !== '',
    JWT_CONFIG_FILE_PATH: jwtConfig.filePath !== '',
    OIDC_ISSUER: hasProvider,
  };
  const hasLogins = Object.values(logins).includes(true);
  for (const [name, isSet] of Object.entries(logins))
    if (isSet && enable !== true)
      problems.push(
        `AUTHENTICATION_${name}: is set, but AUTHENTICATION_ENABLE=false would leave every port open. Remove one of the two`,
      );
  const needing = {
    ENABLE: enable === true,
    METRICS: metrics && enable !== true,
    JWT_AUDIENCE: jwtAudience !== '',
    JWT_ISSUER: jwtIssuer !== '',
  };
  for (const [name, isSet] of Object.entries(needing))
    if (isSet && !hasLogins)
      problems.push(
        `AUTHENTICATION_${name}: is set, but there is nothing to check a login with. Declare users with \`polymq secure\`, or set ` +
          'AUTHENTICATION_JWT_CONFIG_KEY, AUTHENTICATION_JWT_CONFIG_FILE_PATH or AUTHENTICATION_OIDC_ISSUER',
      );
  if (new Set(users.map(({ name }) => name)).size < users.length)
    problems.push(
      'AUTHENTICATION_USERS: two users have the same name. For a second password, use previousPassword',
    );
  for (const { name, password, previousPassword, verifier, previousVerifier } of users) {
    const hasSecret = (password ?? previousPassword ?? verifier ?? previousVerifier) !== undefined;
    const problem = hasSecret ? secretProblem(name) : undefined;
    if (problem !== undefined) problems.push(`AUTHENTICATION_USERS: ${problem}`);
  }
  if (hasProvider && !isTrustedUrl(oidc.issuer))
    problems.push('AUTHENTICATION_OIDC_ISSUER: must be an https:// URL, or an http:// URL on loopback');
  if (hasProvider && jwtAudience + oidc.clientId === '')
    problems.push(
      "AUTHENTICATION_OIDC_ISSUER: the provider's tokens for other services would be accepted. Set AUTHENTICATION_JWT_AUDIENCE or AUTHENTICATION_OIDC_CLIENT_ID",
    );
  const ofProvider = {
    CLIENT_ID: oidc.clientId,
    ISSUER_ALIAS: oidc.issuerAlias,
    TOKEN_FILENAME: oidc.tokenFilename,
    GROUPS_CLAIM: oidc.groupsClaim,
  };
  for (const [name, value] of Object.entries(ofProvider))
    if (!hasProvider && value !== '')
      problems.push(`AUTHENTICATION_OIDC_${name}: needs AUTHENTICATION_OIDC_ISSUER`);
  if (oidc.groupsClaim !== '' && users.length === 0)
    problems.push(
      'AUTHENTICATION_OIDC_GROUPS_CLAIM: needs AUTHENTICATION_USERS, because a group has the rights of the user group:NAME',
    );
  return problems;
}

/** The alternatives in `AUTHENTICATION_JWT_AUDIENCE`. The whole text is one too, because an audience may have a comma. */
export function splitAudiences(text: string): string[] {
  return [text, ...text.split(',').map((one) => one.trim())].filter((one) => one !== '');
}

/** Whether nobody on the network can change what this URL answers. */
export function isTrustedUrl(url: unknown): url is string {
  if (typeof url !== 'string' || !URL.canParse(url)) return false;
  const { protocol, hostname } = new URL(url);
  return protocol === 'https:' || (protocol === 'http:' && isLoopbackHost(hostname));
}
