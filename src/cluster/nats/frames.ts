import { BrokerError, TooLarge, type BrokerErrorOptions, type ErrorKind } from '../../core/errors.ts';

/**
 * The frames of the bus. The layout is little-endian, with sizes in bytes: kind (1), last (1), call (4), part (4), then
 * the caller's id, the sender's id and the service (each a length byte and text), and then the payload. Each caller
 * numbers its own calls, so `caller` and `call` together identify one request or stream.
 */
export const FrameKind = {
  /** One part of a request. The frame with `last` completes it. */
  request: 0,
  reply: 1,
  /** The request or stream failed. The payload comes from `encodeFailure`. */
  fail: 2,
  /** Opens a stream. */
  open: 3,
  /** The other node has accepted the stream. */
  opened: 4,
  /** One part of a stream's chunk. The frame with `last` completes it. */
  data: 5,
  /** Returns credit to the writer. The payload is the number of bytes, as a u32. */
  credit: 6,
  /** The sender writes no more. This frame takes the number that follows its last data frame. */
  end: 7,
  /**
   * Lets the receiver check that it has missed nothing of a stream. `part` is the sender's next frame number, and the
   * payload is the total credit that it has sent, as a double.
   */
  probe: 8,
} as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

export interface Frame {
  readonly kind: FrameKind;
  readonly last: boolean;
  readonly call: number;
  /**
   * Numbers the frames of a request, a reply, or one direction of a stream, from 0. NATS loses the messages in transit
   * when a connection breaks, and the numbers reveal such a gap.
   */
  readonly part: number;
  /** The id of the node that began the call. It is the same in both directions. */
  readonly caller: string;
  /** The id of the node that sent this frame. */
  readonly sender: string;
  readonly service: string;
  readonly payload: Uint8Array;
}

const NAMES_AT = 10;
const FIXED_BYTES = NAMES_AT + 3;

export function encodeFrame(frame: Frame): Buffer {
  const names = [frame.caller, frame.sender, frame.service].map((name) => Buffer.from(name));
  const namesBytes = names.reduce((sum, name) => sum + name.length, 0);
  const bytes = Buffer.allocUnsafe(FIXED_BYTES + namesBytes + frame.payload.byteLength);
  bytes[0] = frame.kind;
  bytes.writeUInt32LE(frame.call, 2);
  renumberFrame(bytes, frame.part, frame.last);
  let at = NAMES_AT;
  for (const name of names) {
    bytes[at++] = name.length;
    at += name.copy(bytes, at);
  }
  bytes.set(frame.payload, at);
  return bytes;
}

/** Changes `part` and `last` in an encoded frame, so that one header serves all frames of a body. */
export function renumberFrame(bytes: Buffer, part: number, last: boolean): void {
  bytes[1] = last ? 1 : 0;
  bytes.writeUInt32LE(part, 6);
}

/** Returns undefined if the bytes are not a valid frame. The payload is a view of `bytes`. */
export function decodeFrame(bytes: Buffer): Frame | undefined {
  if (bytes.length < FIXED_BYTES || (bytes[0] as number) > FrameKind.probe) return undefined;
  const names: string[] = [];
  let at = NAMES_AT;
  for (let i = 0; i < 3; i++) {
    const end = at + 1 + (bytes[at] ?? 0);
    if (end > bytes.length) return undefined;
    names.push(bytes.toString('utf8', at + 1, end));
    at = end;
  }
  const [caller = '', sender = '', service = ''] = names;
  return {
    kind: bytes[0] as FrameKind,
    last: bytes[1] === 1,
    call: bytes.readUInt32LE(2),
    part: bytes.readUInt32LE(6),
    caller,
    sender,
    service,
    payload: bytes.subarray(at),
  };
}

export function encodeFailure(error: BrokerError): Uint8Array {
  const { kind, message, errorCode, detail } = error;
  const isTooLarge = error instanceof TooLarge || undefined;
  return Buffer.from(JSON.stringify({ kind, message, isTooLarge, code: { errorCode, detail } }));
}

export function decodeFailure(payload: Uint8Array): BrokerError {
  const { kind, message, isTooLarge, code } = JSON.parse(Buffer.from(payload).toString()) as {
    kind: ErrorKind;
    message: string;
    isTooLarge?: true;
    code?: BrokerErrorOptions;
  };
  return isTooLarge === true ? new TooLarge(message, code) : new BrokerError(kind, message, code);
}
