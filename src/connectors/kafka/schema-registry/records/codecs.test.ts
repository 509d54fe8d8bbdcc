import avro from 'avsc';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import type { DecodedStep } from '../../../kit/decoding/body-decoder.ts';
import { SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { Schema, SchemaSource, SchemaType } from '../schema-source.ts';
import { CACHE_LIMITS, Codecs } from './codecs.ts';
import { compileCodec } from './compile-codec.ts';

const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex');

/** Every id has the same schema, and each reference is the subject of its own name. */
function sourceOf(type: SchemaType, schema: unknown, referenced: Record<string, unknown> = {}) {
  const serializeSchema = (one: unknown): string => (type === 'PROTOBUF' ? String(one) : JSON.stringify(one));
  const references = Object.keys(referenced).map((name) => ({ name, subject: name, version: 1 }));
  const asked: number[] = [];
  const source = {
    async schemaById(id: number): Promise<Schema> {
      asked.push(id);
      return { type, text: serializeSchema(schema), references };
    },
    version: async (subject: string) => ({
      type,
      text: serializeSchema(referenced[subject]),
      references: [],
      subject,
      version: 1,
      id: 2,
    }),
  };
  return { asked, source: source as unknown as SchemaSource };
}

async function codecOf(...given: Parameters<typeof sourceOf>) {
  const { source } = sourceOf(...given);
  const { codec } = await compileCodec((await source.schemaById(1))!, source);
  const step = (payload: Uint8Array, headerRest?: Buffer) =>
    codec.decode({ id: 1, payload: Buffer.from(payload), ...(headerRest && { headerRest }) }, 2 ** 20);
  return {
    step,
    decode: (payload: Uint8Array, headerRest?: Buffer) => step(payload, headerRest).body.toString(),
    encode: (json: string, message?: string) => codec.encode(json, message),
  };
}

const record = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const logical = (type: string, logicalType: string, more = {}) => ({ type, logicalType, ...more });

describe('Avro', () => {
  it('writes the bytes that avsc writes, and reads them again', async () => {
    const schema = record('Order', {
      text: 'string',
      count: 'int',
      price: 'double',
      note: ['null', 'string', record('Note', { paid: 'boolean' })],
      state: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] },
      lines: { type: 'array', items: { type: 'map', values: 'long' } },
    });
    const { decode, encode } = await codecOf('AVRO', schema);
    const library = avro.Type.forSchema(schema as avro.Schema);
    const orders = fc.record({
      text: fc.string({ unit: fc.constantFrom('a', 'é', '"', '😀') }),
      count: fc.integer(),
      price: fc.integer().map((cents) => cents / 100),
      note: fc.oneof(fc.constant(null), fc.string(), fc.record({ paid: fc.boolean() })),
      state: fc.constantFrom('NEW', 'PAID'),
      lines: fc.array(
        fc.dictionary(fc.constantFrom('a', 'é', ''), fc.integer({ min: -(2 ** 45), max: 2 ** 45 })),
        { maxLength: 3 },
      ),
    });
    await fc.assert(
      fc.property(orders, (order) => {
        const bytes = library.toBuffer(order);
        expect(encode(JSON.stringify(order))).toEqual(bytes);
        expect(JSON.parse(decode(bytes))).toEqual(order);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it.each([
    ['long', '9223372036854775807', 'feffffffffffffffff01'],
    ['long', '-9007199254740993', '8180808080808020'],
    ['float', '19.9', '33339f41'],
    ['double', '"NaN"', '000000000000f87f'],
    [{ type: 'fixed', name: 'Two', size: 2 }, '"/wA="', 'ff00'],
    [['null', 'bytes'], '"/wA="', '02 04 ff00'],
    ['bytes', '"/wA="', 'ff00'],
    [logical('int', 'date'), '"1969-12-31"', '01'],
    [logical('int', 'time-millis'), '"00:00:01.500"', 'b817'],
    [logical('long', 'time-micros'), '"00:00:00.000001"', '02'],
    [logical('long', 'timestamp-millis'), '"1969-12-31T23:59:59.999Z"', '01'],
    [logical('long', 'timestamp-nanos'), '"1970-01-01T00:00:00.000000002Z"', '04'],
    [logical('long', 'local-timestamp-micros'), '"1970-01-01T00:00:01.000000"', '80897a'],
    [logical('long', 'timestamp-millis'), '9223372036854775807', 'feffffffffffffffff01'],
    [logical('long', 'unknown'), '1', '02'],
    [logical('bytes', 'decimal', { precision: 5, scale: 2 }), '-1.28', '02 80'],
    [logical('bytes', 'decimal', { precision: 5, scale: 2 }), '1.28', '04 0080'],
    [
      logical('bytes', 'decimal', { precision: 30, scale: 10 }),
      '1844674407.3709551616',
      '12 010000000000000000',
    ],
    [logical('fixed', 'decimal', { name: 'Money', size: 3, precision: 5, scale: 3 }), '-0.001', 'ffffff'],
    [
      logical('fixed', 'uuid', { name: 'Id', size: 16 }),
      '"00010203-0405-0607-0809-0a0b0c0d0e0f"',
      '000102030405060708090a0b0c0d0e0f',
    ],
  ])('has a form for %j: %s', async (schema, json, bytes) => {
    const { decode, encode } = await codecOf('AVRO', schema);
    expect([decode(hex(bytes)), encode(json)]).toEqual([json, hex(bytes)]);
  });

  it('takes defaults, references, times with a zone, and the name of a branch', async () => {
    const fields = [
      { name: 'at', type: logical('long', 'timestamp-millis') },
      { name: 'size', type: ['float', 'double'] },
      { name: 'price', type: 'shop.Price', default: { raw: 'ÿ' } },
    ];
    const { decode, encode } = await codecOf(
      'AVRO',
      { type: 'record', name: 'Order', fields },
      { 'shop.Price': record('shop.Price', { raw: 'bytes' }) },
    );
    expect(decode(encode('{"at":"2026-01-31T10:00:00+01:00","size":{"double":0.123456789012}}'))).toBe(
      '{"at":"2026-01-31T09:00:00.000Z","size":0.123456789012,"price":{"raw":"/w=="}}',
    );
  });

  it.each([
    ['{}', 'id is missing, and has no default'],
    ['{"id":2147483648}', 'id must be an int'],
    ['{"id":1,"other":1}', 'other is not a field of Order'],
    [
      '{"id":1,"lines":[{"price":1.234}]}',
      'lines[0].price must be a decimal of up to 4 digits, with 2 after the point',
    ],
    ['{"id":1,"lines":7}', 'lines must be null or an array'],
    ['{"id":1,"lines":null,"day":"2026-02-30"}', 'day must be a date, in ISO 8601 or as an integer'],
  ])('says what is wrong with %s', async (json, problem) => {
    const line = record('Line', { price: logical('bytes', 'decimal', { precision: 4, scale: 2 }) });
    const schema = record('Order', {
      id: 'int',
      lines: ['null', { type: 'array', items: line }],
      day: logical('int', 'date'),
    });
    const { encode } = await codecOf('AVRO', schema);
    expect(() => encode(json)).toThrow(problem);
  });

  it.each([
    [
      [record('Card', { ref: 'string' }), record('Refund', { ref: 'string' })],
      '02 02 61',
      '{"Refund":{"ref":"a"}}',
    ],
    [
      record('R', { one: ['string', { type: 'enum', name: 'E', symbols: ['A'] }] }),
      '02 00',
      '{"one":{"E":"A"}}',
    ],
    [record('R', { one: ['null', 'int', 'long'] }), '04 02', '{"one":{"long":1}}'],
    [record('R', { one: ['string', 'bytes'] }), '02 02 61', '{"one":{"bytes":"YQ=="}}'],
    [record('R', { one: [logical('int', 'date'), 'long'] }), '02 02', '{"one":{"long":1}}'],
    [record('R', { one: ['null', 'string', 'long'] }), '04 02', undefined],
  ])('has an exact form for a value that several branches can have (%#)', async (schema, data, expected) => {
    const { step, encode } = await codecOf('AVRO', schema);
    const { body, exact } = step(hex(data));
    const json = (exact?.() as DecodedStep | undefined)?.body.toString();
    expect(json).toBe(expected);
    expect(encode(json ?? body.toString())).toEqual(hex(data));
  });

  it('stops at its limits for endless arrays, deep data and unions that multiply the work', async () => {
    const nulls = await codecOf('AVRO', { type: 'array', items: 'null' });
    expect(nulls.step(hex('feffffffffffffff7f')).cutReason).toContain('more than 50000 values');
    const list = await codecOf('AVRO', record('Node', { next: ['null', 'Node'] }));
    expect(list.step(Buffer.alloc(100_000, 2)).cutReason).toContain('more than 64 levels');
    const twins = await codecOf('AVRO', record('A', { next: ['A', record('B', { next: ['A', 'B'] })] }));
    expect(() => twins.encode(`${'{"next":'.repeat(40)}1${'}'.repeat(40)}`)).toThrow(
      'more than 200000 steps',
    );
  });
});

const PROTO = `syntax = "proto3"; package shop;
  import "money.proto"; import "google/protobuf/timestamp.proto";
  message Order { string order_id = 1; uint64 count = 2; Money total = 3; google.protobuf.Timestamp at = 4; }
  message Refund { map<string, bytes> notes = 7; message Line { sint32 amount = 1; } }`;
const MONEY = { 'money.proto': 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }' };

describe('Protobuf', () => {
  it('reads and writes 64-bit numbers, imports and well-known types', async () => {
    const { decode, encode } = await codecOf('PROTOBUF', PROTO, MONEY);
    const json =
      '{"order_id":"A","count":18446744073709551615,"total":{"cents":-1},"at":"1970-01-01T00:00:01Z"}';
    const bytes = hex('00 0a0141 10ffffffffffffffffff01 1a0b08ffffffffffffffffff01 22020801');
    expect([decode(bytes), encode(json)]).toEqual([json, bytes]);
    expect(() => encode('{"orderId":"A","colour":1}')).toThrow('"colour" is unknown');
  });

  it('finds the type by its indexes, in the prefix or in a header, and without them by its fields', async () => {
    const { decode, encode } = await codecOf('PROTOBUF', PROTO, MONEY);
    expect(encode('{"amount":-1}', 'Line')).toEqual(hex('040200 0801'));
    expect(() => encode('{}', 'Other')).toThrow('It has shop.Order, shop.Refund, shop.Refund.Line');
    expect([decode(hex('040200 0801')), decode(hex('0801'), hex('040200'))]).toEqual([
      '{"amount":-1}',
      '{"amount":-1}',
    ]);
    const { root } = protobuf.parse('syntax = "proto3"; message Refund { map<string, bytes> notes = 7; }');
    expect(
      decode(
        root
          .lookupType('Refund')
          .encode({ notes: { a: hex('ff') } })
          .finish(),
      ),
    ).toBe('{"notes":{"a":"/w=="}}');
    expect([decode(hex('0a0141')), decode(hex('1005')), decode(hex(''))]).toEqual([
      '{"order_id":"A","count":0}',
      '{"order_id":"","count":5}',
      '{"order_id":"","count":0}',
    ]);
    expect(() => decode(hex('0208'))).toThrow('a message type that the schema does not have');
  });
});

describe('JSON Schema', () => {
  it('validates with references when it encodes, and only checks for JSON when it decodes', async () => {
    const schema = { $id: 'https://example.com/order', properties: { total: { $ref: 'money.json' } } };
    const { decode, encode } = await codecOf('JSON', schema, {
      'money.json': { type: 'number', minimum: 0 },
    });
    expect(encode('{"total":9007199254740993}\n').toString()).toBe('{"total":9007199254740993}');
    expect(() => encode('{"total":-1}')).toThrow('at #/total: -1 is less than 0');
    expect(decode(Buffer.from('-1'))).toBe('-1');
    expect(() => decode(Buffer.from('{"a'))).toThrow('not JSON');
  });

  const draft = (name: string) => ({ $schema: `http://json-schema.org/${name}/schema#` });
  const numberAt = (ref: string) => ({ properties: { id: { $ref: ref } } });
  it.each<[string, object]>([
    ['draft 6', { ...draft('draft-06'), properties: { id: { type: 'number' } } }],
    ['a reference in another draft', { ...draft('draft/2020-12'), ...numberAt('old.json') }],
    ['an anchor', { ...numberAt('#n'), $defs: { n: { $anchor: 'n', type: 'number' } } }],
    ['a property as a target', { properties: { n: { type: 'number' }, id: { $ref: '#/properties/n' } } }],
    ['a $ref at its root', { $ref: '#/definitions/a', definitions: { a: numberAt('old.json') } }],
    ['a $ref to its root', { properties: { next: { $ref: '#' }, id: { type: 'number' } } }],
    [
      'broken unused definitions',
      { ...numberAt('old.json'), $defs: { a: { $id: 'x' }, b: { $id: 'x', $ref: 'y' } } },
    ],
  ])('validates a schema with %s', async (_name, schema) => {
    const { encode } = await codecOf('JSON', schema, {
      'old.json': { ...draft('draft-04'), type: 'number' },
    });
    expect(encode('{"id":1,"next":{}}').toString()).toBe('{"id":1,"next":{}}');
    expect(() => encode('{"id":"x"}')).toThrow(/at #\/id: .*Expected "number"/);
  });

  it('interrupts a pattern that would run for ever', async () => {
    const { encode } = await codecOf('JSON', { pattern: '^(a+)+$' });
    expect(() => encode(`"${'a'.repeat(60)}b"`)).toThrow('validating it takes more than');
  });
});

describe('any bytes', () => {
  it('become JSON, are cut, or are refused with a reason', async () => {
    const decimal = logical('bytes', 'decimal', { precision: 4 });
    const codecs = [
      await codecOf('PROTOBUF', PROTO, MONEY),
      await codecOf(
        'AVRO',
        record('A', { x: { type: 'array', items: ['A', decimal, logical('int', 'date')] } }),
      ),
    ];
    const bytes = fc.array(fc.constantFrom(0, 0, 1, 2, 2, 4, 8, 10, 26, 34, 58, 128, 255), { maxLength: 10 });
    await fc.assert(
      fc.property(bytes, fc.constantFrom(...codecs), (given, { step }) => {
        try {
          const { body, cutReason } = step(Buffer.from(given));
          if (cutReason === undefined) JSON.parse(body.toString());
        } catch (error) {
          expect(error).toBeInstanceOf(SchemaError);
        }
      }),
      { seed: 1, numRuns: 2000 },
    );
  });
});

describe('the cache', () => {
  it('loads a schema once, and drops the one that was used least recently', async () => {
    const { source, asked } = sourceOf('JSON', true);
    const codecs = new Codecs(async () => source);
    const get = async (id: number) => codecs.get(id);
    await Promise.all([get(1), get(1)]);
    for (let id = 2; id <= CACHE_LIMITS.codecs + 1; id++) await Promise.all([get(1), get(id)]);
    await Promise.all([get(1), get(2)]);
    expect(asked.filter((id) => id <= 2)).toEqual([1, 2, 2]);
  });
});

describe('the standard form', () => {
  const imports = ['any', 'struct', 'wrappers', 'timestamp', 'duration', 'field_mask', 'empty'].map(
    (name) => `import "google/protobuf/${name}.proto";`,
  );
  const long = 'x'.repeat(5000);
  const any = (name: string, fields: object) => ({ '@type': `type.googleapis.com/${name}`, ...fields });
  const standardOf = (step: DecodedStep): unknown => {
    const result = step.standard?.() ?? step;
    return 'problem' in result ? result.problem : JSON.parse(result.body.toString());
  };
  const eventWith = (type: string) =>
    codecOf(
      'PROTOBUF',
      `syntax = "proto3"; ${imports.join(' ')} message Event { google.protobuf.${type} data = 1; } message Paid { string order = 1; }`,
    );

  it.each([
    ['Any', any('Paid', { order: 'A' }), true],
    [
      'Any',
      any('google.protobuf.Any', { value: any('google.protobuf.Duration', { value: '1.500s' }) }),
      true,
    ],
    ['Struct', { a: [long, null, 1.5, true, { b: {} }] }, false],
    ['StringValue', long, false],
    ['BytesValue', btoa(long), false],
    ['FieldMask', `aB,${long}`, false],
    ['Struct', { a: [null] }, false],
    ['NullValue', null, false],
    ['FloatValue', 19.9, false],
    ['Int64Value', '9007199254740993', false],
    ['Timestamp', '2026-01-31T09:00:00Z', false],
    ['Empty', {}, false],
  ])('of %s is what the library has encoded (%#)', async (type, data, hasTwoForms) => {
    const { step, encode } = await eventWith(type);
    const decoded = step(encode(JSON.stringify({ data })));
    expect(standardOf(decoded)).toEqual({ data });
    expect(decoded.standard !== undefined).toBe(hasTwoForms);
  });

  it.each([
    ['Struct', '0a 07 0a 01 61 12 02 08 00', { a: null }],
    ['Struct', '0a 05 0a 01 61 12 00', { a: null }],
    ['Struct', '0a 0f 0a 09 5f5f70726f746f5f5f 12 02 20 01', JSON.parse('{"__proto__":true}')],
    ['ListValue', '0a 09 11 000000000000f87f', ['NaN']],
    ['Value', '20 01 1a 01 61', 'a'],
    ['Value', '1a 01 61 20 01', true],
    ['StringValue', '0a 04 efbbbf 61', '\ufeffa'],
    ['StringValue', '', ''],
    ['BytesValue', '0a 01 ff', '/w=='],
    ['Int64Value', '08 07', '7'],
    ['FloatValue', '0d 33339f41', 19.9],
    ['Timestamp', '08 01', '1970-01-01T00:00:01Z'],
    ['Duration', '08 01', '1s'],
    ['FieldMask', '0a 03 61 5f 62', 'aB'],
  ])('of %s is the default form on both sides of 4 KiB (%#)', async (type, digits, data) => {
    const { step } = await eventWith(type);
    const value = hex(digits);
    for (const size of [4096, 4097]) {
      const unknownField = protobuf.Writer.create()
        .uint32(0x7a)
        .bytes(Buffer.alloc(size - value.length - 3));
      const padded = Buffer.concat([value, unknownField.finish()]);
      const decoded = step(protobuf.Writer.create().uint32(0).uint32(0x0a).bytes(padded).finish());
      expect([padded.length, decoded.body.toString()]).toEqual([size, JSON.stringify({ data })]);
    }
  });

  it('does not exist for an Any of an unknown type', async () => {
    const { step } = await eventWith('Any');
    expect(standardOf(step(hex('00 0a 04 0a 02 2f 58')))).toContain("the type 'X'");
  });

  it('names the branch of an Avro union of records', async () => {
    const union = ['Paid', 'Cancelled'].map((name) => ({ type: 'record', name, fields: [] }));
    const { step } = await codecOf('AVRO', { type: 'array', items: union });
    expect(standardOf(step(hex('02 02 00')))).toEqual([{ Cancelled: {} }]);
    expect((await codecOf('AVRO', union)).step(hex('02')).recordType).toBe('Cancelled');
  });
});

it.each([
  ['AVRO', 'string', '06 ??'],
  ['AVRO', { type: 'map', values: 'null' }, '02 06 ?? 00'],
  ['PROTOBUF', 'syntax = "proto3"; message M { string s = 1; }', '00 0a 03 ??'],
] as const)(
  'does not replace the bytes of a %s string that is not UTF-8 (%#)',
  async (type, schema, data) => {
    const { decode } = await codecOf(type, schema);
    expect(() => decode(hex(data.replace('??', '61 e4 62')))).toThrow('not valid UTF-8');
    expect(decode(hex(data.replace('??', 'ef bf bd')))).toContain('\ufffd');
  },
);

it.each(['{"a":"_"}', '\ufeff["_"]', '"_"', ' \t{"a":"_"}\r\n'])(
  'takes the JSON %j on both sides of the size up to which it is parsed',
  async (form) => {
    const { decode } = await codecOf('JSON', true);
    const json = form.replace('\ufeff', '');
    for (const size of [256 * 1024, 256 * 1024 + 1]) {
      const text = form.replace('_', 'x'.repeat(size - json.length + 1));
      expect(decode(Buffer.from(text))).toHaveLength(size);
      expect(() => decode(Buffer.from(text.replace(/["\]}\s]+$/, 'xxxx')))).toThrow('not JSON');
    }
  },
);
