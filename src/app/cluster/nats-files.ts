import { isDeepStrictEqual } from 'node:util';
import { silentLog, type Log } from '../../base/log.ts';
import type { NatsFiles } from '../../cluster/nats/connection.ts';
import { decryptKey, passphraseAt } from '../../input/files/private-key.ts';
import { FileError, readCredentialFile, readPemFile } from '../../input/files/read-file.ts';
import { BrokerError } from '../../core/errors.ts';
import { expiryTimes, type Expiries } from '../../ops/security/certificate-expiry.ts';
import type { Config } from '../settings.ts';
import { tlsFilesProblem } from '../../input/files/key-pair.ts';
import type { KeyPair } from '../../cluster/nats/tls.ts';

type Read = (setting: string, path: string) => string;

/** Readers for the NATS credential and TLS files. They run on each connect, to pick up renewed files. */
export function natsFiles(nats: Config['nats'], log: Log = silentLog): NatsFiles {
  const reader = (read: Read, setting: string, path: string): (() => string) | undefined =>
    path === '' ? undefined : () => read(setting, path);
  const ca = reader(readPemFile, 'NATS_CA_FILENAME', nats.caFilename);
  const cert = reader(readPemFile, 'NATS_CERT_FILENAME', nats.certFilename);
  const passphrase = passphraseAt('NATS_KEY_PASSPHRASE', nats.keyPassphrase, nats.keyPassphraseFilename);
  const readKey: Read = (setting, path) => decryptKey(setting, readPemFile(setting, path), passphrase);
  const key = reader(readKey, 'NATS_KEY_FILENAME', nats.keyFilename);
  const pair = cert && key && pairReader(() => ({ cert: cert(), key: key() }), log);
  return {
    credentials: reader(readCreds, 'NATS_CREDENTIALS_FILENAME', nats.credentialsFilename),
    nkeySeed: reader(readSeed, 'NATS_NKEY_FILENAME', nats.nkeyFilename),
    tls: ca === undefined && cert === undefined ? undefined : { ca, pair },
  };
}

/** Checks each new certificate and key. If a renewal leaves an unusable pair, connections go on with the last usable one. */
function pairReader(read: () => KeyPair, log: Log): () => KeyPair {
  let usable: KeyPair | undefined;
  let seen: KeyPair | undefined;
  return () => {
    const fresh = read();
    if (usable !== undefined && isDeepStrictEqual(fresh, seen)) return usable;
    seen = fresh;
    const problem = tlsFilesProblem(fresh);
    if (problem === undefined) return (usable = fresh);
    const error = `NATS_CERT_FILENAME, NATS_KEY_FILENAME: cannot be used for TLS: ${problem}`;
    if (usable === undefined) throw new FileError(error);
    log.warn('Failed to load the renewed client certificate for NATS. The previous one stays in use', {
      error,
    });
    return usable;
  };
}

/** Reads every file once, because the client reads some of them only when a server asks. Throws `precondition`. */
export function requireNatsFiles(nats: Config['nats']): void {
  const { credentials, nkeySeed, tls } = natsFiles(nats);
  try {
    for (const read of [tls?.ca, tls?.pair, credentials, nkeySeed]) read?.();
  } catch (error) {
    throw error instanceof FileError
      ? new BrokerError('precondition', error.message, { cause: error })
      : error;
  }
}

/** A reader of when the certificates of the next connection expire. It parses only changed files, which may hold hundreds. */
export function natsFileExpiries(nats: Config['nats']): () => Expiries {
  const { tls } = natsFiles(nats);
  let parsed = '';
  let expiries: Expiries = {};
  return () => {
    try {
      const ca = tls?.ca?.() ?? '';
      const cert = tls?.pair?.().cert ?? '';
      if (ca + cert !== parsed)
        expiries = {
          'nats-authority': Math.max(...expiryTimes(ca)),
          'nats-client': Math.min(...expiryTimes(cert)),
        };
      parsed = ca + cert;
    } catch (error) {
      // The last values stay while a file is being replaced.
      if (!(error instanceof FileError)) throw error;
    }
    return expiries;
  };
}

function readCreds(setting: string, path: string): string {
  const text = readCredentialFile(setting, path);
  // The client's parser needs the final line break.
  if (text.includes('---')) return `${text}\n`;
  throw new FileError(
    `${setting}: ${path} is not a NATS credentials file: it has no "-----BEGIN NATS USER JWT-----" line. For a file with only a seed, use NATS_NKEY_FILENAME`,
  );
}

/** The seed is a line of its own, also in the output of `nk -gen user -pubout` and in a credentials file. */
function readSeed(setting: string, path: string): string {
  const seed = /^S[A-Z2-7]+$/m.exec(readCredentialFile(setting, path))?.[0];
  if (seed !== undefined) return seed;
  throw new FileError(
    `${setting}: ${path} has no NKey seed. It needs a line that begins with SU, not the public key`,
  );
}
