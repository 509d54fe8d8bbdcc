// What `polymq secure` and `polymq cluster init` both write.
import { join } from 'node:path';
import { Document } from 'yaml';
import { issueSecret } from '../../../ops/security/users/verifier.ts';
import { bracketed } from '../../../transport/net/certificate-hosts.ts';
import { DESCRIPTORS } from '../../serving/connectors.ts';
import { CONNECTOR_SWITCHES } from '../../settings.ts';
import type { ServerFiles } from './certificates.ts';
import { PRIVATE, PUBLIC, type NewFile } from './new-files.ts';

export const ADMINISTRATOR = 'admin';
/** Every certificate has these names, so that commands on the broker's own machine can reach it. */
export const LOCAL_NAMES = ['localhost', '127.0.0.1', '::1'];
/** Only bash and zsh tell a sourced file where it is, so others look in the current folder. `eval` hides the syntax from fish. */
const FIND_MOVED_AUTHORITY = [
  '# If you move this file, keep ca.pem beside it.',
  `test -r "$POLYMQ_CA" || eval 'POLYMQ_CA="$(cd "$(dirname "\${BASH_SOURCE:-\${ZSH_VERSION:+$0}}")" >/dev/null && pwd)/ca.pem"'`,
];

/** The path, in polymq.yaml, of a file in the same folder, wherever that is moved or mounted. */
export function besideConfig(name: string): string {
  return `\${POLYMQ_CONFIG_DIR}/${name}`;
}

/** A new administrator: the verifier for the broker, and admin.env, which has the password. */
export async function createAdministrator(
  folder: string,
  hosts: readonly string[],
): Promise<{ readonly verifier: string; readonly file: NewFile }> {
  const { issued, verifier } = await issueSecret(ADMINISTRATOR);
  const apiHost = bracketed(hosts.find((host) => !host.startsWith('*')) ?? 'localhost');
  const variables = {
    POLYMQ_API: `https://${apiHost}:8080`,
    POLYMQ_CA: join(folder, 'ca.pem'),
    POLYMQ_TOKEN: issued.token,
  };
  const lines = [
    `# The console's login is ${ADMINISTRATOR}, with the password ${issued.password}`,
    `# Its key for clients that sign their requests is ${issued.signingKey}`,
    ...Object.entries(variables).map(([name, value]) => `export ${name}=${quoteForShell(value)}`),
    ...FIND_MOVED_AUTHORITY,
  ];
  return { verifier, file: ['admin.env', PRIVATE, `${lines.join('\n')}\n`] };
}

interface SecuredBroker {
  readonly tls: ServerFiles;
  readonly verifier: string;
  /** Further settings by key. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** The configuration and the certificate of a broker with TLS and a login on every port. */
export function brokerFiles(broker: SecuredBroker): readonly NewFile[] {
  return [
    ['polymq.yaml', PRIVATE, configText(broker)],
    ['ca.pem', PUBLIC, broker.tls.authority],
    ['server.pem', PUBLIC, broker.tls.certificate],
    ['server.key', PRIVATE, broker.tls.key],
  ];
}

/** The settings of a secured broker by key, apart from its certificate, its users and its protocols. */
export const SECURED_SETTINGS: Readonly<Record<string, unknown>> = {
  'security.auditLog': true,
  'authentication.enable': true,
  'authentication.metrics': true,
  'authentication.oidc.separateUsers': true,
  'authorization.isolateUsers': true,
  ...Object.fromEntries(DESCRIPTORS.flatMap(({ recommended = {} }) => Object.entries(recommended))),
};

function configText({ verifier, settings = {} }: SecuredBroker): string {
  const document = new Document({});
  const all = {
    'security.certFilename': besideConfig('server.pem'),
    'security.keyFilename': besideConfig('server.key'),
    'authentication.users': [{ name: ADMINISTRATOR, admin: true, verifier }],
    ...SECURED_SETTINGS,
    ...Object.fromEntries(CONNECTOR_SWITCHES.map((key) => [key, true])),
    ...settings,
  };
  for (const [key, value] of Object.entries(all)) document.setIn(key.split('.'), value);
  document.commentBefore =
    ' Keep this file private: a verifier includes a signing key. Turn off the protocols that you do not use.';
  return document.toString({ lineWidth: 0 });
}

export function quoteForShell(text: string): string {
  return /^[\w/.:~-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
