import type { RoutingTarget } from '../../../../core/ports/placement.ts';
import type { GrpcStatus, StatusCode } from '../../../../transport/grpc/status-codes.ts';
import type { CallMetadata } from '../../../../transport/grpc/handlers.ts';
import type { ConsumerConnection } from '../../../../core/ports/observer.ts';
import type { BrokerErrorOptions } from '../../../../core/errors.ts';

/* The encoding of forwarded gRPC calls: records of a kind, a length and a payload. Nodes of different releases exchange these bytes. */

export const Kind = {
  /** The first record to the leader: a `Head` in JSON. */
  head: 1,
  /** A request or a response, encoded with the method's codec. */
  message: 2,
  /** The client has half-closed the call, or the handler has ended it with OK. */
  end: 3,
  /** From the leader: the handler ended the call with an error status. */
  status: 4,
  /** The number of the peer's messages newly delivered to the handler or to the client's connection. */
  taken: 5,
  /** To the leader: the forwarding node is draining. The leader ends the stream after the messages that it has already sent. */
  leaving: 6,
} as const;

const RECORD_HEAD_BYTES = 5;
export const NO_BYTES: Uint8Array = new Uint8Array(0);

export interface Head {
  readonly path: string;
  /** The routing target. The field's name is part of the encoding. */
  readonly site: RoutingTarget;
  readonly peerName?: string | undefined;
  /** For a call that waits for a queue's messages, and for the audit log. */
  readonly connection?: ConsumerConnection | undefined;
  readonly fields: Readonly<Record<string, string | undefined>>;
}

export interface CallRecord {
  readonly kind: number;
  readonly bytes: Buffer;
}

export function recordHead(kind: number, length: number): Buffer {
  const head = Buffer.allocUnsafe(RECORD_HEAD_BYTES);
  head[0] = kind;
  head.writeUInt32LE(length, 1);
  return head;
}

/** Encodes records into one buffer. */
export function joinRecords(...records: readonly (readonly [kind: number, bytes: Uint8Array])[]): Buffer {
  return Buffer.concat(records.flatMap(([kind, bytes]) => [recordHead(kind, bytes.length), bytes]));
}

/** Reassembles records from chunks that may be split at any byte. */
export class RecordReader {
  #pieces: Uint8Array[] = [];
  #heldBytes = 0;
  #neededBytes = RECORD_HEAD_BYTES;

  push(chunk: Uint8Array): CallRecord[] {
    this.#pieces.push(chunk);
    this.#heldBytes += chunk.length;
    if (this.#heldBytes < this.#neededBytes) return [];
    let rest =
      this.#pieces.length === 1
        ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
        : Buffer.concat(this.#pieces);
    const records: CallRecord[] = [];
    for (;;) {
      this.#neededBytes = RECORD_HEAD_BYTES + (rest.length < RECORD_HEAD_BYTES ? 0 : rest.readUInt32LE(1));
      if (rest.length < this.#neededBytes) break;
      records.push({ kind: rest.readUInt8(0), bytes: rest.subarray(RECORD_HEAD_BYTES, this.#neededBytes) });
      rest = rest.subarray(this.#neededBytes);
    }
    this.#pieces = rest.length === 0 ? [] : [rest];
    this.#heldBytes = rest.length;
    return records;
  }
}

export function encodeHead(head: Head): Buffer {
  return Buffer.from(JSON.stringify(head));
}

export function decodeHead(bytes: Buffer): Head {
  return JSON.parse(bytes.toString()) as Head;
}

export function metadataOf({ peerName, connection, fields }: Head): CallMetadata {
  return {
    peerName,
    connection: () => connection,
    get: (name) => (Object.hasOwn(fields, name) ? fields[name] : undefined),
  };
}

interface StatusJson {
  readonly code: StatusCode;
  readonly details: string;
  readonly error?: Pick<BrokerErrorOptions, 'errorCode'> | undefined;
  readonly trailers?: readonly (readonly [string, string | { readonly base64: string }])[] | undefined;
}

export function encodeStatus({ code, details, errorCode, trailers }: GrpcStatus): Buffer {
  const json: StatusJson = {
    code,
    details,
    error: errorCode === undefined ? undefined : { errorCode },
    trailers: trailers?.map(([name, value]) => [
      name,
      typeof value === 'string' ? value : { base64: Buffer.from(value).toString('base64') },
    ]),
  };
  return Buffer.from(JSON.stringify(json));
}

export function decodeStatus(bytes: Buffer): GrpcStatus {
  const { code, details, error, trailers } = JSON.parse(bytes.toString()) as StatusJson;
  const errorCode = error?.errorCode;
  if (trailers === undefined) return { code, details, errorCode };
  return {
    code,
    details,
    errorCode,
    trailers: trailers.map(([name, value]) => [
      name,
      typeof value === 'string' ? value : Buffer.from(value.base64, 'base64'),
    ]),
  };
}
