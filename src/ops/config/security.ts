import * as v from 'valibot';
import { isOriginList } from '../../connectors/kit/browser-guard/origins.js';
import { writtenAs } from '../../connectors/kit/files/form.js';
import {
  choiceSetting,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../connectors/kit/schemas/settings.js';
import { filledText } from '../../connectors/kit/schemas/shapes.js';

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
    'Seconds between checks of the certificate and token key files for changes. 0 reloads them only on SIGHUP.',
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
  enable: switchSetting(
    'Require clients to authenticate with a token (JWT) or a client certificate. AWS clients sign their requests with ' +
      '`CONNECTORS_AWS_CREDENTIALS` instead.',
  ),
  jwtConfig: v.object({
    key: textSetting(
      '',
      'Key that verifies tokens: the shared secret for the HS algorithms, or a public key or certificate in PEM format ' +
        'for RS and ES.',
      { secret: true },
    ),
    filePath: textSetting(
      '',
      'Path of a file with the verification key, instead of `AUTHENTICATION_JWT_CONFIG_KEY`.',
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
  enable: switchSetting('Allow clients only the operations that a rule of the access policy permits.'),
  policyData: textSetting('', 'The access policy as a JSON array of rules. See docs/security.md.'),
  filePath: textSetting(
    '',
    'Path of a JSON or YAML file with the access policy, instead of `AUTHORIZATION_POLICY_DATA`.',
  ),
  autoReload: seconds('Seconds between checks of the policy file for changes. 0 reloads it only on SIGHUP.'),
});

export type SecurityConfig = v.InferOutput<typeof securitySettings>;
export type AuthenticationConfig = v.InferOutput<typeof authenticationSettings>;
export type AuthorizationConfig = v.InferOutput<typeof authorizationSettings>;
