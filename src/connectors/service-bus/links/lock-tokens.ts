/**
 * A lock token is a UUID that holds the lease's sequence (7 bytes) and attempt (4 bytes), so any connection and node can read it.
 * All 16 bytes are masked with a hash of the queue, and the last five then tell the tokens of other queues from its own.
 */
import { createHash } from 'node:crypto';
import type { LeaseToken } from '../../../core/queue-types.ts';
import { uuidBytes, uuidText } from '../../../transport/amqp10/types/value.ts';
import type { Endpoint } from './endpoint.ts';

type Lease = Pick<LeaseToken, 'sequence' | 'attempt'>;

const LOW_SEQUENCES = 2 ** 48;

export class LockTokens {
  readonly #mask: Buffer;

  constructor({ entity, channel }: Pick<Endpoint, 'entity' | 'channel'>) {
    this.#mask = createHash('sha256').update(`${entity.id} ${channel}`).digest();
  }

  uuidOf(lease: Lease): string {
    return uuidText(this.#bytesOf(lease));
  }

  /** A delivery tag is the token in .NET's byte order. */
  tagOf(lease: Lease): Buffer {
    const tag = this.#bytesOf(lease);
    tag.writeUInt32LE(tag.readUInt32BE(0), 0);
    tag.writeUInt16LE(tag.readUInt16BE(4), 4);
    tag.writeUInt16LE(tag.readUInt16BE(6), 6);
    return tag;
  }

  /** Undefined if it is not a token of this queue. */
  leaseOf(uuid: string): Lease | undefined {
    const bytes = this.#masked(uuidBytes(uuid));
    const sequence = bytes.readUInt8(0) * LOW_SEQUENCES + bytes.readUIntBE(1, 6);
    const isOwn = bytes.readUIntBE(11, 5) === 0 && Number.isSafeInteger(sequence) && sequence > 0;
    return isOwn ? { sequence, attempt: bytes.readUInt32BE(7) } : undefined;
  }

  #bytesOf({ sequence, attempt }: Lease): Buffer {
    const bytes = Buffer.allocUnsafe(16);
    bytes.writeUInt8(Math.floor(sequence / LOW_SEQUENCES), 0);
    bytes.writeUIntBE(sequence % LOW_SEQUENCES, 1, 6);
    bytes.writeUInt32BE(attempt, 7);
    bytes.writeUIntBE(0, 11, 5);
    return this.#masked(bytes);
  }

  #masked(bytes: Buffer): Buffer {
    for (let i = 0; i < bytes.length; i++) bytes[i] = (bytes[i] as number) ^ (this.#mask[i] as number);
    return bytes;
  }
}
