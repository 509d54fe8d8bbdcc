import { createPrivateKey, createPublicKey, generateKeyPair, hash, sign, X509Certificate } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { realTime, type Clock, type Timer } from '../../../../base/clock.ts';
import type { IdSource } from '../../../../base/ids.ts';
import type { Broker } from '../../../../core/broker-api.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { encodeCertificate, toPem } from '../../../../base/certificate.ts';

const newKeyPair = () => promisify(generateKeyPair)('rsa', { modulusLength: KEY_BITS });
let testKeyPair: ReturnType<typeof newKeyPair> | undefined;

export const SIGNING_KIND = 'aws.signing-key';
const SIGNING_KEY = 'sns';
const KEY_BITS = 2048;
const COMMON_NAME = 'Polymq SNS message signing';
const VALID_MS = 30 * 365 * 24 * 60 * 60 * 1000;
/** The certificate is backdated, because a verifier's clock may be behind ours. */
const VALID_BEFORE_MS = 24 * 60 * 60 * 1000;
/** The limit on cached signatures. The cache serves messages that are being delivered to many subscriptions. */
const SIGNATURES_MAX = 256;
/** On one core, generating a key would slow down the rest of the start and the first requests. */
const PREPARE_AFTER_MS = 200;

/** The registry entry of the key pair that signs notifications. It never changes during the life of the store. */
interface SigningRecord {
  /** PKCS #8, PEM. */
  readonly privateKey: string;
  /** PEM. */
  readonly certificate: string;
}

interface Key {
  readonly privateKey: KeyObject;
  readonly certificate: string;
  /** `/SimpleNotificationService-{fingerprint}.pem`. */
  readonly path: string;
}

/**
 * Signs notifications as AWS does, with the broker's own key. The key is generated on first use and stored in the
 * registry.
 */
export class Signing {
  readonly #broker: Broker;
  readonly #clock: Clock;
  readonly #ids: IdSource;
  readonly #signatures = new Map<string, string>();
  #key: Key | undefined;
  #keyPair: ReturnType<typeof newKeyPair> | undefined;
  #making: Promise<void> | undefined;

  constructor(broker: Broker, clock: Clock, ids: IdSource) {
    this.#broker = broker;
    this.#clock = clock;
    this.#ids = ids;
  }

  /** Generates a key in another thread soon, so that the first publish need not wait for it. Only `ready` stores it. */
  prepare(): Timer {
    return realTime(this.#clock).after(PREPARE_AFTER_MS, () => {
      // `ready` reports a failure.
      if (!this.#read()) this.#generate().catch(() => undefined);
    });
  }

  /** Resolves when there is a key. Rejects when it could not be stored. */
  async ready(): Promise<void> {
    if (this.#read()) return;
    this.#making ??= this.#make().finally(() => (this.#making = undefined));
    this.#clock.track?.(this.#making);
    await this.#making;
  }

  /** The certificate's URL path. Throws `internal` if the key does not exist yet. */
  get certificatePath(): string {
    return this.#held().path;
  }

  /** The certificate in PEM, or undefined if `path` is not its path. */
  certificateAt(path: string): string | undefined {
    return this.#read() && this.#held().path === path ? this.#held().certificate : undefined;
  }

  /**
   * Returns the signature in base64. Version `1` is SHA1withRSA, and `2` is SHA256withRSA. Throws `internal` if the key
   * does not exist yet.
   */
  sign(text: string, version: '1' | '2'): string {
    const name = version + hash('sha256', text, 'base64');
    const known = this.#signatures.get(name);
    if (known !== undefined) return known;
    const algorithm = version === '2' ? 'sha256' : 'sha1';
    const signature = sign(algorithm, Buffer.from(text, 'utf8'), this.#held().privateKey).toString('base64');
    if (this.#signatures.size >= SIGNATURES_MAX) {
      for (const oldest of this.#signatures.keys()) {
        this.#signatures.delete(oldest);
        break;
      }
    }
    this.#signatures.set(name, signature);
    return signature;
  }

  #held(): Key {
    if (this.#key === undefined && !this.#read())
      throw new BrokerError('internal', 'The SNS signing key has not been created yet');
    return this.#key as unknown as Key;
  }

  /** Loads the key from the registry. Returns false if there is none. */
  #read(): boolean {
    if (this.#key !== undefined) return true;
    const entry = this.#broker.registry.get<SigningRecord>(SIGNING_KIND, SIGNING_KEY);
    if (entry === undefined) return false;
    const { privateKey, certificate } = entry.value;
    const fingerprint = new X509Certificate(certificate).fingerprint256.replaceAll(':', '').toLowerCase();
    this.#key = {
      privateKey: createPrivateKey(privateKey),
      certificate,
      path: `/SimpleNotificationService-${fingerprint.slice(0, 32)}.pem`,
    };
    return true;
  }

  /** Generating a key can take longer than a whole start, so the brokers of one process that have the test API share one. */
  #generate(): ReturnType<typeof newKeyPair> {
    return (this.#keyPair ??= this.#clock.real === undefined ? newKeyPair() : (testKeyPair ??= newKeyPair()));
  }

  async #make(): Promise<void> {
    const { privateKey } = await this.#generate().finally(() => (this.#keyPair = undefined));
    const now = realTime(this.#clock).now();
    const serial = Buffer.from(this.#ids.bytes(16));
    serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x01;
    const certificate = encodeCertificate(
      {
        publicKey: createPublicKey(privateKey).export({ type: 'spki', format: 'der' }),
        commonName: COMMON_NAME,
        serial,
        notBefore: now - VALID_BEFORE_MS,
        notAfter: now + VALID_MS,
      },
      (bytes) => sign('sha256', bytes, privateKey),
    );
    const value: SigningRecord = {
      privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }),
      certificate: toPem(certificate),
    };
    try {
      await this.#broker.change([{ do: 'put', kind: SIGNING_KIND, key: SIGNING_KEY, value, expected: 0 }]);
    } catch (error) {
      // If another node stored its key first, that key is used.
      if (BrokerError.from(error).kind !== 'already-exists') throw error;
    }
    // The other node's key may not have been replicated to this node yet.
    if (!this.#read())
      throw new BrokerError('unavailable', 'The SNS signing key is still being created. Try again');
  }
}
