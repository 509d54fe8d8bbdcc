import { hash } from 'node:crypto';
import type { ProtobufWriter } from '../../../base/protobuf/writer.js';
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
} from './queue-message-codec.js';

const POLICY = text(8);
const ATTRIBUTES = text(7);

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
    let mark = writer.length;
    writePolicy(this.policy, writer);
    writer.header(POLICY, mark);
    mark = writer.length;
    this.#writeAttributes(writer);
    writer.header(ATTRIBUTES, mark);
    writer.stringMap(text(6), this.tags);
    if (body.byteLength > 0) writer.bytes(text(5), body);
    putText(text(4), this.metadata, writer);
    putText(text(3), this.channel, writer);
    putText(text(2), this.clientId, writer);
    this.writeId(text(1), writer);
  }

  #writeAttributes(writer: ProtobufWriter): void {
    const { reRoutedFrom } = this;
    putBig(number(8), this.delayedTo, writer);
    putBig(number(7), this.expirationAt, writer);
    putText(text(6), reRoutedFrom, writer);
    putBool(number(5), reRoutedFrom !== '', writer);
    putNumber(number(4), this.receiveCount, writer);
    writer.string(text(3), hash('md5', this.body, 'hex'));
    putNumber(number(2), this.sequence, writer);
    putBig(number(1), this.timestamp, writer);
  }
}
