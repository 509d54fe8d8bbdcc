// Builds the frames, tables and default arguments of AMQP 0-9-1 for tests.
import {
  EMPTY_TABLE,
  type FieldTable,
  type FieldValue,
} from '../../../src/connectors/amqp/wire/field-table.ts';
import { encodeMethod } from '../../../src/connectors/amqp/wire/method-codec.ts';
import type { MethodArgs, MethodName } from '../../../src/connectors/amqp/wire/methods.ts';
import { encodeProperties, type Properties } from '../../../src/connectors/amqp/wire/properties.ts';

export interface RawFrame {
  readonly type: number;
  readonly channel: number;
  readonly payload: Buffer;
}

/** One frame as bytes. */
export function frame(type: number, channel: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(7);
  head[0] = type;
  head.writeUInt16BE(channel, 1);
  head.writeUInt32BE(payload.length, 3);
  return Buffer.concat([head, payload, Buffer.from([0xce])]);
}

export function methodFrame<N extends MethodName>(channel: number, name: N, args: MethodArgs<N>): Buffer {
  return frame(1, channel, encodeMethod(name, args));
}

/** A content header and its bodies. */
export function contentFrames(
  channel: number,
  body: Buffer,
  properties: Properties = {},
  split = 100_000,
): Buffer {
  const fixed = Buffer.alloc(12);
  fixed.writeUInt16BE(60, 0);
  fixed.writeUInt32BE(body.length, 8);
  const frames = [frame(2, channel, Buffer.concat([fixed, encodeProperties(properties)]))];
  for (let at = 0; at < body.length; at += split)
    frames.push(frame(3, channel, body.subarray(at, at + split)));
  return Buffer.concat(frames);
}

/** A field table of plain values: integers, booleans and texts. */
export function table(
  values: Readonly<Record<string, number | boolean | string | readonly string[]>>,
): FieldTable {
  const field = (value: number | boolean | string | readonly string[]): FieldValue => {
    if (typeof value === 'number') return { tag: 'I', value };
    if (typeof value === 'boolean') return { tag: 't', value };
    if (typeof value === 'string') return { tag: 'S', value: Buffer.from(value) };
    return { tag: 'A', value: value.map(field) };
  };
  return new Map(Object.entries(values).map(([key, value]) => [key, field(value)]));
}

export const DEFAULTS = {
  declareQueue: {
    ticket: 0,
    queue: '',
    passive: false,
    durable: false,
    exclusive: false,
    autoDelete: false,
    nowait: false,
    arguments: EMPTY_TABLE,
  },
  declareExchange: {
    ticket: 0,
    exchange: '',
    type: 'direct',
    passive: false,
    durable: false,
    autoDelete: false,
    internal: false,
    nowait: false,
    arguments: EMPTY_TABLE,
  },
  consume: {
    ticket: 0,
    queue: '',
    consumerTag: '',
    noLocal: false,
    noAck: false,
    exclusive: false,
    nowait: false,
    arguments: EMPTY_TABLE,
  },
} as const;
