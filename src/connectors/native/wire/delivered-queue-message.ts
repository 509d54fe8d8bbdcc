import { hash } from 'node:crypto';
import type { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import {
  number,
  putBig,
  putBool,
  putNumber,
  putText,
  text,
  writePolicy,
  type Policy,
  type WritesItself,
} from './queue-message-codec.ts';

const MESSAGE_ID = text(1);
const CLIENT_ID = text(2);
const CHANNEL = text(3);
const METADATA = text(4);
const BODY = text(5);
const TAGS = text(6);
const ATTRIBUTES = text(7);
const POLICY = text(8);

// The fields of the attributes.
const TIMESTAMP = number(1);
const SEQUENCE = number(2);
const MD5_OF_BODY = text(3);
const RECEIVE_COUNT = number(4);
const RE_ROUTED = number(5);
const RE_ROUTED_FROM = text(6);
const EXPIRATION_AT = number(7);
const DELAYED_TO = number(8);

/** A delivered queue message. It encodes itself directly, without building an object for its attributes. */
export abstract class DeliveredQueueMessage implements WritesItself {
  readonly channel: string;
  sequence = 0;
  readonly body: Uint8Array;

  constructor(channel: string, body: Uint8Array) {
    this.channel = channel;
    this.body = body;
  }

  abstract get messageId(): string;
  abstract get clientId(): string;
  abstract get metadata(): string;
  abstract get tags(): ReadonlyMap<string, string>;
  abstract get policy(): Policy;
  abstract get timestamp(): bigint;
  abstract get receiveCount(): number;
  abstract get reRoutedFrom(): string;
  abstract get expirationAt(): bigint;
  abstract get delayedTo(): bigint;

  protected abstract writeId(tag: number, writer: ProtobufWriter): void;

  get attributes() {
    return {
      timestamp: this.timestamp,
      sequence: this.sequence,
      md5OfBody: hash('md5', this.body, 'hex'),
      receiveCount: this.receiveCount,
      reRouted: this.reRoutedFrom !== '',
      reRoutedFromQueue: this.reRoutedFrom,
      expirationAt: this.expirationAt,
      delayedTo: this.delayedTo,
    };
  }

  writeTo(writer: ProtobufWriter): void {
    const { body } = this;
    let lengthBefore = writer.length;
    writePolicy(this.policy, writer);
    writer.header(POLICY, lengthBefore);
    lengthBefore = writer.length;
    this.#writeAttributes(writer);
    writer.header(ATTRIBUTES, lengthBefore);
    writer.stringMap(TAGS, this.tags);
    if (body.byteLength > 0) writer.bytes(BODY, body);
    putText(METADATA, this.metadata, writer);
    putText(CHANNEL, this.channel, writer);
    putText(CLIENT_ID, this.clientId, writer);
    this.writeId(MESSAGE_ID, writer);
  }

  #writeAttributes(writer: ProtobufWriter): void {
    const { reRoutedFrom } = this;
    putBig(DELAYED_TO, this.delayedTo, writer);
    putBig(EXPIRATION_AT, this.expirationAt, writer);
    putText(RE_ROUTED_FROM, reRoutedFrom, writer);
    putBool(RE_ROUTED, reRoutedFrom !== '', writer);
    putNumber(RECEIVE_COUNT, this.receiveCount, writer);
    writer.string(MD5_OF_BODY, hash('md5', this.body, 'hex'));
    putNumber(SEQUENCE, this.sequence, writer);
    putBig(TIMESTAMP, this.timestamp, writer);
  }
}
