// These sections are written for every delivery, so they go straight into the encoder, without a tree of values.
import { CODES } from '../types/composite.ts';
import type { Encoder } from '../types/encoder.ts';
import { NULL, of } from '../types/value.ts';
import type { Header, Properties } from './read.ts';

const NO_ITEMS = of.list([]);

/** Writes a described list that ends with its last present field. */
class FieldList {
  readonly #encoder: Encoder;
  #start = 0;
  #count = 0;

  constructor(encoder: Encoder, code: number) {
    this.#encoder = encoder;
    encoder.descriptor(code);
  }

  /** The caller writes that field next. The fields that it has skipped are null. */
  at(index: number): Encoder {
    if (this.#count === 0) this.#start = this.#encoder.beginList();
    while (this.#count++ < index) this.#encoder.value(NULL);
    return this.#encoder;
  }

  end(): void {
    if (this.#count === 0) this.#encoder.value(NO_ITEMS);
    else this.#encoder.endCompound(this.#start, this.#count);
  }
}

export function writeHeader(encoder: Encoder, header: Header): void {
  const { durable, priority, ttlMs, firstAcquirer, deliveryCount } = header;
  const list = new FieldList(encoder, CODES.header);
  if (durable !== undefined) list.at(0).boolean(durable);
  if (priority !== undefined) list.at(1).value(of.ubyte(priority));
  if (ttlMs !== undefined) list.at(2).uint(ttlMs);
  if (firstAcquirer !== undefined) list.at(3).boolean(firstAcquirer);
  if (deliveryCount !== undefined) list.at(4).uint(deliveryCount);
  list.end();
}

export function writeProperties(encoder: Encoder, properties: Properties): void {
  const { messageId, userId, to, subject, replyTo, correlationId, contentType, contentEncoding } = properties;
  const { absoluteExpiryTime, creationTime, groupId, groupSequence, replyToGroupId } = properties;
  const list = new FieldList(encoder, CODES.properties);
  if (messageId !== undefined) list.at(0).value(messageId);
  if (userId !== undefined) list.at(1).binary(userId);
  if (to !== undefined) list.at(2).string(to);
  if (subject !== undefined) list.at(3).string(subject);
  if (replyTo !== undefined) list.at(4).string(replyTo);
  if (correlationId !== undefined) list.at(5).value(correlationId);
  if (contentType !== undefined) list.at(6).symbol(contentType);
  if (contentEncoding !== undefined) list.at(7).symbol(contentEncoding);
  if (absoluteExpiryTime !== undefined) list.at(8).timestamp(absoluteExpiryTime);
  if (creationTime !== undefined) list.at(9).timestamp(creationTime);
  if (groupId !== undefined) list.at(10).string(groupId);
  if (groupSequence !== undefined) list.at(11).uint(groupSequence);
  if (replyToGroupId !== undefined) list.at(12).string(replyToGroupId);
  list.end();
}
