import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { nkeys } from '@nats-io/transport-node';
import { FileError, readTextFile } from '../../../input/files/read-file.ts';
import { JOINED_FOLDER } from '../../cluster/inventory/joined-file.ts';
import { DESCRIPTORS } from '../../serving/connectors.ts';
import { formatDay, issueCertificate } from '../security/certificates.ts';
import {
  nothingWritten,
  PRIVATE,
  PRIVATE_FOLDER,
  PUBLIC,
  writeAllOrNone,
  type NewFile,
} from '../security/new-files.ts';
import {
  ADMINISTRATOR,
  besideConfig,
  brokerFiles,
  createAdministrator,
  LOCAL_NAMES,
  quoteForShell,
} from '../security/secured-setup.ts';
import type { Terminal } from '../terminal/output.ts';
import { size } from '../terminal/table.ts';
import { bindAddressOf } from './hosts.ts';
import { natsClientSettings, natsConfig } from './nats-config.ts';
import { isEnoughFor, partitionsFor } from '../../../cluster/partitions/counts.ts';
import { createSecrets, formatSecrets, readSecrets, SECRETS_FILE, type ClusterSecrets } from './secrets.ts';
import { START_NATS, START_NODE, SYSTEMD_UNITS } from './systemd-units.ts';

interface InitRequest {
  readonly folder: string;
  /** All hosts of the cluster. */
  readonly hosts: readonly string[];
  readonly terminal: Terminal;
}

interface HostFolder {
  readonly files: readonly NewFile[];
  /** Its line in the command's output. */
  readonly summary: string;
}

/** Writes a new cluster's files into a new or empty folder. */
export async function initCluster(request: InitRequest, storageBytes: number): Promise<void> {
  const { folder, hosts, terminal } = request;
  const existing = await namesIn(folder);
  if (existing.includes(SECRETS_FILE))
    throw nothingWritten(
      `${folder} already holds a cluster. Choose another folder, or use --add to add hosts`,
    );
  if (existing.length > 0) throw nothingWritten(`${folder} is not empty. Choose another folder`);
  const administrator = await createAdministrator(folder, hosts);
  const systemUser = nkeys.createUser();
  const secrets = await createSecrets(
    {
      administratorVerifier: administrator.verifier,
      systemPublicKey: systemUser.getPublicKey(),
      storageBytes,
      partitions: partitionsFor(hosts.length),
      settings: Object.fromEntries(
        DESCRIPTORS.flatMap(({ recommendedInCluster = {} }) => Object.entries(recommendedInCluster)),
      ),
    },
    terminal.clock.now(),
  );
  const folders = await Promise.all(hosts.map((host) => hostFolder(host, request, secrets)));
  await writeAllOrNone(folder, [
    [SECRETS_FILE, PRIVATE, formatSecrets(secrets)],
    ['ca.pem', PUBLIC, secrets.authority.certificate],
    ['nats-system.nk', PRIVATE, `${Buffer.from(systemUser.getSeed()).toString()}\n`],
    administrator.file,
    ...folders.flatMap(({ files }) => files),
  ]);
  terminal.out(`Wrote to ${folder}:
${folders.map(({ summary }) => summary).join('\n')}
  ca.pem          what clients must trust
  admin.env       the password of the user ${ADMINISTRATOR}
  secrets.json    the authority's key and the passwords, for adding a host and for \`polymq secure --renew\`
  nats-system.nk  the login of NATS's system account
Keep the last three safe, and copy them to no host.

${nextSteps(folder, secrets)}`);
}

/** Writes the folders that are missing. The running hosts need no change, because NATS announces a new server to them. */
export async function addHosts(request: InitRequest, storageBytes: number | undefined): Promise<void> {
  const { folder, hosts, terminal } = request;
  const stored = await readSecrets(folder);
  const secrets = { ...stored, storageBytes: storageBytes ?? stored.storageBytes };
  const known = await hostsIn(folder);
  const omitted = known.filter((host) => !hosts.includes(host));
  if (omitted.length > 0)
    throw nothingWritten(`--hosts must list all hosts of the cluster, and lacks ${omitted.join(', ')}`);
  const added = hosts.filter((host) => !known.includes(host));
  if (added.length === 0) throw nothingWritten(`every host already has a folder in ${folder}`);
  const folders = await Promise.all(added.map((host) => hostFolder(host, request, secrets)));
  await writeAllOrNone(
    folder,
    folders.flatMap(({ files }) => files),
  );
  terminal.out(`Wrote to ${folder}:
${folders.map(({ summary }) => summary).join('\n')}

${nextSteps(folder, secrets)}${partitionsAdvice(hosts.length, secrets)}`);
}

function partitionsAdvice(hosts: number, { partitions = Infinity }: ClusterSecrets): string {
  if (isEnoughFor(partitions, hosts)) return '';
  return `
The cluster was set up with ${partitions} partitions, which are too few for each of ${hosts} hosts to lead queues.
Set \`partitions: ${partitionsFor(hosts)}\` under \`nats\` in every host's polymq.yaml, and restart the hosts one by one.
`;
}

/** The hosts that have a folder in the cluster's. */
export async function hostsIn(folder: string): Promise<readonly string[]> {
  return (await namesIn(folder)).filter((name) => existsSync(join(folder, name, 'nats.conf')));
}

/** If the folder cannot be used, writing to it reports why. */
function namesIn(folder: string): Promise<readonly string[]> {
  return readdir(folder).catch(() => []);
}

async function hostFolder(
  host: string,
  { folder, hosts, terminal }: InitRequest,
  secrets: ClusterSecrets,
): Promise<HostFolder> {
  // A NATS server presents its certificate on the routes that it opens, too.
  const subject = { hosts: [...new Set([host, ...LOCAL_NAMES])], isAlsoClient: true };
  const issued = await issueCertificate(secrets.authority, subject, terminal.clock.now());
  // While the authority is being replaced, an added host must trust the old one too.
  const trusted = join(folder, 'ca.pem');
  const tls = {
    ...issued,
    authority: existsSync(trusted) ? readTrusted(trusted) : issued.authority,
  };
  const settings: Record<string, unknown> = {
    host: bindAddressOf(host),
    'store.path': besideConfig('.'),
    ...natsClientSettings(host, hosts, secrets),
    ...secrets.settings,
  };
  for (const { ownHostSetting } of DESCRIPTORS)
    if (ownHostSetting !== undefined) settings[ownHostSetting] = host;
  const files: readonly NewFile[] = [
    ['.', PRIVATE_FOLDER],
    ['data', PRIVATE_FOLDER],
    [JOINED_FOLDER, PRIVATE_FOLDER],
    ...brokerFiles({ tls, verifier: secrets.administratorVerifier, settings }),
    ...SYSTEMD_UNITS,
    ['nats.conf', PRIVATE, natsConfig(host, hosts, secrets)],
  ];
  const lastDay = formatDay(tls.notAfter);
  return {
    files: files.map(([name, ...rest]) => [join(host, name), ...rest]),
    summary: `  ${`${host}/`.padEnd(14)}  that host's files, with a certificate that is valid until ${lastDay}`,
  };
}

function nextSteps(folder: string, { storageBytes }: ClusterSecrets): string {
  return `Copy each host's folder to that host. NATS stores up to ${size(storageBytes)} in its data/, so the disk needs more than that.
In the folder, run these two commands, or install the two systemd units that are there:
  ${START_NATS}
  ${START_NODE}

Then check the cluster from here:
  . ${quoteForShell(join(folder, 'admin.env'))}
  polymq cluster status
`;
}

function readTrusted(path: string): string {
  try {
    return readTextFile('ca.pem', path);
  } catch (error) {
    throw error instanceof FileError ? nothingWritten(error.message) : error;
  }
}
