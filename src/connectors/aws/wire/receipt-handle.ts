import { crc32 } from 'node:zlib';

/**
 * The content of a receipt handle, which identifies one delivery of one message. It is valid on every node and after a
 * restart.
 */
export interface ReceiptHandle {
  readonly channel: string;
  readonly sequence: number;
  readonly attempt: number;
  /** When the original lease ends, in Unix ms. The handle does not know of extensions. */
  readonly leaseEndsAt: number;
  /** The length of that lease, at most twelve hours. */
  readonly leaseSeconds: number;
}

const VERSION = 1;
/** The version, attempt, sequence, lease end and lease length. */
const HEAD_BYTES = 1 + 4 + 8 + 8 + 2;
const CHECKSUM_BYTES = 4;
/** Longer handles are rejected without being decoded. */
const HANDLE_CHARS_MAX = 2_048;

/*
 * Layout: version u8; attempt u32, sequence f64, lease end f64, lease seconds u16, big-endian; channel (UTF-8); CRC-32 of all before.
 * Text is base64url without padding, as URLs and forms carry it unescaped.
 */
const SCRATCH = Buffer.alloc(HANDLE_CHARS_MAX);
const VIEW = new DataView(SCRATCH.buffer);

// Caches the last channel's encoded name, because consecutive handles are usually for the same channel.
let lastChannel = '';
let lastName: Uint8Array = Buffer.alloc(0);
/** The bytes that the checksum covers, for handles of that channel. */
let checked = SCRATCH.subarray(0, HEAD_BYTES);

function remember(channel: string): void {
  lastChannel = channel;
  lastName = Buffer.from(channel);
  checked = SCRATCH.subarray(0, HEAD_BYTES + lastName.length);
}

/** Encodes a handle. Its channel name has at most 1,024 bytes, like every channel name. */
export function encodeReceiptHandle(handle: ReceiptHandle): string {
  const { channel } = handle;
  if (channel !== lastChannel) remember(channel);
  VIEW.setUint8(0, VERSION);
  VIEW.setUint32(1, handle.attempt);
  VIEW.setFloat64(5, handle.sequence);
  VIEW.setFloat64(13, handle.leaseEndsAt);
  VIEW.setUint16(21, handle.leaseSeconds);
  SCRATCH.set(lastName, HEAD_BYTES);
  VIEW.setUint32(checked.length, crc32(checked));
  return SCRATCH.toString('base64url', 0, checked.length + CHECKSUM_BYTES);
}

/** Decodes a handle, or returns undefined if it is invalid. */
export function decodeReceiptHandle(text: string): ReceiptHandle | undefined {
  if (text.length > HANDLE_CHARS_MAX) return undefined;
  const end = readBase64Url(text) - CHECKSUM_BYTES;
  if (end <= HEAD_BYTES || SCRATCH[0] !== VERSION) return undefined;
  if (!namesLastChannel(end)) remember(SCRATCH.toString('utf8', HEAD_BYTES, end));
  if (checked.length !== end || VIEW.getUint32(end) !== crc32(checked)) return undefined;
  return {
    channel: lastChannel,
    sequence: VIEW.getFloat64(5),
    attempt: VIEW.getUint32(1),
    leaseEndsAt: VIEW.getFloat64(13),
    leaseSeconds: VIEW.getUint16(21),
  };
}

function namesLastChannel(end: number): boolean {
  const name = lastName;
  if (end !== HEAD_BYTES + name.length) return false;
  for (let i = 0; i < name.length; i++) if (name[i] !== SCRATCH[HEAD_BYTES + i]) return false;
  return true;
}

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const SIX_BITS = Int8Array.from({ length: 128 }, (_, code) => ALPHABET.indexOf(String.fromCharCode(code)));

/**
 * Decodes into the scratch buffer and returns the length, or 0 unless the text is canonical base64url. Node's decoder
 * would skip invalid characters.
 */
function readBase64Url(text: string): number {
  let size = 0;
  let held = 0;
  let bits = 0;
  for (let i = 0; i < text.length; i++) {
    const six = SIX_BITS[text.charCodeAt(i)] ?? -1;
    if (six < 0) return 0;
    held = (held << 6) | six;
    bits += 6;
    if (bits >= 8) SCRATCH[size++] = held >> (bits -= 8);
  }
  return bits < 6 && (held & ((1 << bits) - 1)) === 0 ? size : 0;
}
