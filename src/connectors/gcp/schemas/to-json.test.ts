import avsc from 'avsc';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { parseExactJson } from '../../../base/exact-json.ts';
import { JsonWriter } from '../../kit/decoding/json-writer.ts';
import { Schema_Type } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileSchema } from './compiled-schema.ts';

function decode(type: Schema_Type, definition: string, data: Uint8Array) {
  const schema = compileSchema(type, definition, 'store');
  const step = JsonWriter.step('', 1024 * 1024, (json) => schema.writeJson(Buffer.from(data), json));
  return step.cutReason ?? parseExactJson(step.body.toString());
}

const record = (fields: Record<string, unknown>) => ({
  type: 'record',
  name: 'R',
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});
const avro = (schema: unknown, hex: string) =>
  decode(Schema_Type.AVRO, JSON.stringify(schema), Buffer.from(hex, 'hex'));

describe('Avro as JSON', () => {
  it('has the values that the library encoded', () => {
    const schema = record({
      id: 'string',
      note: ['null', 'string'],
      count: 'int',
      price: 'float',
      ratio: 'double',
      paid: 'boolean',
      tags: { type: 'array', items: 'string' },
      by: { type: 'map', values: 'long' },
      color: { type: 'enum', name: 'Color', symbols: ['RED', 'BLUE'] },
      raw: 'bytes',
    });
    const plain = { id: 'ä"', note: 'n', count: -3, price: 19.9, ratio: 0.1, paid: true };
    const value = { ...plain, tags: ['a', 'b'], by: { k: 2 ** 40 }, color: 'BLUE' };
    const data = avsc.Type.forSchema(schema as avsc.Schema).toBuffer({ ...value, raw: Buffer.from([255]) });
    expect(avro(schema, data.toString('hex'))).toEqual({ ...value, raw: '/w==' });
    expect(avro('long', 'feffffffffffffffff01')).toBe(2n ** 63n - 1n);
  });

  it('is bounded for false lengths, items without bytes and deep recursion', () => {
    const huge = 'feffffffffffffff7f';
    expect(() => avro('string', huge)).toThrow('truncated');
    expect(() => avro({ type: 'array', items: 'int' }, huge)).toThrow('truncated');
    expect(avro({ type: 'array', items: 'null' }, huge)).toContain('more than 50000 values');
    expect(avro(record({ next: ['null', 'R'] }), '02'.repeat(10_000))).toContain('more than 64 levels');
  });
});

describe('protobuf as JSON', () => {
  const definition = `syntax = "proto3";
    import "google/protobuf/timestamp.proto";
    message Order {
      message Line { string sku = 1; }
      enum State { NEW = 0; PAID = 1; }
      string order_id = 1; int32 count = 2; sint64 delta = 3; uint64 big = 4; float price = 5; bool paid = 6; bytes raw = 7;
      repeated int32 sizes = 8; repeated Line lines = 9; map<string, int32> stock = 10; State state = 11;
      google.protobuf.Timestamp at = 12; optional string note = 13; sfixed32 offset = 14; double ratio = 15;
    }`;
  const proto = (data: Uint8Array) => decode(Schema_Type.PROTOCOL_BUFFER, definition, data);

  it('has the values that the library encoded, with the defaults of proto3', () => {
    const { root } = protobuf.parse(definition, { keepCase: true });
    root.addJSON(protobuf.common.get('google/protobuf/timestamp.proto')!.nested!);
    const type = root.lookupType('Order');
    const numbers = { count: -3, delta: -5, price: 19.9, offset: -2, sizes: [1, 300] };
    const same = { ...numbers, order_id: 'A-101', lines: [{ sku: 'x' }], stock: { x: 2 }, state: 'PAID' };
    const given = { ...same, big: '18446744073709551615', raw: '/w==', at: { seconds: 60 } };
    expect(proto(type.encode(type.fromObject(given)).finish())).toEqual({
      ...given,
      big: 2n ** 64n - 1n,
      at: '1970-01-01T00:01:00Z',
      paid: false,
      ratio: 0,
    });
  });

  it('shows unknown fields, refuses other data, and is bounded', () => {
    expect(proto(Buffer.from('a00107', 'hex'))).toMatchObject({ 20: 'base64:Bw==' });
    expect(() => proto(Buffer.from('0801', 'hex'))).toThrow('wrong wire type');
    expect(() => proto(Buffer.from('0affffffff0f', 'hex'))).toThrow('not a Protocol Buffers message');
    expect(proto(Buffer.from('4a00'.repeat(500_000), 'hex'))).toContain('more than 50000 values');
  });
});
