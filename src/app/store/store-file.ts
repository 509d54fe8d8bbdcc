import { constants, createReadStream } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { PRIVATE_FILE, writeNewFile } from '../../base/files/durable.ts';
import { BrokerError } from '../../core/errors.ts';
import type { PortableStats, PortableItem } from '../../core/recovery/portable.ts';

/*
 * The export format, little endian: 8 bytes of magic that end in the format version, then frames. A frame is
 * its kind (1 byte), payload length (4), CRC-32 of kind and payload (4), and payload. A body's payload begins
 * with its journal position (8). The last frame holds the frame count and marks the file complete.
 */
const MAGIC = Buffer.from('PMQSTOR1');
const FRAME_HEAD_BYTES = 9;
const PLACE_BYTES = 8;
/** Largest payload, enough for any message or any part of the state. */
const PAYLOAD_BYTES_MAX = 1 << 30;
/** Frames are collected into writes of about this size. */
const WRITE_BYTES = 1 << 20;
/** The file is synced after this many writes. One large sync at the end would stall a broker that shares the disk. */
const WRITES_PER_SYNC = 4;
const Kind = { body: 1, state: 2, end: 3 } as const;

/** Rejects if the file exists. The file gets its name only when it is complete. */
export function writeStoreFile(
  path: string,
  items: AsyncGenerator<PortableItem, PortableStats>,
): Promise<PortableStats> {
  return writeNewFile(path, PRIVATE_FILE, async (file) => {
    await file.appendFile(MAGIC);
    const unwritten: Buffer[] = [];
    for (let frames = 0, bytes = 0, writes = 0; ; frames++) {
      const next = await items.next();
      if (next.done === true) {
        const count = Buffer.alloc(8);
        count.writeBigUInt64LE(BigInt(frames));
        await file.appendFile(Buffer.concat([...unwritten, frame(Kind.end, count)]));
        return next.value;
      }
      const framed = frameOf(next.value);
      unwritten.push(framed);
      bytes += framed.length;
      if (bytes < WRITE_BYTES) continue;
      await file.appendFile(Buffer.concat(unwritten.splice(0)));
      bytes = 0;
      if (++writes % WRITES_PER_SYNC === 0) await file.datasync();
    }
  });
}

function frameOf(item: PortableItem): Buffer {
  if (item.kind === 'state') return frame(Kind.state, item.bytes);
  const place = Buffer.alloc(PLACE_BYTES);
  place.writeBigUInt64LE(BigInt(item.position));
  return frame(Kind.body, place, item.bytes);
}

function frame(kind: number, ...parts: readonly Uint8Array[]): Buffer {
  const head = Buffer.alloc(FRAME_HEAD_BYTES);
  const length = parts.reduce((sum, part) => sum + part.byteLength, 0);
  head[0] = kind;
  head.writeUInt32LE(length, 1);
  head.writeUInt32LE(
    parts.reduce((crc, part) => crc32(part, crc), crc32(head.subarray(0, 1))),
    5,
  );
  return Buffer.concat([head, ...parts]);
}

/** Rejects when a file cannot be read at all. */
export async function requireStoreFile(path: string): Promise<void> {
  // Does not open the file, because that would consume a pipe.
  await access(path, constants.R_OK);
  if ((await stat(path)).isDirectory())
    throw new BrokerError('invalid-argument', `${path} cannot be read: it is a directory`);
}

/** Reads an export. Throws `invalid-argument` if the file is foreign, damaged or truncated. */
export async function* readStoreFile(path: string): AsyncGenerator<PortableItem> {
  const source = new Source(path);
  try {
    yield* itemsOf(source);
  } finally {
    await source.close();
  }
}

/** Like `readStoreFile`, but state first. Older exports have it last, and are read twice unless piped. */
export async function* readStoreFileStateFirst(path: string): AsyncGenerator<PortableItem> {
  const canRepeat = (await stat(path)).isFile();
  let skipsBodies: boolean | undefined;
  for await (const item of readStoreFile(path)) {
    skipsBodies ??= canRepeat && item.kind === 'body';
    if (!skipsBodies || item.kind === 'state') yield item;
  }
  if (skipsBodies !== true) return;
  for await (const item of readStoreFile(path)) if (item.kind === 'body') yield item;
}

async function* itemsOf(source: Source): AsyncGenerator<PortableItem> {
  const magic = await source.take(MAGIC.length);
  if (!magic.subarray(0, 7).equals(MAGIC.subarray(0, 7))) throw fault('it is not a Polymq store export');
  if (!magic.equals(MAGIC))
    throw fault(
      `it has format ${magic.toString('latin1', 7)}, but this version of Polymq supports only format 1`,
    );
  for (let frames = 0; ; frames++) {
    const at = source.offset;
    const head = await source.take(FRAME_HEAD_BYTES);
    const length = head.readUInt32LE(1);
    if (length > PAYLOAD_BYTES_MAX) throw fault(`it is damaged at offset ${at}`);
    const payload = await source.take(length);
    if (crc32(payload, crc32(head.subarray(0, 1))) !== head.readUInt32LE(5))
      throw fault(`it is damaged at offset ${at}`);
    if (head[0] === Kind.state) yield { kind: 'state', bytes: payload };
    else if (head[0] === Kind.body && length >= PLACE_BYTES) {
      const position = Number(payload.readBigUInt64LE(0));
      yield { kind: 'body', position, bytes: payload.subarray(PLACE_BYTES) };
    } else if (head[0] === Kind.end && length === 8 && Number(payload.readBigUInt64LE(0)) === frames) {
      if (!(await source.ended()))
        throw fault(`it has unexpected data after its end, at offset ${source.offset}`);
      return;
    } else throw fault(`it is damaged at offset ${at}`);
  }
}

function fault(what: string): BrokerError {
  return new BrokerError('invalid-argument', `Cannot import the file: ${what}`);
}

/** Reads a file in pieces of a given length. */
class Source {
  offset = 0;
  readonly #chunks: AsyncIterator<Buffer>;
  #held: Buffer[] = [];
  #heldBytes = 0;

  constructor(path: string) {
    const stream = createReadStream(path, { highWaterMark: 1 << 20 });
    this.#chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  }

  async take(length: number): Promise<Buffer> {
    while (this.#heldBytes < length)
      if (!(await this.#more())) throw fault(`it is truncated at offset ${this.offset + this.#heldBytes}`);
    const all = this.#held.length === 1 ? (this.#held[0] as Buffer) : Buffer.concat(this.#held);
    this.#held = all.length > length ? [all.subarray(length)] : [];
    this.#heldBytes -= length;
    this.offset += length;
    return all.subarray(0, length);
  }

  async ended(): Promise<boolean> {
    return this.#heldBytes === 0 && !(await this.#more());
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  async #more(): Promise<boolean> {
    const next = await this.#chunks.next();
    if (next.done === true) return false;
    this.#held.push(next.value);
    this.#heldBytes += next.value.length;
    return true;
  }
}
