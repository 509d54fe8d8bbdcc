import { X509Certificate } from 'node:crypto';
import { decryptKey, passphraseAt } from '../../input/files/private-key.ts';
import type { TlsCredentials, TlsSource } from '../../transport/net/tls-gate.ts';
import type { SecurityConfig } from '../config/security.ts';
import { isGiven, pemOf, settingOf, type PemPlace } from './secret-text.ts';
import { tlsFilesProblem } from '../../input/files/key-pair.ts';

/** Whether listeners speak TLS. */
export function hasTls(config: SecurityConfig): boolean {
  return isGiven({ data: config.certData, file: config.certFilename });
}

/** The TLS settings and the files that they name. `refresh` reads the files again. */
export class TlsSettings implements TlsSource {
  readonly clientCertificate: 'required' | 'optional';
  readonly allowPlain: boolean;
  readonly certificateIdentity: boolean;
  readonly #config: SecurityConfig;
  readonly #listeners = new Set<() => void>();
  #credentials: TlsCredentials;

  /** Throws an error that names the setting if a file cannot be read or the key does not match the certificate. */
  constructor(config: SecurityConfig) {
    this.#config = config;
    this.clientCertificate = config.clientCert;
    this.allowPlain = config.allowPlain;
    this.certificateIdentity = config.certIdentity;
    this.#credentials = readCredentials(config);
  }

  get credentials(): TlsCredentials {
    return this.#credentials;
  }

  /** The certificate's expiry date, as text. */
  get validTo(): string {
    return new X509Certificate(this.#credentials.certificate).validTo;
  }

  onChange(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => void this.#listeners.delete(changed);
  }

  /** Reads the files again and returns true if they changed. If they are invalid, throws and keeps the current credentials. */
  refresh(): boolean {
    const fresh = readCredentials(this.#config);
    const { certificate, key, authority } = this.#credentials;
    if (fresh.certificate === certificate && fresh.key === key && fresh.authority === authority) return false;
    this.#credentials = fresh;
    for (const changed of this.#listeners) changed();
    return true;
  }
}

function readCredentials(config: SecurityConfig): TlsCredentials {
  const certificate = placeOf('CERT', config.certData, config.certFilename);
  const key = placeOf('KEY', config.keyData, config.keyFilename);
  const authority = placeOf('CA', config.caData, config.caFilename);
  const passphrase = passphraseAt(
    'SECURITY_KEY_PASSPHRASE',
    config.keyPassphrase,
    config.keyPassphraseFilename,
  );
  const credentials: TlsCredentials = {
    certificate: pemOf(certificate),
    key: decryptKey(settingOf(key), pemOf(key), passphrase),
    authority: isGiven(authority) ? pemOf(authority) : undefined,
  };
  const problem = tlsFilesProblem({
    cert: credentials.certificate,
    key: credentials.key,
    ca: credentials.authority,
  });
  if (problem === undefined) return credentials;
  const settings = [certificate, key, authority].filter(isGiven).map(settingOf).join(', ');
  throw new Error(`${settings}: cannot be used for TLS: ${problem}`);
}

function placeOf(name: string, data: string, file: string): PemPlace {
  return { dataSetting: `SECURITY_${name}_DATA`, data, fileSetting: `SECURITY_${name}_FILENAME`, file };
}
