import { createHash, createHmac, pbkdf2, randomBytes, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import type { KafkaConfig } from '../config.js';

export type ScramHash = 'sha256' | 'sha512';

/** Kafka's default, and the least that its clients accept. */
export const SCRAM_ITERATIONS = 4096;
const SALT_BYTES = 24;

interface ScramKeys {
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
}

export const digestOf = (hash: ScramHash, data: Uint8Array | string): Buffer =>
  createHash(hash).update(data).digest();
export const hmacOf = (hash: ScramHash, key: Uint8Array, data: string): Buffer =>
  createHmac(hash, key).update(data).digest();

/** The users of the configuration. An unknown name costs the same work as a known one, and gets answers of the same form. */
export class Users {
  readonly #passwords: ReadonlyMap<string, string>;
  readonly #secret = randomBytes(32);
  /** Stands in for the password of an unknown user. */
  readonly #decoy = randomBytes(16).toString('hex');
  readonly #keys = new Map<ScramHash, Promise<ReadonlyMap<string, ScramKeys>>>();

  constructor(users: KafkaConfig['users']) {
    this.#passwords = new Map(users.map(({ name, password }) => [name, password]));
  }

  get isEmpty(): boolean {
    return this.#passwords.size === 0;
  }

  hasPassword(name: string, password: string): boolean {
    const known = this.#passwords.get(name);
    return (
      timingSafeEqual(digestOf('sha256', known ?? this.#decoy), digestOf('sha256', password)) &&
      known !== undefined
    );
  }

  saltOf(hash: ScramHash, name: string): Buffer {
    return hmacOf(hash, this.#secret, name).subarray(0, SALT_BYTES);
  }

  /** The first call derives the keys of all users, so that its duration says nothing about one name. No proof fits those of an unknown user. */
  async scramKeysOf(hash: ScramHash, name: string): Promise<ScramKeys> {
    const keys = this.#keys.get(hash) ?? this.#derive(hash);
    this.#keys.set(hash, keys);
    const decoy = hmacOf(hash, this.#secret, this.#decoy);
    return (await keys).get(name) ?? { storedKey: decoy, serverKey: decoy };
  }

  /** One user at a time, because the journal's writes need the same threads. */
  async #derive(hash: ScramHash): Promise<ReadonlyMap<string, ScramKeys>> {
    const keys = new Map<string, ScramKeys>();
    const keyBytes = digestOf(hash, '').length;
    for (const [name, password] of this.#passwords) {
      const salted = await promisify(pbkdf2)(
        password,
        this.saltOf(hash, name),
        SCRAM_ITERATIONS,
        keyBytes,
        hash,
      );
      const storedKey = digestOf(hash, hmacOf(hash, salted, 'Client Key'));
      keys.set(name, { storedKey, serverKey: hmacOf(hash, salted, 'Server Key') });
    }
    return keys;
  }
}

export const NO_USERS = new Users([]);
