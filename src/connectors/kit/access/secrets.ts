import { createHash, createHmac, pbkdf2, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';

export type ScramHash = 'sha256' | 'sha512';
/** The least that RFC 7677 allows, and what clients expect. */
export const SCRAM_ITERATIONS = 4096;
const SALT_BYTES = 24;

export interface ScramKeys {
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
}

/** One secret of a user, in the form that each way to log in needs. A user has two during a rotation. */
export interface Secret {
  /** The key with which a client signs its requests. Verifying a signature takes the key itself, so it cannot be stored as a hash. */
  readonly signingKey: string;
  isPassword(password: string | Uint8Array): boolean;
  scramKeys(hash: ScramHash): Promise<ScramKeys>;
  /** Calls `over` once when the secret has expired or its user is removed. Returns the function that stops watching. */
  watch(over: () => void): () => void;
}

export const digestOf = (hash: ScramHash, data: Uint8Array | string): Buffer =>
  createHash(hash).update(data).digest();
export const hmacOf = (hash: ScramHash, key: Uint8Array, data: string): Buffer =>
  createHmac(hash, key).update(data).digest();

/** Depends on the name alone, so that all nodes and all secrets of a user share it, and it does not tell whether the user exists. */
export function scramSalt(name: string): Buffer {
  return digestOf('sha256', `polymq scram ${name}`).subarray(0, SALT_BYTES);
}

let lastDerivation: Promise<unknown> = Promise.resolve();

/** Runs on the thread pool, one at a time, because the journal's writes need the same threads. */
export async function deriveScramKeys(hash: ScramHash, name: string, password: string): Promise<ScramKeys> {
  const derive = (): Promise<Buffer> =>
    promisify(pbkdf2)(password, scramSalt(name), SCRAM_ITERATIONS, digestOf(hash, '').length, hash);
  const derivation = lastDerivation.then(derive, derive);
  lastDerivation = derivation;
  return scramKeysOf(hash, await derivation);
}

export function scramKeysOf(hash: ScramHash, salted: Uint8Array): ScramKeys {
  return {
    storedKey: digestOf(hash, hmacOf(hash, salted, 'Client Key')),
    serverKey: hmacOf(hash, salted, 'Server Key'),
  };
}

/** A name with a password that the configuration has in plain text. */
export interface ListedUser {
  readonly name: string;
  readonly password: string;
}

export function plainSecret({ name, password }: ListedUser): Secret {
  const digest = digestOf('sha256', password);
  const keys: Partial<Record<ScramHash, Promise<ScramKeys>>> = {};
  return {
    signingKey: password,
    isPassword: (shown) => timingSafeEqual(digestOf('sha256', shown), digest),
    scramKeys: (hash) => (keys[hash] ??= deriveScramKeys(hash, name, password)),
    watch: () => () => undefined,
  };
}
