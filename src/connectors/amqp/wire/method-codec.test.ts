import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EMPTY_TABLE, stringField } from './field-table.ts';
import type { FieldTable } from './field-table.ts';
import { decodeMethod, encodeMethod } from './method-codec.ts';
import type { FieldType, MethodName } from './methods.ts';
import { METHODS, methodNamed, shapeOf } from './methods.ts';
import { ReplyError } from './reply.ts';
import { anyTable } from '../../../../test/support/protocol-helpers/amqp-tables.ts';

function problem(run: () => unknown): ReplyError {
  try {
    run();
  } catch (caught) {
    if (caught instanceof ReplyError) return caught;
    throw caught;
  }
  throw new Error('nothing was thrown');
}

const ARBITRARY: { readonly [T in FieldType]: () => fc.Arbitrary<unknown> } = {
  bit: () => fc.boolean(),
  octet: () => fc.integer({ min: 0, max: 0xff }),
  short: () => fc.integer({ min: 0, max: 0xffff }),
  long: () => fc.integer({ min: 0, max: 0xffff_ffff }),
  longlong: () => fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER }),
  shortstr: () =>
    fc.string({ unit: 'grapheme', maxLength: 40 }).filter((text) => Buffer.byteLength(text) <= 255),
  longstr: () => fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
  table: () => anyTable(),
};

/** amqplib's method codec, which is generated from the specification and independent of ours. */
interface ForeignCodec {
  info(id: number): { readonly args: readonly { readonly name: string }[] };
  encodeMethod(id: number, channel: number, fields: Readonly<Record<string, unknown>>): Buffer;
}

const require = createRequire(import.meta.url);
// Loaded by path, because the package exports only its clients.
const foreign = require(join(dirname(require.resolve('amqplib')), 'lib/defs.js')) as ForeignCodec;

const SAMPLES: { readonly [T in FieldType]: { readonly ours: unknown; readonly theirs: unknown } } = {
  bit: { ours: true, theirs: true },
  octet: { ours: 9, theirs: 9 },
  short: { ours: 0x1234, theirs: 0x1234 },
  long: { ours: 0x1234_5678, theirs: 0x1234_5678 },
  longlong: { ours: 2 ** 40 + 5, theirs: 2 ** 40 + 5 },
  shortstr: { ours: 'é', theirs: 'é' },
  longstr: { ours: Buffer.from('long'), theirs: Buffer.from('long') },
  table: { ours: new Map([['a', stringField('b')]]), theirs: { a: 'b' } },
};

describe('method codec', () => {
  it.each(Object.keys(METHODS) as MethodName[])('writes %s as amqplib does', (name) => {
    const { classId, methodId, fields } = shapeOf(name);
    const id = classId * 0x1_0000 + methodId;
    const { args } = foreign.info(id);
    expect(args).toHaveLength(fields.length);
    const ours = Object.fromEntries(fields.map(([field, type]) => [field, SAMPLES[type].ours]));
    const theirs = Object.fromEntries(
      fields.map(([, type], i) => [args[i]?.name ?? '', SAMPLES[type].theirs]),
    );
    const frame = foreign.encodeMethod(id, 1, theirs);
    // Seven bytes in front of the method, and the end of the frame behind it.
    expect(encodeMethod(name, ours as never).toString('hex')).toBe(frame.subarray(7, -1).toString('hex'));
  });

  it('writes golden bytes', () => {
    const golden: readonly (readonly [Buffer, string])[] = [
      [
        encodeMethod('connection.tune', { channelMax: 2047, frameMax: 131072, heartbeat: 60 }),
        '000a001e07ff00020000003c',
      ],
      [encodeMethod('basic.ack', { deliveryTag: 5, multiple: true }), '003c0050000000000000000501'],
      [
        encodeMethod('basic.nack', { deliveryTag: 1, multiple: false, requeue: true }),
        '003c0078000000000000000102',
      ],
      [encodeMethod('exchange.unbind-ok', {}), '00280033'],
      [
        encodeMethod('queue.declare', {
          ticket: 0,
          queue: 'q',
          passive: false,
          durable: true,
          exclusive: false,
          autoDelete: true,
          nowait: false,
          arguments: new Map([['x-a', stringField('v')]]),
        }),
        '0032000a000001710a0000000a03782d61530000000176',
      ],
    ];
    for (const [bytes, hex] of golden) expect(bytes.toString('hex')).toBe(hex);
  });

  it('reads back every method with any arguments', async () => {
    for (const name of Object.keys(METHODS) as MethodName[]) {
      const shape = shapeOf(name);
      const args = fc.record(
        Object.fromEntries(shape.fields.map(([field, type]) => [field, ARBITRARY[type]()])),
      );
      await fc.assert(
        fc.property(args, (value) => {
          const bytes = encodeMethod(name, value as never);
          const method = decodeMethod(bytes, 0, bytes.length);
          expect(method.name).toBe(name);
          expect(method.args).toEqual(value);
        }),
        { numRuns: 25 },
      );
    }
  });

  it('refuses truncated and overlong arguments', () => {
    const bytes = encodeMethod('exchange.declare', {
      ticket: 0,
      exchange: 'logs',
      type: 'fanout',
      passive: false,
      durable: false,
      autoDelete: false,
      internal: false,
      nowait: false,
      arguments: EMPTY_TABLE,
    });
    for (let length = 0; length < bytes.length; length++) {
      const error = problem(() => decodeMethod(bytes, 0, length));
      expect([501, 502]).toContain(error.code);
      expect(error.hard).toBe(true);
    }
    const longer = Buffer.concat([bytes, Buffer.from([0])]);
    expect(problem(() => decodeMethod(longer, 0, longer.length)).code).toBe(501);
  });

  it('names unknown methods in their refusal', () => {
    const error = problem(() => decodeMethod(Buffer.from('003c03e7', 'hex'), 0, 4));
    expect(error.culprit).toEqual({ classId: 60, methodId: 999 });
    expect(error.code).toBe(503);
    expect(methodNamed(60, 999)).toBeUndefined();
    expect(methodNamed(60, 40)).toBe('basic.publish');
  });

  it('refuses short strings that are not UTF-8', () => {
    const error = problem(() => decodeMethod(Buffer.from('0014000a02c328', 'hex'), 0, 7));
    expect(error.code).toBe(501);
    expect(error.replyText).toBe('FRAME_ERROR - Malformed UTF-8 in shortstr');
  });

  it('accepts a table whose key is there twice: the last value counts', () => {
    const table: FieldTable = new Map([['k', stringField('2')]]);
    const bytes = Buffer.from(
      '0028000a0000' + '0165' + '0164' + '00' + '00000010' + '016b530000000131' + '016b530000000132',
      'hex',
    );
    const method = decodeMethod(bytes, 0, bytes.length);
    if (method.name !== 'exchange.declare') throw new Error(method.name);
    expect(method.args.arguments).toEqual(table);
  });
});
