import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StepBudget, StepLimitError } from '../../../base/step-budget.ts';
import { Schema_Type } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileSchema, type DataEncoding } from './compiled-schema.ts';
import { MessageData } from '../../kit/schemas/message-data.ts';
import { SchemaError } from '../../kit/schemas/schema-error.ts';

const avro = (schema: unknown) =>
  compileSchema(Schema_Type.AVRO, typeof schema === 'string' ? schema : JSON.stringify(schema));
const proto = (text: string) => compileSchema(Schema_Type.PROTOCOL_BUFFER, text);
const record = (...fields: object[]) => ({ type: 'record', name: 'R', fields });

type Compiled = ReturnType<typeof avro>;
const ok = (schema: Compiled, data: string | Uint8Array, encoding: DataEncoding = 'JSON'): void =>
  schema.check(new MessageData(Buffer.from(data)), encoding);
const no = (schema: Compiled, data: string | Uint8Array, encoding: DataEncoding = 'JSON'): void => {
  expect(() => ok(schema, data, encoding)).toThrow(SchemaError);
};

describe('Avro', () => {
  const everything = avro(
    record(
      { name: 'text', type: 'string' },
      { name: 'maybe', type: ['null', 'string', 'int'], default: null },
      { name: 'count', type: 'long', default: 1 },
      { name: 'raw', type: 'bytes', default: '\u00ff' },
      { name: 'list', type: { type: 'array', items: 'int' }, default: [] },
      { name: 'by', type: { type: 'map', values: 'double' }, default: {} },
      { name: 'four', type: { type: 'fixed', name: 'Four', size: 4 }, default: 'abcd' },
      { name: 'color', type: { type: 'enum', name: 'Color', symbols: ['RED', 'BLUE'] }, default: 'RED' },
    ),
  );

  it.each([
    '{"text":"a"}',
    '{"text":"a","maybe":null}',
    '{"text":"a","maybe":{"string":"x"}}',
    '{"text":"a","maybe":{"int":5}}',
    '{"text":"a","count":9223372036854775807}',
    '{"text":"a","raw":"\\u0000\\u00ff"}',
    '{"text":"a","list":[1,2],"by":{"x":1.5},"four":"1234","color":"BLUE"}',
    '{"text":"a","undeclared":1}',
  ])('accepts the JSON %s', (data) => ok(everything, data));

  it.each([
    '',
    'x',
    '[]',
    'null',
    '{}',
    '{"text":1}',
    '{"text":"a","maybe":"bare"}',
    '{"text":"a","maybe":{"string":"x","int":1}}',
    '{"text":"a","maybe":{"boolean":true}}',
    '{"text":"a","count":1.5}',
    '{"text":"a","count":1e300}',
    '{"text":"a","raw":"\u0100"}',
    '{"text":"a","list":["1"]}',
    '{"text":"a","by":{"x":"1"}}',
    '{"text":"a","four":"123"}',
    '{"text":"a","color":"GREEN"}',
  ])('refuses the JSON %s', (data) => no(everything, data));

  it('names the path of an invalid value', () => {
    const nested = avro(record({ name: 'list', type: { type: 'array', items: record2('x') } }));
    expect(() => ok(nested, '{"list":[{"x":1},{"x":"1"}]}')).toThrow('list.1.x: not of type int');
  });
  const record2 = (name: string) => ({ type: 'record', name: 'Inner', fields: [{ name, type: 'int' }] });

  it.each([
    ['{"a":1,"list":[{"x":1}],"map":{"k":{"x":1}},"maybe":{"Inner":{"x":1}},"unknown":1}', undefined],
    ['{"list":[],"map":{},"maybe":null,"unknown":1}', 'a'],
    ['{"a":1,"list":[{"x":1},{}],"map":{},"maybe":null}', 'list.1.x'],
    ['{"a":1,"list":[],"map":{"k":{}},"maybe":null}', 'map.k.x'],
    ['{"a":1,"list":[],"map":{},"maybe":{"Inner":{}}}', 'maybe.Inner.x'],
  ])('finds the field that %s leaves to its default', (data, omittedField) => {
    const inner = { type: 'record', name: 'Inner', fields: [{ name: 'x', type: 'int', default: 0 }] };
    const schema = avro(
      record(
        { name: 'a', type: 'int', default: 0 },
        { name: 'list', type: { type: 'array', items: inner } },
        { name: 'map', type: { type: 'map', values: 'Inner' } },
        { name: 'maybe', type: ['null', 'Inner'] },
      ),
    );
    expect(schema.check(new MessageData(Buffer.from(data)), 'JSON')).toEqual({ omittedField });
  });

  it('reads binary data to its end', () => {
    const schema = avro(record({ name: 'text', type: 'string' }, { name: 'count', type: 'long' }));
    const data = [2, 0x61, 0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
    ok(schema, Uint8Array.from(data), 'BINARY');
    no(schema, Uint8Array.from(data.slice(0, -1)), 'BINARY');
    no(schema, Uint8Array.from([...data, 0]), 'BINARY');
    no(schema, '{"text":"a","count":1}', 'BINARY');
  });

  it.each([
    ['array', { type: 'array', items: 'double' }],
    ['map', { type: 'map', values: 'string' }],
  ])('refuses an %s that declares more items than its bytes can hold', (_, type) => {
    const schema = compileSchema(Schema_Type.AVRO, JSON.stringify(type));
    // 2^44 items, and as many in a block that says its size.
    for (const count of ['808080808080 08', 'ffffffffffff07 02']) {
      const data = Buffer.from(`${count}026102610261`.replaceAll(' ', ''), 'hex');
      expect(() => schema.check(new MessageData(data), 'BINARY')).toThrow('more items than it contains');
    }
  });

  it('takes any number of array items that have no bytes, without visiting them', () => {
    const nulls = avro({ type: 'array', items: 'null' });
    ok(nulls, '[null,null]');
    ok(nulls, Buffer.from('feffffffffff7f00', 'hex'), 'BINARY');
    no(nulls, Uint8Array.of(4), 'BINARY');
  });

  it('supports top-level primitives and recursion', () => {
    ok(avro('"string"'), '"x"');
    no(avro('"string"'), '1');
    const list = avro({
      type: 'record',
      name: 'Node',
      fields: [{ name: 'next', type: ['null', 'Node'] }],
    });
    ok(list, '{"next":{"Node":{"next":null}}}');
    no(list, '{"next":{"Node":{}}}');
    no(list, `${'{"next":{"Node":'.repeat(500)}{"next":null}${'}}'.repeat(500)}`);
  });

  it.each([
    '',
    'garbage',
    '"Unknown"',
    '{"type":"record","name":"A b","fields":[]}',
    '{"type":"record","name":"A","fields":[{"name":"x y","type":"int"}]}',
    '{"type":"record","fields":[]}',
    '{"type":"enum","name":"E","symbols":["A","A"]}',
    '{"type":"record","name":"A","fields":[{"name":"x","type":"int","default":"y"}]}',
    `${'{"type":"array","items":'.repeat(200)}"int"${'}'.repeat(200)}`,
    `"${' '.repeat(310_000)}"`,
  ])('refuses a definition (%#)', (definition) => {
    expect(() => avro(definition)).toThrow(SchemaError);
  });

  it("accepts a revision if each side can read the other's data", () => {
    const first = avro(record({ name: 'a', type: 'int' }));
    avro(record({ name: 'a', type: 'int' }, { name: 'b', type: 'int', default: 0 })).checkFollows(first);
    expect(() =>
      avro(record({ name: 'a', type: 'int' }, { name: 'b', type: 'int' })).checkFollows(first),
    ).toThrow(SchemaError);
    expect(() => avro(record({ name: 'a', type: 'string' })).checkFollows(first)).toThrow(SchemaError);
    // Only the new revision can read the wider number.
    expect(() => avro(record({ name: 'a', type: 'long' })).checkFollows(first)).toThrow(SchemaError);
  });
});

describe('Protocol Buffers', () => {
  const everything = proto(`
    // A comment before the syntax.
    syntax = "proto3";
    package shop.v1;
    import "google/protobuf/timestamp.proto";
    message Order {
      string some_name = 1;
      int64 count = 2;
      optional bool flag = 3;
      Color color = 4;
      repeated Item items = 5;
      map<string, Item> by_name = 6;
      google.protobuf.Timestamp at = 7;
      oneof either { int32 left = 8; string right = 9; }
      bytes raw = 10;
      message Item { int32 n = 1; map<int32, string> texts = 2; }
      enum Color { RED = 0; BLUE = 1; }
    }`);

  it.each([
    '{}',
    '{"someName":"a","count":"12","flag":false}',
    '{"some_name":"a","count":12}',
    '{"color":"BLUE","items":[{"n":1},{"texts":{"5":"x"}}]}',
    '{"byName":{"a":{"n":2}},"at":"2026-01-02T03:04:05Z","raw":"AAE="}',
    '{"left":1}',
  ])('accepts the JSON %s', (data) => ok(everything, data));

  it.each([
    '',
    '[]',
    '{"someName":1}',
    '{"count":"x"}',
    '{"undeclared":1}',
    '{"color":"GREEN"}',
    '{"left":1,"right":"x"}',
    '{"at":"yesterday"}',
    '{"items":{}}',
  ])('refuses the JSON %s', (data) => no(everything, data));

  it('reads binary', () => {
    ok(everything, Uint8Array.from([0x0a, 1, 0x61, 0x10, 5]), 'BINARY');
    ok(everything, '', 'BINARY');
    no(everything, Uint8Array.from([0x0a, 5, 0x61]), 'BINARY');
    no(everything, Uint8Array.from([0x07]), 'BINARY');
  });

  it('merges the occurrences of a message field before it checks required fields', () => {
    const schema = proto('message M { optional I i = 1; message I { required int32 n = 1; } }');
    ok(schema, Buffer.from('0a000a020801', 'hex'), 'BINARY');
    no(schema, Buffer.from('0a000a00', 'hex'), 'BINARY');
  });

  it('enforces the required fields of proto2', () => {
    const schema = proto('message M { required string a = 1; optional int32 b = 2 [default = 5]; }');
    ok(schema, '{"a":"x"}');
    no(schema, '{"b":1}');
    no(schema, '', 'BINARY');
  });

  it.each([
    '',
    'garbage',
    'syntax = "proto3";',
    'syntax = "proto3"; enum E { A = 0; }',
    'syntax = "proto3"; message A {} message B {}',
    'syntax = "proto3"; message A { Unknown x = 1; }',
    'syntax = "proto3"; message A { int32 x = 1; int32 y = 1; }',
    'syntax = "proto3"; import "other.proto"; message A { int32 x = 1; }',
    'edition = "2023"; message A { int32 x = 1; }',
    `syntax = "proto3"; ${'message A { '.repeat(2000)}`,
  ])('refuses a definition (%#)', (definition) => {
    expect(() => proto(definition)).toThrow(SchemaError);
  });

  it('lets a revision add and remove optional fields only', () => {
    const first = proto('syntax = "proto3"; message M { string a = 1; int32 b = 2; repeated int32 c = 3; }');
    const follows = (fields: string) =>
      proto(`syntax = "proto3"; message M { ${fields} }`).checkFollows(first);
    follows('string a = 1; int32 b = 2; repeated int32 c = 3; optional int64 d = 4;');
    follows('string a = 1; repeated int32 c = 3;');
    expect(() => follows('string a = 1; int32 b = 2;')).toThrow("field 'c' of M is not optional");
    expect(() => follows('bytes a = 1; int32 b = 2; repeated int32 c = 3;')).toThrow(
      'field 1 of M cannot be changed',
    );
    expect(() => follows('string z = 1; int32 b = 2; repeated int32 c = 3;')).toThrow('cannot be changed');
  });
});

it('compiles any definition or throws a SchemaError', { timeout: 120_000 }, async () => {
  const text = fc.oneof(
    fc.json(),
    fc.string({ unit: 'binary' }),
    fc.constantFrom('message', 'record', '{"type":'),
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(Schema_Type.AVRO, Schema_Type.PROTOCOL_BUFFER),
      text,
      text,
      (type, definition, data) => {
        try {
          const schema = compileSchema(type, definition);
          for (const encoding of ['JSON', 'BINARY'] as const) {
            try {
              schema.check(new MessageData(Buffer.from(data)), encoding);
            } catch (caught) {
              expect(caught).toBeInstanceOf(SchemaError);
            }
          }
        } catch (caught) {
          expect(caught).toBeInstanceOf(SchemaError);
        }
      },
    ),
    { seed: 4, numRuns: 80 },
  );
});

it('accepts or refuses any data for a valid schema', async () => {
  const avro = JSON.stringify({
    type: 'record',
    name: 'Any',
    fields: [
      { name: 'n', type: ['null', 'long'], default: null },
      { name: 'list', type: { type: 'array', items: { type: 'map', values: 'double' } } },
      { name: 'kind', type: { type: 'enum', name: 'Kind', symbols: ['A', 'B'] } },
      { name: 'fixed', type: { type: 'fixed', name: 'Four', size: 4 } },
      { name: 'next', type: ['null', 'Any'] },
    ],
  });
  const proto = `syntax = "proto3"; message Any { repeated sint64 n = 1; map<string, bytes> m = 2; oneof o { Any next = 3;
    double d = 4; } enum Kind { A = 0; B = 7; } Kind kind = 5; repeated fixed32 f = 6; }`;
  const schemas = [
    compileSchema(Schema_Type.AVRO, avro),
    compileSchema(Schema_Type.PROTOCOL_BUFFER, proto),
  ] as const;
  const good = [
    '{"n":{"long":1},"list":[{"a":1.5}],"kind":"A","fixed":"abcd","next":null}',
    '{"n":["1","-2"],"m":{"a":"aGk="},"next":{"d":1},"kind":"B","f":[1]}',
  ] as const;
  schemas.forEach((schema, i) => schema.check(new MessageData(Buffer.from(good[i]!)), 'JSON'));
  const names = fc.constantFrom('n', 'list', 'kind', 'fixed', 'next', 'm', 'd', 'f', 'long', 'x');
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(fc.jsonValue(), fc.dictionary(names, tie('tree')), fc.array(tie('tree'))),
  }));
  const changed = fc
    .tuple(fc.constantFrom(...good), fc.nat(), fc.string({ maxLength: 2 }))
    .map(([text, at, piece]) => {
      const place = at % text.length;
      return Buffer.from(text.slice(0, place) + piece + text.slice(place + 1));
    });
  const data = fc.oneof(
    tree.map((value) => Buffer.from(JSON.stringify(value))),
    changed,
    fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(...schemas),
      fc.constantFrom('JSON', 'BINARY'),
      data,
      (schema, encoding, bytes) => {
        try {
          schema.check(new MessageData(bytes), encoding);
        } catch (caught) {
          expect(caught).toBeInstanceOf(SchemaError);
        }
      },
    ),
    { seed: 6, numRuns: 400 },
  );
});

describe('the cost of a schema', () => {
  const within = (steps: number, schema: Compiled, data: string | Uint8Array, encoding: DataEncoding): void =>
    schema.check(new MessageData(Buffer.from(data), new StepBudget(steps)), encoding);
  const many = <T>(count: number, make: (i: number) => T): T[] =>
    Array.from({ length: count }, (_, i) => make(i));

  it.each([{}, { default: {} }])('does not double with each shared Avro record (%j)', (more) => {
    let type: object = { type: 'record', name: 'R0', fields: [] };
    for (let i = 1; i <= 30; i++) {
      const fields = [
        { name: 'a', type, ...more },
        { name: 'b', type: `R${i - 1}`, ...more },
      ];
      type = { type: 'record', name: `R${i}`, fields };
    }
    const definition = record({ name: 'shared', type }, { name: 'n', type: 'int' });
    within(10, avro(definition), Uint8Array.of(2), 'BINARY');
    avro(definition).checkFollows(avro(definition));
  });

  it('does not depend on the fields that a message leaves out', () => {
    const items = record(...many(500, (i) => ({ name: `f${i}`, type: 'int', default: 0 })));
    within(2000, avro({ type: 'array', items }), JSON.stringify(many(1000, () => ({}))), 'JSON');
    const fields = many(500, (i) => `int32 f${i} = ${i + 2};`).join('');
    const wide = proto(`syntax = "proto3"; message M { repeated M m = 1; ${fields} }`);
    within(3000, wide, Buffer.from('0a00'.repeat(1000), 'hex'), 'BINARY');
    expect(() => ok(wide, JSON.stringify({ m: many(10_000, () => ({})) }))).toThrow(StepLimitError);
  });

  it('is limited for deep data', () => {
    const list = avro(record({ name: 'next', type: ['null', 'R'] }));
    expect(() => ok(list, Buffer.alloc(100_000, 2), 'BINARY')).toThrow('nested deeper than 2000');
    expect(() => ok(avro(record({ name: 'self', type: 'R' })), 'x', 'BINARY')).toThrow('nested deeper');
    const message = proto('message M { optional int32 n = 2; }');
    expect(() => ok(message, Buffer.alloc(100_000, 0x0b), 'BINARY')).toThrow('nested deeper');
    expect(() => ok(message, '['.repeat(100_000))).toThrow('nested deeper');
  });

  it.each([
    [
      Schema_Type.AVRO,
      JSON.stringify({ type: 'enum', name: 'E', symbols: many(11_000, (i) => `S${i}`) }),
      '"S1"',
    ],
    [
      Schema_Type.PROTOCOL_BUFFER,
      `message M { ${many(2100, (i) => `optional bool f${i} = ${i + 1};`).join('')} }`,
      '{}',
    ],
  ])('is limited for a new definition, but not for a stored one (%#)', (type, definition, data) => {
    expect(() => compileSchema(type, definition)).toThrow(/the limit is|more than/);
    ok(compileSchema(type, definition, 'store'), data);
  });
});
