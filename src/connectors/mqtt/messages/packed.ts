/** A message with a note in one buffer, as retained messages and wills are stored. */
import { bufferOf } from '../../../base/bytes.ts';
import { NO_IDS, originOf, readOrigin, type Message } from './message.ts';

const LENGTHS_BYTES = 8;

export interface Packed<Note> {
  /** It refers to `bytes`, and so keeps no chunk of a connection alive. */
  readonly message: Message;
  readonly note: Note;
  readonly bytes: Buffer;
}

/** The format: the lengths of the note and of the origin, the note as JSON, the origin, and the payload. */
export function pack<Note>(message: Message, note: Note): Packed<Note> {
  const json = Buffer.from(JSON.stringify(note));
  const origin = originOf(message, { ...message, subscriptionIds: NO_IDS }).bytes;
  const payloadAt = LENGTHS_BYTES + json.length + origin.length;
  // A buffer from Node's pool would keep 8 KiB alive.
  const bytes = Buffer.allocUnsafeSlow(payloadAt + message.payload.length);
  bytes.writeUInt32BE(origin.length, bytes.writeUInt32BE(json.length, 0));
  bytes.set(json, LENGTHS_BYTES);
  bytes.set(origin, LENGTHS_BYTES + json.length);
  bytes.set(message.payload, payloadAt);
  return { message: messageIn(bytes), note, bytes };
}

/** Throws if `stored` is not the result of `pack`. */
export function unpack(stored: Uint8Array): Packed<unknown> {
  const bytes = bufferOf(new Uint8Array(stored));
  const note: unknown = JSON.parse(
    bytes.toString('utf8', LENGTHS_BYTES, LENGTHS_BYTES + bytes.readUInt32BE(0)),
  );
  return { message: messageIn(bytes), note, bytes };
}

function messageIn(bytes: Buffer): Message {
  const originAt = LENGTHS_BYTES + bytes.readUInt32BE(0);
  const payloadAt = originAt + bytes.readUInt32BE(4);
  return readOrigin(bytes.subarray(originAt, payloadAt), bytes.subarray(payloadAt));
}
