import { generateKeyPair, randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import { promisify } from 'node:util';
import { encodeCertificate, toPem, type CertificateFields } from '../../../base/certificate.js';

const DAY_MS = 86_400_000;
/** Apple's systems refuse a server certificate that is valid for more than 825 days. */
const VALID_DAYS = 820;

interface ServerFiles {
  readonly authority: string;
  readonly certificate: string;
  readonly key: string;
  readonly notAfter: number;
}

/** A server certificate and the authority that has signed it. The authority's key is discarded, so trusting it trusts this server alone. */
export async function createServerCertificate(hosts: readonly string[], now: number): Promise<ServerFiles> {
  const newKeys = () => promisify(generateKeyPair)('rsa', { modulusLength: 2048 });
  const [authority, server] = await Promise.all([newKeys(), newKeys()]);
  const fieldsFor = (commonName: string, key: KeyObject): CertificateFields => ({
    commonName,
    publicKey: key.export({ type: 'spki', format: 'der' }),
    serial: Buffer.concat([Buffer.of(1), randomBytes(15)]),
    notBefore: now - DAY_MS,
    notAfter: now + VALID_DAYS * DAY_MS,
  });
  const issue = (fields: CertificateFields): string =>
    toPem(encodeCertificate(fields, (bytes) => sign('sha256', bytes, authority.privateKey)));
  const issuer = {
    ...fieldsFor(`Polymq CA ${randomBytes(4).toString('hex')}`, authority.publicKey),
    isAuthority: true,
  };
  return {
    authority: issue(issuer),
    certificate: issue({ ...fieldsFor('Polymq', server.publicKey), issuer, hosts: hosts.map(encodeHost) }),
    key: server.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    notAfter: issuer.notAfter,
  };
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
