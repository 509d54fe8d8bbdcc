// Renews the certificates in a folder that `polymq secure` or `polymq cluster init` wrote.
import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { reasonOf } from '../../../base/file-error.ts';
import { replaceFile } from '../../../base/files/durable.ts';
import { FileError, readPemFile, readTextFile } from '../../../input/files/read-file.ts';
import { parseCertificates } from '../../../ops/security/certificate-expiry.ts';
import { certifiedHosts } from '../../../transport/net/certificate-hosts.ts';
import { formatSecrets, readSecrets, SECRETS_FILE } from '../cluster-init/secrets.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import {
  certifyServer,
  createAuthority,
  formatDay,
  isOwnAuthority,
  type CertifiedKey,
} from './certificates.ts';
import { nothingWritten, PRIVATE, PUBLIC, type NewFile } from './new-files.ts';
import { LOCAL_NAMES, quoteForShell } from './secured-setup.ts';

interface Setup {
  readonly isCluster: boolean;
  /** The contents of ca.pem. */
  readonly trusted: readonly X509Certificate[];
  /** Each server's folder, relative to the set-up's, and its certificate. */
  readonly servers: readonly { readonly name: string; readonly certificate: X509Certificate }[];
}

/** Each server keeps its key, so a renewal replaces one public file, and a reload never finds half of it. */
export async function renewCertificates(
  folder: string,
  moreHosts: readonly string[],
  terminal: Terminal,
): Promise<void> {
  const { isCluster, trusted, servers } = readSetup(folder);
  if (isCluster && moreHosts.length > 0)
    throw nothingWritten('--host is not for a cluster. Add a host with `polymq cluster init --add`');
  const authority = isCluster ? (await readSecrets(folder)).authority : readAuthority(folder, trusted);
  const renewed = servers.map(({ name, certificate }) => {
    const hosts = withHosts(certifiedHosts(certificate), moreHosts);
    const subject = { hosts, publicKey: certificate.publicKey, isAlsoClient: isCluster };
    return {
      file: join(name, 'server.pem'),
      hosts,
      ...certifyServer(authority, subject, terminal.clock.now()),
    };
  });
  await replaceFiles(
    folder,
    renewed.map(({ file, certificate }) => [file, PUBLIC, certificate]),
  );
  const lines = renewed.map(
    ({ file, hosts, notAfter }) => `  ${file}  for ${hosts.join(', ')}, valid until ${formatDay(notAfter)}`,
  );
  terminal.out(`Renewed in ${folder}:
${lines.join('\n')}

Copy server.pem over the installed one. Polymq rereads it without a restart${isCluster ? ', and nats-server does so on SIGHUP' : ''}.
`);
  if (renewed.some(({ endsWithAuthority }) => endsWithAuthority))
    terminal.out(
      'The authority expires on that day too, so no renewal can go beyond it. Replace it with --new-authority.\n',
    );
}

/** Adds an authority to ca.pem, for the next renewal. The servers' certificates stay, so that clients can be updated first. */
export async function addAuthority(folder: string, terminal: Terminal): Promise<void> {
  const { isCluster, trusted, servers } = readSetup(folder);
  const keyFile = isCluster ? SECRETS_FILE : 'ca.key';
  const hasKey = existsSync(join(folder, keyFile));
  const [newest] = trusted;
  if (hasKey && newest !== undefined && !servers.some(({ certificate }) => certificate.checkIssued(newest)))
    throw nothingWritten('ca.pem already has a new authority. Once every client has that file, use --renew');
  const authority = await createAuthority(terminal.clock.now());
  const key = isCluster ? formatSecrets({ ...(await readSecrets(folder)), authority }) : authority.key;
  const inUse = trusted.filter((one) => servers.some(({ certificate }) => certificate.checkIssued(one)));
  // The new one is first, because Java's keytool imports only the first.
  const bundle = authority.certificate + inUse.map((one) => one.toString()).join('');
  const folders = new Set([...servers.map(({ name }) => name), '.']);
  if (hasKey)
    await replaceFiles(folder, [[`${keyFile}.old`, PRIVATE, readFile(folder, keyFile, readTextFile)]]);
  await replaceFiles(folder, [
    [keyFile, PRIVATE, key],
    ...[...folders].map((name) => [join(name, 'ca.pem'), PUBLIC, bundle] as const),
  ]);
  terminal.out(`In ${folder}, ca.pem now has a new authority beside the one in use.
Its key is in ${keyFile}${hasKey ? `, and the previous one in ${keyFile}.old` : ''}. Keep that off the server.

Give ca.pem to every client${isCluster ? ', install it on every host, and reload nats-server there' : ''}. Only then, run:
  polymq secure ${quoteForShell(folder)} --renew
`);
}

/** New hosts come after those that were given earlier, because the first is the one that clients are told. */
function withHosts(hosts: readonly string[], more: readonly string[]): readonly string[] {
  const firstLocal = hosts.findIndex((host) => LOCAL_NAMES.includes(host));
  return [...new Set(hosts.toSpliced(firstLocal, 0, ...more))];
}

function readSetup(folder: string): Setup {
  if (existsSync(join(folder, 'nats.conf')))
    throw nothingWritten(`${folder} is one host's folder. Give the cluster's, which has ${SECRETS_FILE}`);
  const isCluster = existsSync(join(folder, SECRETS_FILE));
  const names = isCluster
    ? readdirSync(folder).filter((name) => existsSync(join(folder, name, 'nats.conf')))
    : ['.'];
  if (names.length === 0) throw nothingWritten(`${folder} has no host's folder`);
  const trusted = parseCertificates(readFile(folder, 'ca.pem'));
  const servers = names.map((name) => {
    const [certificate] = parseCertificates(readFile(folder, join(name, 'server.pem')));
    if (
      certificate === undefined ||
      !trusted.some((one) => isOwnAuthority(one) && certificate.verify(one.publicKey))
    )
      throw nothingWritten(
        `${join(folder, name, 'server.pem')} is not from an authority of Polymq in ca.pem. Renew it where it was issued`,
      );
    return { name, certificate };
  });
  return { isCluster, trusted, servers };
}

function readAuthority(folder: string, trusted: Setup['trusted']): CertifiedKey {
  const path = join(folder, 'ca.key');
  if (!existsSync(path))
    throw nothingWritten(
      `${path} is missing. Put it back for the renewal. If it is lost, or this set-up never had one, use --new-authority first`,
    );
  const key = readFile(folder, 'ca.key');
  const certificate = trusted.find((one) => isOwnAuthority(one) && hasPrivateKey(one, key));
  if (certificate === undefined)
    throw nothingWritten(`${path} is not the unencrypted key of an authority in ca.pem`);
  return { certificate: certificate.toString(), key };
}

function hasPrivateKey(certificate: X509Certificate, key: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

function readFile(folder: string, name: string, read = readPemFile): string {
  try {
    return read(name, join(folder, name));
  } catch (error) {
    throw error instanceof FileError ? nothingWritten(error.message) : error;
  }
}

async function replaceFiles(folder: string, files: readonly Required<NewFile>[]): Promise<void> {
  for (const [name, mode, text] of files)
    await replaceFile(join(folder, name), mode, text).catch((error: unknown) => {
      throw new CommandFailure(EXIT.failed, [
        `Cannot write ${join(folder, name)}: ${reasonOf(error)}. Correct that, and run the command again.`,
      ]);
    });
}
