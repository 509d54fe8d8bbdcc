import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';

/** PEM texts, under the names of Node's TLS options. */
export interface TlsFiles {
  readonly cert?: string | Buffer | undefined;
  readonly key?: string | Buffer | undefined;
  readonly ca?: string | Buffer | undefined;
  readonly passphrase?: string | undefined;
}

const MISMATCH = 'Check that the key belongs to the certificate, and that the two are not swapped';
const STRONG_KEYS = 'an RSA key of at least 2048 bits, or an ECDSA key';

/** OpenSSL's refusals of a certificate that is well-formed but too weak. */
const WEAKNESSES = new Map<string | undefined, string>([
  [
    'ERR_SSL_EE_KEY_TOO_SMALL',
    `the certificate's key is too short. Issue a new certificate with ${STRONG_KEYS}`,
  ],
  [
    'ERR_SSL_CA_KEY_TOO_SMALL',
    `the key of an authority in the certificate's chain is too short. Use an authority with ${STRONG_KEYS}`,
  ],
  [
    'ERR_SSL_CA_MD_TOO_WEAK',
    'the certificate or its chain is signed with a weak hash, such as SHA-1. Have it signed with SHA-256',
  ],
]);

/** Why TLS cannot work with these files, and what to do about it. Undefined if it can. */
export function tlsFilesProblem(files: TlsFiles): string | undefined {
  const { cert, key, passphrase } = files;
  try {
    createSecureContext(files);
    if (cert === undefined || key === undefined) return undefined;
    // OpenSSL keeps one pair for each type of key, so it does not compare a key with a certificate of another type.
    const certificate = new X509Certificate(cert);
    const privateKey = createPrivateKey({ key, passphrase });
    if (certificate.checkPrivateKey(privateKey)) return undefined;
    const { asymmetricKeyType: wanted = '' } = certificate.publicKey;
    const { asymmetricKeyType: given = '' } = privateKey;
    return `the certificate is for an ${wanted.toUpperCase()} key, but the private key is ${given.toUpperCase()}. ${MISMATCH}`;
  } catch (error) {
    const { code, reason, message } = error as NodeJS.ErrnoException & { readonly reason?: string };
    return WEAKNESSES.get(code) ?? `${reason ?? message}. ${MISMATCH}`;
  }
}
