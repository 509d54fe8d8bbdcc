import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import { decorated, type Expected, type FencedStream, type StoredMessage } from './stream.js';

/** A compressed message: the magic `PMZ1`, the bytes of what it holds (4, little endian), then Brotli (RFC 7932). No other begins so. */
const MAGIC = 0x315a4d50;
const HEADER_BYTES = 8;
/** What a smaller one costs NATS is mostly for being a message, and somebody waits for it at a quiet time. */
const COMPRESSED_BYTES_MIN = 32 << 10;
/** Of its size. After one that does not shrink to this, so many are not tried. */
const SHARE_MAX = 2 / 3;
const UNTRIED = 16;
/** NATS takes no more in one message. */
const PLAIN_BYTES_MAX = 64 << 20;

const [compress, decompress] = [promisify(brotliCompress), promisify(brotliDecompress)];

/**
 * A stream whose large messages are stored compressed: each byte is copied some twenty times on its way into three replicas, and the
 * thread pool does the work (docs/adr/0022). It reads such messages whether or not it `writes` them.
 */
export function withCompression(stream: FencedStream, writes: boolean): FencedStream {
  const publisher = writes ? new Publisher(stream) : stream;
  return decorated(stream, {
    publish: (subject, payload, expected) => publisher.publish(subject, payload, expected),
    get: (seq) => stream.get(seq).then(unpacked),
    next: (seq) => stream.next(seq).then(unpacked),
    last: (subject) => stream.last(subject).then(unpacked),
  });
}

/** Publishes in the order of the calls: each message of a journal expects the one before it. */
class Publisher {
  readonly #stream: FencedStream;
  /** Resolves when the newest message that had to wait is published; absent when none waits. */
  #turn: Promise<unknown> | undefined;
  #untried = 0;

  constructor(stream: FencedStream) {
    this.#stream = stream;
  }

  publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number> {
    const isTried = payload.byteLength >= COMPRESSED_BYTES_MIN && this.#untried-- <= 0;
    if (!isTried && this.#turn === undefined) return this.#stream.publish(subject, payload, expected);
    const turn = Promise.all([isTried ? this.#packed(payload) : payload, this.#turn]).then(([bytes]) => {
      if (this.#turn === turn) this.#turn = undefined;
      // In an object: the next one waits for the publishing, not for its answer.
      return { answer: this.#stream.publish(subject, bytes, expected) };
    });
    this.#turn = turn;
    return turn.then(({ answer }) => answer);
  }

  /** The payload itself when nothing is gained. Never rejects. */
  async #packed(payload: Uint8Array): Promise<Uint8Array> {
    const bytesMax = Math.floor(payload.byteLength * SHARE_MAX);
    const params = { [constants.BROTLI_PARAM_QUALITY]: 0 };
    const packed = await compress(payload, { params, chunkSize: bytesMax, maxOutputLength: bytesMax }).catch(
      () => undefined,
    );
    this.#untried = packed === undefined ? UNTRIED : 0;
    if (packed === undefined) return payload;
    const header = Buffer.allocUnsafe(HEADER_BYTES);
    header.writeUInt32LE(MAGIC, 0);
    header.writeUInt32LE(payload.byteLength, 4);
    return Buffer.concat([header, packed]);
  }
}

/** One that is damaged stays as it is: its reader finds that by the check that every message has. */
async function unpacked(message: StoredMessage | undefined): Promise<StoredMessage | undefined> {
  if (message === undefined) return undefined;
  const bytes = Buffer.from(message.payload.buffer, message.payload.byteOffset, message.payload.byteLength);
  if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(0) !== MAGIC) return message;
  const size = Math.min(bytes.readUInt32LE(4), PLAIN_BYTES_MAX);
  // One byte more than it takes, or it is given a second chunk to find its end.
  const options = { chunkSize: Math.max(size + 1, constants.Z_MIN_CHUNK), maxOutputLength: size + 1 };
  return decompress(bytes.subarray(HEADER_BYTES), options).then(
    (payload) => ({ ...message, payload }),
    () => message,
  );
}
