// amqplib turns headers into JavaScript values, which loses the width of numbers, integers above 2^53 and text that is not UTF-8. These
// functions pass the property list by it as bytes. They use its internals, so its version is pinned and a test checks every header type.
import type { ChannelModel, ConfirmChannel, Message } from 'amqplib';
import { CONTENT_HEADER_FIXED_BYTES, FRAME_OVERHEAD } from '../wire/frames.ts';
import type { ShovelMessage } from './session.ts';

interface ConnectionInternals {
  /** The bytes that have been read and not parsed. */
  readonly unparsed: { readonly bytes: Buffer; keepOnly(rest: Buffer): void };
  readonly frameMax: number;
  readonly channels: readonly ({ readonly buffer: { write(frame: Buffer): void } } | null)[];
  recvFrame(): unknown;
  sendContent(channel: number, body: Buffer): void;
}

interface ChannelInternals {
  readonly ch: number;
  readonly connection: ConnectionInternals;
  sendImmediately(method: number, fields: object): void;
  pushConfirmCallback(confirmed: (error: Error | null) => void): void;
}

const HEADER_FRAME = 2;
const FRAME_END = 0xce;
const BASIC_CLASS = 60;
const BASIC_PUBLISH = (BASIC_CLASS << 16) + 40;
const PAYLOAD_AT = 7;
const BODY_SIZE_AT = PAYLOAD_AT + 4;
const PROPERTIES_AT = PAYLOAD_AT + CONTENT_HEADER_FIXED_BYTES;

/** From now on, the messages of this connection must be read with `messageOf`. */
export function keepPropertiesRaw(model: ChannelModel): void {
  const connection = model.connection as unknown as ConnectionInternals;
  const decodeNext = connection.recvFrame.bind(connection);
  connection.recvFrame = () => {
    const rest = connection.unparsed.bytes;
    if (rest.length < PROPERTIES_AT || rest[0] !== HEADER_FRAME) return decodeNext();
    const end = PAYLOAD_AT + rest.readUInt32BE(3);
    if (rest[end] !== FRAME_END) return decodeNext();
    connection.unparsed.keepOnly(rest.subarray(end + 1));
    const size = Number(rest.readBigUInt64BE(BODY_SIZE_AT));
    return {
      id: BASIC_CLASS,
      channel: rest.readUInt16BE(1),
      size,
      fields: rest.subarray(PROPERTIES_AT, end),
    };
  };
}

export function messageOf({ fields: { exchange, routingKey }, properties, content }: Message): ShovelMessage {
  return { exchange, routingKey, properties: properties as unknown as Buffer, body: content };
}

/** Publishes with the mandatory flag. Throws if the channel is closed, or the properties do not fit into a frame. */
export function publishRaw(
  confirmChannel: ConfirmChannel,
  { exchange, routingKey, properties, body }: ShovelMessage,
  confirmed: (error: Error | null) => void,
): void {
  const channel = confirmChannel as unknown as ChannelInternals;
  const { connection, ch } = channel;
  const header = Buffer.alloc(PROPERTIES_AT + properties.length + 1);
  if (header.length > connection.frameMax)
    throw new RangeError(`its properties do not fit into a frame of ${connection.frameMax} bytes`);
  header[0] = HEADER_FRAME;
  header.writeUInt16BE(ch, 1);
  header.writeUInt32BE(header.length - FRAME_OVERHEAD, 3);
  header.writeUInt16BE(BASIC_CLASS, PAYLOAD_AT);
  header.writeBigUInt64BE(BigInt(body.length), BODY_SIZE_AT);
  properties.copy(header, PROPERTIES_AT);
  header[header.length - 1] = FRAME_END;
  channel.sendImmediately(BASIC_PUBLISH, {
    ticket: 0,
    exchange,
    routingKey,
    mandatory: true,
    immediate: false,
  });
  connection.channels[ch]?.buffer.write(header);
  connection.sendContent(ch, body);
  channel.pushConfirmCallback(confirmed);
}
