/** The fields of a certificate. */
export interface CertificateFields {
  /** The public key as SubjectPublicKeyInfo, in DER. */
  readonly publicKey: Uint8Array;
  readonly commonName: string;
  /** Up to 20 bytes, the first of them 1–127. */
  readonly serial: Uint8Array;
  /** Unix ms, truncated to seconds. */
  readonly notBefore: number;
  readonly notAfter: number;
  /** Makes it a certificate authority. */
  readonly isAuthority?: boolean;
  /** Makes it a TLS server's certificate, for these host names and IP addresses (4 or 16 bytes). */
  readonly hosts?: readonly (string | Uint8Array)[];
  /** The server may also present it as a TLS client. */
  readonly isAlsoClient?: boolean;
  /** Absent: it is self-signed. */
  readonly issuer?: Pick<CertificateFields, 'commonName' | 'serial'>;
}

const INTEGER = 0x02;
const BIT_STRING = 0x03;
const OCTET_STRING = 0x04;
const NULL = 0x05;
const OBJECT_ID = 0x06;
const UTF8_STRING = 0x0c;
const SEQUENCE = 0x30;
const SET = 0x31;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
const BOOLEAN = 0x01;

/** sha256WithRSAEncryption, 1.2.840.113549.1.1.11. */
const SHA256_WITH_RSA = Buffer.from('2a864886f70d01010b', 'hex');
/** id-at-commonName, 2.5.4.3. */
const COMMON_NAME = Buffer.from('550403', 'hex');
/** id-ce-basicConstraints 2.5.29.19 and id-ce-keyUsage 2.5.29.15. */
const BASIC_CONSTRAINTS = Buffer.from('551d13', 'hex');
const KEY_USAGE = Buffer.from('551d0f', 'hex');
/** A bit string with only digitalSignature set, and seven unused bits. */
const DIGITAL_SIGNATURE = Buffer.from('0780', 'hex');

/** Only keyCertSign, and digitalSignature with keyEncipherment. */
const AUTHORITY_USAGE = Buffer.from('0204', 'hex');
const SERVER_USAGE = Buffer.from('05a0', 'hex');
/** The extensions 2.5.29.14, 2.5.29.35, 2.5.29.17 and 2.5.29.37. */
const SUBJECT_KEY_ID = Buffer.from('551d0e', 'hex');
const AUTHORITY_KEY_ID = Buffer.from('551d23', 'hex');
const ALTERNATIVE_NAMES = Buffer.from('551d11', 'hex');
const EXTENDED_KEY_USAGE = Buffer.from('551d25', 'hex');
/** id-kp-serverAuth, 1.3.6.1.5.5.7.3.1. */
const SERVER_AUTH = Buffer.from('2b06010505070301', 'hex');
/** id-kp-clientAuth, 1.3.6.1.5.5.7.3.2. */
const CLIENT_AUTH = Buffer.from('2b06010505070302', 'hex');
const TRUE = der(BOOLEAN, Buffer.from([0xff]));

/** An X.509 v3 certificate in DER (RFC 5280); `sign` gives the RSA-SHA256 signature of its argument. */
export function encodeCertificate(
  fields: CertificateFields,
  sign: (toBeSigned: Uint8Array) => Uint8Array,
): Buffer {
  const algorithm = der(SEQUENCE, der(OBJECT_ID, SHA256_WITH_RSA), der(NULL));
  const nameOf = ({ commonName }: Pick<CertificateFields, 'commonName'>): Buffer =>
    der(
      SEQUENCE,
      der(SET, der(SEQUENCE, der(OBJECT_ID, COMMON_NAME), der(UTF8_STRING, Buffer.from(commonName)))),
    );
  const toBeSigned = der(
    SEQUENCE,
    der(0xa0, der(INTEGER, Buffer.from([2]))),
    der(INTEGER, fields.serial),
    algorithm,
    nameOf(fields.issuer ?? fields),
    der(SEQUENCE, time(fields.notBefore), time(fields.notAfter)),
    nameOf(fields),
    fields.publicKey,
    der(0xa3, der(SEQUENCE, ...extensionsOf(fields))),
  );
  return der(SEQUENCE, toBeSigned, algorithm, der(BIT_STRING, Buffer.from([0]), sign(toBeSigned)));
}

/** Encodes a certificate as PEM, the format that validators fetch. */
export function toPem(certificate: Uint8Array): string {
  const lines =
    Buffer.from(certificate)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}

/** Strict verifiers, such as Python's, need key identifiers. Any unique value will do, so the random serial serves as one. */
function extensionsOf({
  isAuthority = false,
  isAlsoClient = false,
  hosts,
  issuer,
  serial,
}: CertificateFields): Buffer[] {
  const usage = isAuthority ? AUTHORITY_USAGE : hosts === undefined ? DIGITAL_SIGNATURE : SERVER_USAGE;
  const all = [
    extension(BASIC_CONSTRAINTS, isAuthority ? der(SEQUENCE, TRUE) : der(SEQUENCE), true),
    extension(KEY_USAGE, der(BIT_STRING, usage), true),
  ];
  if (isAuthority) all.push(extension(SUBJECT_KEY_ID, der(OCTET_STRING, serial)));
  if (issuer !== undefined) all.push(extension(AUTHORITY_KEY_ID, der(SEQUENCE, der(0x80, issuer.serial))));
  if (hosts === undefined) return all;
  const names = hosts.map((host) =>
    typeof host === 'string' ? der(0x82, Buffer.from(host)) : der(0x87, host),
  );
  const purposes = isAlsoClient ? [SERVER_AUTH, CLIENT_AUTH] : [SERVER_AUTH];
  return [
    ...all,
    extension(ALTERNATIVE_NAMES, der(SEQUENCE, ...names)),
    extension(EXTENDED_KEY_USAGE, der(SEQUENCE, ...purposes.map((purpose) => der(OBJECT_ID, purpose)))),
  ];
}

function extension(id: Uint8Array, value: Uint8Array, isCritical = false): Buffer {
  return der(SEQUENCE, der(OBJECT_ID, id), ...(isCritical ? [TRUE] : []), der(OCTET_STRING, value));
}

function time(unixMs: number): Buffer {
  const text = new Date(unixMs).toISOString().replace(/[-:T]|\.\d{3}/g, '');
  // UTCTime has a two-digit year and ends in 2049.
  return text < '2050'
    ? der(UTC_TIME, Buffer.from(text.slice(2), 'latin1'))
    : der(GENERALIZED_TIME, Buffer.from(text, 'latin1'));
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const head =
    length < 0x80
      ? [tag, length]
      : length < 0x100
        ? [tag, 0x81, length]
        : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), content]);
}
