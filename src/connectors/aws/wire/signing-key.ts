import { createHmac, hash } from 'node:crypto';

/** Bytes of one block of SHA-256. */
const BLOCK_BYTES = 64;
const DIGEST_BYTES = 32;
const INNER = 0x36;
const OUTER = 0x5c;

/**
 * A key that signs texts with HMAC-SHA-256 (RFC 2104). Both padded blocks are built once, and each hash is a single
 * call, because creating and collecting native hash objects costs more than the hashing.
 */
export class SigningKey {
  /** The padded key, followed by the last text. The texts of one scope have the same length, so the buffer is reused. */
  #inner: Buffer;
  /** Padded key, then room for the inner digest. */
  readonly #outer = Buffer.alloc(BLOCK_BYTES + DIGEST_BYTES, OUTER);

  /** `key` must fit in one block, as every key derived with SHA-256 does. */
  constructor(key: Uint8Array) {
    if (key.length > BLOCK_BYTES) throw new RangeError(`A signing key may be at most ${BLOCK_BYTES} bytes`);
    this.#inner = Buffer.alloc(BLOCK_BYTES, INNER);
    for (let i = 0; i < key.length; i++) {
      const byte = key[i] ?? 0;
      this.#inner[i] = byte ^ INNER;
      this.#outer[i] = byte ^ OUTER;
    }
  }

  /** Signs ASCII text, and returns 64 hexadecimal digits. */
  sign(text: string): string {
    const size = BLOCK_BYTES + text.length;
    if (size !== this.#inner.length) {
      const fitting = Buffer.alloc(size);
      this.#inner.copy(fitting, 0, 0, BLOCK_BYTES);
      this.#inner = fitting;
    }
    this.#inner.write(text, BLOCK_BYTES, 'latin1');
    this.#outer.write(hash('sha256', this.#inner, 'binary'), BLOCK_BYTES, 'latin1');
    return hash('sha256', this.#outer, 'hex');
  }
}

/** Derives from a secret the signing key for one day, region and service. */
export function signingKey(
  secret: string,
  scope: { readonly date: string; readonly region: string; readonly service: string },
): SigningKey {
  let key = hmac(`AWS4${secret}`, scope.date);
  key = hmac(key, scope.region);
  key = hmac(key, scope.service);
  return new SigningKey(hmac(key, 'aws4_request'));
}

function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text, 'utf8').digest();
}
