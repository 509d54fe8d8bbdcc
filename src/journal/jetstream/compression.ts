import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import { decorated, type Expected, type FencedStream, type StoredMessage } from './stream.ts';

/**
 * A compressed message is the magic `PMZ1`, the uncompressed size (4 bytes, little endian) and Brotli data (RFC 7932).
 * No other message begins with this magic.
 */
const MAGIC = 0x315a4d50;
const HEADER_BYTES = 8;
/**
 * Smaller messages are not compressed. Their cost in NATS is mostly per message, and they occur at low load, where
 * latency matters more.
 */
const COMPRESSED_BYTES_MIN = 32 << 10;
/** A message must shrink to this share of its size. After one that does not, the next 16 are not tried. */
const SHARE_MAX = 2 / 3;
const SKIPPED_AFTER_FAILURE = 16;
/** The largest message that NATS accepts. */
const PLAIN_BYTES_MAX = 64 << 20;

const [compress, decompress] = [promisify(brotliCompress), promisify(brotliDecompress)];

/**
 * Wraps a stream so that large messages are stored compressed. NATS copies each byte about 20 times on its way into
 * three replicas, whereas compression runs in the thread pool (docs/adr/0022). Compressed messages are always readable;
 * `writes` says whether to write them.
 */
export function withCompression(stream: FencedStream, writes: boolean): FencedStream {
  const publisher = writes ? new Publisher(stream) : stream;
  return decorated(stream, {
    publish: (subject, payload, expected) => publisher.publish(subject, payload, expected),
    get: (seq) => stream.get(seq).then(decompressed),
    sample: (query, timeoutMs) => stream.sample(query, timeoutMs).then(decompressed),
    next: (seq) => stream.next(seq).then(decompressed),
    last: (subject) => stream.last(subject).then(decompressed),
  });
}

/** Publishes in the order of the calls, because each journal message expects the sequence of the one before. */
class Publisher {
  readonly #stream: FencedStream;
  /** Resolves when the last queued message has been published. Undefined when none is queued. */
  #queueTail: Promise<unknown> | undefined;
  #toSkip = 0;

  constructor(stream: FencedStream) {
    this.#stream = stream;
  }

  publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number> {
    const isTried = payload.byteLength >= COMPRESSED_BYTES_MIN && this.#toSkip-- <= 0;
    if (!isTried && this.#queueTail === undefined) return this.#stream.publish(subject, payload, expected);
    const queued = Promise.all([isTried ? this.#compress(payload) : payload, this.#queueTail]).then(
      ([bytes]) => {
        if (this.#queueTail === queued) this.#queueTail = undefined;
        // The promise is wrapped in an object so that the next message waits for the publish call only, not for its
        // acknowledgement.
        return { answer: this.#stream.publish(subject, bytes, expected) };
      },
    );
    this.#queueTail = queued;
    return queued.then(({ answer }) => answer);
  }

  /** Returns the payload unchanged if it does not shrink enough. Never rejects. */
  async #compress(payload: Uint8Array): Promise<Uint8Array> {
    const bytesMax = Math.floor(payload.byteLength * SHARE_MAX);
    const params = { [constants.BROTLI_PARAM_QUALITY]: 0 };
    const packed = await compress(payload, { params, chunkSize: bytesMax, maxOutputLength: bytesMax }).catch(
      () => undefined,
    );
    this.#toSkip = packed === undefined ? SKIPPED_AFTER_FAILURE : 0;
    if (packed === undefined) return payload;
    const header = Buffer.allocUnsafe(HEADER_BYTES);
    header.writeUInt32LE(MAGIC, 0);
    header.writeUInt32LE(payload.byteLength, 4);
    return Buffer.concat([header, packed]);
  }
}

/** A message that cannot be decompressed is returned unchanged. Its reader detects the damage by the checksum. */
async function decompressed(message: StoredMessage | undefined): Promise<StoredMessage | undefined> {
  if (message === undefined) return undefined;
  const bytes = Buffer.from(message.payload.buffer, message.payload.byteOffset, message.payload.byteLength);
  if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(0) !== MAGIC) return message;
  const size = Math.min(bytes.readUInt32LE(4), PLAIN_BYTES_MAX);
  // With one spare byte, zlib finds the end of the data without allocating a second chunk.
  const options = { chunkSize: Math.max(size + 1, constants.Z_MIN_CHUNK), maxOutputLength: size + 1 };
  return decompress(bytes.subarray(HEADER_BYTES), options).then(
    (payload) => ({ ...message, payload }),
    () => message,
  );
}
