import { closeSync, mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { InvalidArgumentError, type Command } from 'commander';
import { Document } from 'yaml';
import { escapeVariables } from '../../../input/files/variables.js';
import { issueSecret } from '../../../ops/security/users/verifier.js';
import { DESCRIPTORS } from '../../serving/connectors.js';
import { CONNECTOR_SWITCHES } from '../../settings.js';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.js';
import { createServerCertificate } from './certificates.js';

const ADMINISTRATOR = 'admin';
const HOSTS_MAX = 100;
const HOST_NAME = /^(?=.{1,253}$)(\*\.)?[\w-]+(\.[\w-]+)*$/;
const PRIVATE = 0o600;
const PUBLIC = 0o644;

type NewFile = readonly [name: string, mode: number, text: string];

/** `polymq secure`, which needs no running broker. */
export function secureCommand(program: Command, terminal: Terminal): void {
  program
    .command('secure <folder>')
    .description('write a configuration with TLS, an administrator, and every port guarded')
    .option(
      '--host <name>',
      "a further host name or IP address for the broker's certificate; repeatable",
      addHost,
    )
    .action((folder: string, { host = [] }: { host?: string[] }) => secure(resolve(folder), host, terminal));
}

function addHost(host: string, earlier: readonly string[] = []): readonly string[] {
  if (host.includes('%') || (isIP(host) === 0 && !HOST_NAME.test(host)))
    throw new InvalidArgumentError('Give a host name or an IP address, without a scheme or a port.');
  if (earlier.length === HOSTS_MAX) throw new InvalidArgumentError(`Give at most ${HOSTS_MAX} hosts.`);
  return [...earlier, host];
}

async function secure(folder: string, moreHosts: readonly string[], terminal: Terminal): Promise<void> {
  const hosts = [
    ...new Set([
      ...moreHosts,
      'localhost',
      '127.0.0.1',
      '::1',
      ...(HOST_NAME.test(hostname()) ? [hostname()] : []),
    ]),
  ];
  const tls = await createServerCertificate(hosts, terminal.clock.now());
  const { issued, verifier } = await issueSecret(ADMINISTRATOR);
  const variables = {
    POLYMQ_API: 'https://localhost:8080',
    POLYMQ_CA: join(folder, 'ca.pem'),
    POLYMQ_TOKEN: issued.token,
  };
  const environment = [
    `# The console's login is ${ADMINISTRATOR}, with the password ${issued.password}`,
    `# Its key for clients that sign their requests is ${issued.signingKey}`,
    ...Object.entries(variables).map(([name, value]) => `export ${name}=${quoteForShell(value)}`),
  ];
  writeAllOrNone(folder, [
    ['polymq.yaml', PRIVATE, configText(folder, verifier)],
    ['ca.pem', PUBLIC, tls.authority],
    ['server.pem', PUBLIC, tls.certificate],
    ['server.key', PRIVATE, tls.key],
    ['admin.env', PRIVATE, `${environment.join('\n')}\n`],
  ]);
  terminal.out(`Wrote to ${folder}:
  polymq.yaml  the configuration
  server.pem   a certificate for ${hosts.join(', ')}, valid until ${new Date(tls.notAfter).toISOString().slice(0, 10)}
  server.key   its private key
  ca.pem       what clients must trust
  admin.env    the password of the user ${ADMINISTRATOR}, which the broker does not need

Start the broker:
  polymq serve --config ${quoteForShell(join(folder, 'polymq.yaml'))}

Add a user for each application:
  . ${quoteForShell(join(folder, 'admin.env'))}
  polymq users add NAME --write CHANNEL --read CHANNEL
`);
}

function configText(folder: string, verifier: string): string {
  const document = new Document(
    escapeVariables({
      security: {
        certFilename: join(folder, 'server.pem'),
        keyFilename: join(folder, 'server.key'),
        auditLog: true,
      },
      authentication: {
        enable: true,
        metrics: true,
        users: [{ name: ADMINISTRATOR, admin: true, verifier }],
      },
    }),
  );
  for (const key of CONNECTOR_SWITCHES) document.setIn(key.split('.'), true);
  for (const { recommended = {} } of DESCRIPTORS)
    for (const [key, value] of Object.entries(recommended)) document.setIn(key.split('.'), value);
  document.commentBefore =
    ' Keep this file private: a verifier includes a signing key. Turn off the protocols that you do not use.';
  return document.toString({ lineWidth: 0 });
}

function writeAllOrNone(folder: string, files: readonly NewFile[]): void {
  const created: string[] = [];
  try {
    mkdirSync(folder, { recursive: true });
    for (const [name, mode, text] of files) {
      const file = openSync(join(folder, name), 'wx', mode);
      created.push(join(folder, name));
      try {
        writeFileSync(file, text);
      } finally {
        closeSync(file);
      }
    }
  } catch (error) {
    for (const path of created) rmSync(path, { force: true });
    const { code, path = folder, message } = error as NodeJS.ErrnoException;
    const reason = code === 'EEXIST' ? `${path} already exists. Choose another folder` : message;
    throw new CommandFailure(EXIT.failed, [`Nothing was written: ${reason}.`]);
  }
}

function quoteForShell(text: string): string {
  return /^[\w/.:~-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
