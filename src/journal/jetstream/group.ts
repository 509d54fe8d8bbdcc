import { crc32 } from 'node:zlib';
import type { Position } from '../../core/ports/journal.ts';

/**
 * A group is one message of the journal's stream. It has a 48-byte header (little endian), then whole entries that follow each other, or a part of
 * one large entry.
 *
 * | at | bytes | field |
 * | -- | ----- | ----- |
 * | 0  | 4 | magic `PMJ1` |
 * | 4  | 4 | CRC-32 of the message, this field taken as zero |
 * | 8  | 1 | kind |
 * | 12 | 4 | the size of an extent |
 * | 16 | 8 | epoch: the sequence of the writer's fencing record. In a fencing record: that of the previous one, or 0 if none or unknown |
 * | 24 | 8 | start: the position of the first byte after the header. In a fencing record: the cluster's id, or 0 |
 * | 32 | 8 | prev: the position at which the log ended before this message |
 * | 40 | 8 | the position below which the writer had confirmed the log. In a fencing record: the leadership's epoch |
 */
export const GROUP_HEADER_BYTES = 48;

export const GroupKind = {
  /** One or more complete entries. */
  entries: 0,
  /**
   * A fencing record. Its `prev` is either the position at which the log ends, whatever else is stored, or `ANYWHERE`.
   */
  fencingRecord: 1,
  /** The parts of an entry that is too large for one message. */
  first: 2,
  middle: 3,
  last: 4,
} as const;
export type GroupKind = (typeof GroupKind)[keyof typeof GroupKind];

/** The `prev` of a fencing record that does not fix the end of the log. */
export const ANYWHERE = Number.MAX_SAFE_INTEGER;

export interface GroupHeader {
  readonly kind: GroupKind;
  readonly extentBytes: number;
  readonly epoch: number;
  readonly start: Position;
  readonly prev: Position;
  /** In a fencing record: the epoch of the writer's leadership. */
  readonly leaderEpoch?: number;
  /** In all other messages: the position below which the writer had confirmed the log. */
  readonly confirmed?: Position;
}

const MAGIC = 0x314a4d50;

/** Writes the header into the first 48 bytes of `message`. */
export function stampGroup(message: Buffer, header: GroupHeader): void {
  message.writeUInt32LE(MAGIC, 0);
  message.writeUInt32LE(0, 4);
  message.writeUInt32LE(header.kind, 8);
  message.writeUInt32LE(header.extentBytes, 12);
  message.writeBigUInt64LE(BigInt(header.epoch), 16);
  message.writeBigUInt64LE(BigInt(header.start), 24);
  message.writeBigUInt64LE(BigInt(header.prev), 32);
  message.writeBigUInt64LE(BigInt(header.leaderEpoch ?? header.confirmed ?? 0), 40);
  message.writeUInt32LE(crc32(message), 4);
}

/** Returns undefined if the message is damaged or is not a journal message. */
export function readGroup(payload: Uint8Array): GroupHeader | undefined {
  const message = Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength);
  if (message.length < GROUP_HEADER_BYTES || message.readUInt32LE(0) !== MAGIC) return undefined;
  const head = Buffer.from(message.subarray(0, GROUP_HEADER_BYTES));
  head.writeUInt32LE(0, 4);
  if (crc32(message.subarray(GROUP_HEADER_BYTES), crc32(head)) !== message.readUInt32LE(4)) return undefined;
  const kind = message.readUInt32LE(8);
  if (kind > GroupKind.last) return undefined;
  return {
    kind: kind as GroupKind,
    extentBytes: message.readUInt32LE(12),
    epoch: Number(message.readBigUInt64LE(16)),
    start: Number(message.readBigUInt64LE(24)),
    prev: Number(message.readBigUInt64LE(32)),
    [kind === GroupKind.fencingRecord ? 'leaderEpoch' : 'confirmed']: Number(message.readBigUInt64LE(40)),
  };
}
