import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { InvalidArgumentError, Option, type Command } from 'commander';
import type { Terminal } from '../terminal/output.ts';
import { createAuthority, formatDay, isCertificateHost, issueCertificate } from './certificates.ts';
import { PRIVATE, writeAllOrNone } from './new-files.ts';
import { addAuthority, renewCertificates } from './renew.ts';
import {
  ADMINISTRATOR,
  brokerFiles,
  createAdministrator,
  LOCAL_NAMES,
  quoteForShell,
} from './secured-setup.ts';
import { accumulating } from '../repeated-flags.ts';

const HOSTS_MAX = 100;

interface Options {
  readonly host?: readonly string[];
  readonly renew?: boolean;
  readonly newAuthority?: boolean;
}

/** `polymq secure`, which needs no running broker. */
export function secureCommand(program: Command, terminal: Terminal): void {
  program
    .command('secure <folder>')
    .description('write a configuration with TLS, an administrator, and every port guarded')
    .option(
      '--host <name>',
      'a name or IP address by which clients reach the broker; repeatable, and they are told the first that is not loopback',
      accumulating(addHost),
    )
    .option(
      '--renew',
      'renew the certificates in a folder of this command or of `cluster init`; clients need no change',
    )
    .addOption(
      new Option(
        '--new-authority',
        'before --renew, if the authority expires or its key is gone: add a new one to ca.pem',
      ).conflicts(['renew', 'host']),
    )
    .action((folder: string, { host = [], renew = false, newAuthority = false }: Options) => {
      if (newAuthority) return addAuthority(resolve(folder), terminal);
      return (renew ? renewCertificates : secure)(resolve(folder), host, terminal);
    });
}

function addHost(host: string, earlier: readonly string[] = []): readonly string[] {
  if (!isCertificateHost(host))
    throw new InvalidArgumentError('Give a host name or an IP address, without a scheme or a port.');
  if (earlier.length === HOSTS_MAX) throw new InvalidArgumentError(`Give at most ${HOSTS_MAX} hosts.`);
  return [...earlier, host];
}

async function secure(folder: string, moreHosts: readonly string[], terminal: Terminal): Promise<void> {
  const hosts = [...new Set([...moreHosts, ...LOCAL_NAMES, ...[hostname()].filter(isCertificateHost)])];
  const now = terminal.clock.now();
  const authority = await createAuthority(now);
  const tls = await issueCertificate(authority, { hosts }, now);
  const { verifier, file } = await createAdministrator(folder, hosts);
  await writeAllOrNone(folder, [...brokerFiles({ tls, verifier }), ['ca.key', PRIVATE, authority.key], file]);
  terminal.out(`Wrote to ${folder}:
  polymq.yaml  the configuration
  server.pem   a certificate for ${hosts.join(', ')}, valid until ${formatDay(tls.notAfter)}
  server.key   its private key
  ca.pem       what clients must trust
  ca.key       the authority's key, for --renew
  admin.env    the password of the user ${ADMINISTRATOR}
The broker needs only the first three, in one folder that its user can read. Keep the last two safe, and off the server.

Start the broker:
  polymq serve --config ${quoteForShell(join(folder, 'polymq.yaml'))}

Add a user for each application:
  . ${quoteForShell(join(folder, 'admin.env'))}
  polymq users add NAME --write CHANNEL --read CHANNEL
`);
}
