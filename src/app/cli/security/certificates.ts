import { generateKeyPair, randomBytes, sign, X509Certificate, type KeyObject } from 'node:crypto';
import { isIP, isIPv4, isIPv6 } from 'node:net';
import { promisify } from 'node:util';
import { encodeCertificate, toPem, type CertificateFields } from '../../../base/certificate.ts';
import { nothingWritten } from './new-files.ts';

const DAY_MS = 86_400_000;
/** Apple's systems refuse a server certificate that is valid for more than 825 days. */
const VALID_DAYS = 820;
/** Longer, so that the servers' certificates can be renewed without a change to the clients. */
const AUTHORITY_VALID_DAYS = 3650;
const AUTHORITY_NAME = 'Polymq CA';
const HOST_NAME = /^(?=.{1,253}$)(\*\.)?[\w-]+(\.[\w-]+)*$/;

/** A certificate and its private key, as PEM. */
export interface CertifiedKey {
  readonly certificate: string;
  readonly key: string;
}

export interface ServerFiles extends CertifiedKey {
  readonly authority: string;
  readonly notAfter: number;
}

/** Whether a certificate can name this host: an IP address without a zone, a host name or a wildcard. */
export function isCertificateHost(host: string): boolean {
  return !host.includes('%') && (isIP(host) !== 0 || HOST_NAME.test(host));
}

export function isOwnAuthority({ subject }: X509Certificate): boolean {
  return subject.startsWith(`CN=${AUTHORITY_NAME} `);
}

export function formatDay(unixMs: number): string {
  return new Date(unixMs).toISOString().slice(0, 10);
}

export async function createAuthority(now: number): Promise<CertifiedKey> {
  const { publicKey, key } = await createKey();
  const fields = {
    commonName: `${AUTHORITY_NAME} ${randomBytes(4).toString('hex')}`,
    isAuthority: true,
    notBefore: now - DAY_MS,
    notAfter: now + AUTHORITY_VALID_DAYS * DAY_MS,
  };
  return { certificate: certify(fields, publicKey, key), key };
}

interface Server {
  readonly hosts: readonly string[];
  readonly isAlsoClient?: boolean;
}

/** A new key for a server, with its certificate. */
export async function issueCertificate(
  authority: CertifiedKey,
  server: Server,
  now: number,
): Promise<ServerFiles> {
  const { publicKey, key } = await createKey();
  return {
    ...certifyServer(authority, { ...server, publicKey }, now),
    key,
    authority: authority.certificate,
  };
}

/** A server's certificate, which does not outlast its authority. That of the authority follows it, so the broker can watch both. */
export function certifyServer(
  authority: CertifiedKey,
  { hosts, publicKey, isAlsoClient = false }: Server & { readonly publicKey: KeyObject },
  now: number,
): Pick<ServerFiles, 'certificate' | 'notAfter'> & { readonly endsWithAuthority: boolean } {
  const { subject, serialNumber, validTo } = new X509Certificate(authority.certificate);
  const notAfter = Math.min(now + VALID_DAYS * DAY_MS, Date.parse(validTo));
  if (notAfter <= now)
    throw nothingWritten(
      `the authority expired on ${formatDay(notAfter)}. Replace it with \`polymq secure FOLDER --new-authority\``,
    );
  const fields = {
    commonName: 'Polymq',
    issuer: { commonName: subject.slice('CN='.length), serial: Buffer.from(serialNumber, 'hex') },
    hosts: hosts.map(encodeHost),
    isAlsoClient,
    notBefore: now - DAY_MS,
    notAfter,
  };
  const certificate = certify(fields, publicKey, authority.key) + authority.certificate;
  return { certificate, notAfter, endsWithAuthority: notAfter === Date.parse(validTo) };
}

async function createKey(): Promise<{ readonly publicKey: KeyObject; readonly key: string }> {
  const { publicKey, privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: 2048 });
  return { publicKey, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };
}

function certify(
  fields: Omit<CertificateFields, 'publicKey' | 'serial'>,
  publicKey: KeyObject,
  issuerKey: string,
): string {
  const certificate = encodeCertificate(
    {
      ...fields,
      publicKey: publicKey.export({ type: 'spki', format: 'der' }),
      serial: Buffer.concat([Buffer.of(1), randomBytes(15)]),
    },
    (bytes) => sign('sha256', bytes, issuerKey),
  );
  return toPem(certificate);
}

function encodeHost(host: string): string | Buffer {
  if (isIPv4(host)) return Buffer.from(host.split('.').map(Number));
  if (!isIPv6(host)) return host;
  // A URL writes an embedded IPv4 address in hexadecimal.
  const halves = new URL(`http://[${host}]`).hostname.slice(1, -1).split('::');
  const [head = '', tail = ''] = halves.map((half) =>
    half.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')),
  );
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex');
}
