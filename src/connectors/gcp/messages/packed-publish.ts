import { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { PackedEvents } from '../../../core/log-types.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { encodePublishTime, writeMessageFields } from '../wire/message-fields.ts';
import { encodePublishResponse, type PublishOutline, type PublishRequestView } from '../wire/publish.ts';
import { ID_STEP } from './message-ids.ts';
import { GCP_PROTOCOL, outgoingMessages } from './message-mapping.ts';

const ZERO = 0x30;
const NINE = 0x39;

interface Stamp {
  readonly channel: ChannelName;
  /** From `MessageIdSource.nextRun`. */
  readonly firstId: string;
  /** Unix ms. */
  readonly publishTime: number;
}

/** The messages of one Publish, which go from the request to the journal without an object or a string for each. */
export class PackedPublish implements PackedEvents {
  readonly channel: ChannelName;
  readonly protocol = GCP_PROTOCOL;
  readonly originLengths: readonly number[];
  readonly bodyLengths: readonly number[];
  /** The PublishResponse. Each message has an equal part of it, which ends with its id. */
  readonly response: Buffer;
  readonly #request: PublishRequestView;
  readonly #outline: PublishOutline;
  readonly #stamp: Stamp;
  /** The first message's origin bytes before its attributes. The others differ only in the id. */
  readonly #prefix: Buffer;
  readonly #idAt: number;

  constructor(request: PublishRequestView, outline: PublishOutline, stamp: Stamp) {
    const { firstId: messageId } = stamp;
    const publishTime = encodePublishTime(stamp.publishTime);
    const fields = { orderingKey: outline.orderingKey, messageId, publishTime, attributes: [] };
    const prefix = writeMessageFields(new ProtobufWriter(), fields);
    this.channel = stamp.channel;
    this.originLengths = outline.attributeLengths.map((length) => prefix.length + length);
    this.bodyLengths = outline.dataLengths;
    this.response = repeatWithNextIds(encodePublishResponse([messageId]), request.count);
    this.#request = request;
    this.#outline = outline;
    this.#stamp = stamp;
    this.#prefix = prefix;
    this.#idAt = prefix.length - publishTime.length - messageId.length;
  }

  copyTo(index: number, target: Buffer, at: number): void {
    const { request, dataStarts, dataLengths, attributeStarts, attributeLengths } = this.#outline;
    const { response } = this;
    target.set(this.#prefix, at);
    const idLength = this.#stamp.firstId.length;
    const idFrom = (index + 1) * (response.length / dataStarts.length) - idLength;
    for (let i = 0; i < idLength; i++) target[at + this.#idAt + i] = response[idFrom + i] as number;
    const attributesAt = at + this.#prefix.length;
    const attributeStart = attributeStarts[index] as number;
    const attributeLength = attributeLengths[index] as number;
    if (attributeLength > 0)
      request.copy(target, attributesAt, attributeStart, attributeStart + attributeLength);
    const dataStart = dataStarts[index] as number;
    request.copy(
      target,
      attributesAt + attributeLength,
      dataStart,
      dataStart + (dataLengths[index] as number),
    );
  }

  unpack(): readonly OutgoingMessage[] {
    const { channel, firstId, publishTime } = this.#stamp;
    const { messages } = this.#request;
    const messageIds = messages.map((_, i) => String(BigInt(firstId) + BigInt(i * ID_STEP)));
    return outgoingMessages({ channel, messages, messageIds, publishTime });
  }
}

/** Repeats a field that ends with a decimal id, and raises the id's second digit from the right each time. */
function repeatWithNextIds(field: Buffer, count: number): Buffer {
  const bytes = Buffer.allocUnsafe(count * field.length);
  for (let at = 0; at < bytes.length; at += field.length) {
    bytes.set(field, at);
    let digit = field.length - 2;
    while (field[digit] === NINE) field[digit--] = ZERO;
    field[digit] = (field[digit] as number) + 1;
  }
  return bytes;
}
