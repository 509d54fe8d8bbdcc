import { describe, expect, it } from 'vitest';
import { ODD_DECLARATIONS, OPTIONS, RULES } from '../../../../../test/support/schemas/protobuf.ts';
import type { SchemaReference, SchemaSource, SchemaType } from '../schema-source.ts';
import { parseSchema, type ParsedSchema } from './parse-schema.ts';
import { BUILT_IN_TEXTS, WELL_KNOWN_FILES } from './protobuf/built-in-files.ts';
import type { ParsedProtobuf } from './protobuf/parse.ts';

const referenceTo = (name: string): SchemaReference => ({ name, subject: name, version: 1 });

/** Each of `others` is a subject, and a reference of every schema that mentions its name. */
function parse(
  type: SchemaType,
  written: unknown,
  others: Record<string, unknown> = {},
): Promise<ParsedSchema> {
  const schemaOf = (value: unknown, own = '') => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return {
      type,
      text,
      references: Object.keys(others)
        .filter((name) => name !== own && text.includes(name))
        .map(referenceTo),
    };
  };
  const source: Pick<SchemaSource, 'version'> = {
    version: async (subject) => ({ ...schemaOf(others[subject], subject), subject, version: 1, id: 1 }),
  };
  return parseSchema(schemaOf(written), source);
}

const proto = (text: string, others = {}) => parse('PROTOBUF', text, others) as Promise<ParsedProtobuf>;

describe('Avro schemas', () => {
  it('prints every spelling in the same way, and keeps the digits of a long', async () => {
    const expected =
      '{"type":"record","name":"A","namespace":"n","fields":[{"name":"x","type":"long","default":9223372036854775807},{"name":"y","type":["null","A"]}]}';
    const other =
      '{ "fields": [{"default": 9223372036854775807, "type": {"type": "long"}, "name": "x"}, {"name": "y", "type": ["null", "n.A"]}], "name": "n.A", "type": "record" }';
    expect((await parse('AVRO', other)).print(false)).toBe(expected);
    expect((await parse('AVRO', expected)).print(false)).toBe(expected);
  });

  it('sorts custom properties only to normalize', async () => {
    const parsed = await parse('AVRO', { type: 'int', z: 1, a: 2 });
    expect(parsed.print(false)).toBe('{"type":"int","z":1,"a":2}');
    expect(parsed.print(true)).toBe('{"type":"int","a":2,"z":1}');
  });

  it('resolves references, also to a type that is nested in one', async () => {
    const inner = { type: 'enum', name: 'Kind', symbols: ['A'] };
    const address = {
      type: 'record',
      name: 'b.Address',
      fields: [{ name: 'kind', type: inner, default: 'A' }],
    };
    const fields = [
      { name: 'kind', type: 'b.Kind' },
      { name: 'home', type: 'b.Address' },
      { name: 'work', type: 'b.Address' },
    ];
    const parsed = await parse('AVRO', { type: 'record', name: 'a.User', fields }, { 'b.Address': address });
    const kind = parsed.type === 'AVRO' ? parsed.root.fields.get('work')?.type.fields.get('kind') : undefined;
    expect([kind?.type.name, kind?.defaultJson]).toEqual(['b.Kind', 'A']);
  });

  it('accepts comments, a type that is used before its definition, and the same definition twice', async () => {
    const kind = { type: 'enum', name: 'Kind', symbols: [], doc: 'a // b' };
    const fields = ['Kind', kind, kind, []].map((type, index) => ({ name: `f${index}`, type }));
    const text = JSON.stringify({ type: 'record', name: 'A', fields });
    expect(JSON.parse((await parse('AVRO', `/* A "licence */ ${text} // The end`)).print(false))).toEqual(
      JSON.parse(text),
    );
    await expect(parse('AVRO', text.replace('[]', '["X"]'))).rejects.toThrow('duplicate type name');
  });

  it('names the field whose type is unknown', async () => {
    await expect(
      parse('AVRO', { type: 'record', name: 'A', fields: [{ name: 'x', type: 'strng' }] }),
    ).rejects.toThrow("field 'x': type 'strng' is not defined");
  });
});

describe('Protobuf schemas', () => {
  const RICH = String.raw`syntax = "proto2"; package a.b; // A comment with a "quote
    import public "c.proto"; import "google/protobuf/descriptor.proto"; import "google/type/money.proto";
    option java_package = "x.y"; option optimize_for = SPEED;
    extend google.protobuf.FieldOptions { repeated int64 limits = 5000; }
    message M {
      reserved 20 to 30, 40; reserved "old"; extensions 100 to max;
      required int64 big = 1 [default = 9223372036854775807, (limits) = 1, (limits) = 2];
      optional string text = 2 [default = "a\"b\né", json_name = "T", (confluent.field_meta) = { tags: ["P", "Q"] params: [{key: "k", value: "v"}] }];
      map<string, c.C> by_name = 3;
      oneof choice { google.type.Money money = 4; E e = 5; }
      repeated group Part = 6 { optional bytes raw = 7 [default = "\001\xff"]; }
      message Inner {}
      enum E { option allow_alias = true; X = 0; Y = 0 [deprecated = true, (confluent.enum_value_meta).doc = "d"]; }
    }
    service S { rpc Get(M) returns (stream M.Inner); }`.replace(
    'import public',
    'import "confluent/meta.proto"; import public',
  );
  const others = { 'c.proto': 'syntax = "proto3"; package c; message C { optional int32 n = 1; }' };

  it('converts text to a descriptor and back without a loss', async () => {
    const first = await proto(RICH, others);
    const source = {
      version: async () => ({
        type: 'PROTOBUF' as const,
        text: others['c.proto'],
        references: [],
        subject: '',
        version: 1,
        id: 1,
      }),
    };
    const second = await parseSchema(
      { type: 'PROTOBUF', text: first.serialize(), references: [referenceTo('c.proto')] },
      source,
    );
    expect(first.print(false)).toBe(RICH);
    expect(second.print(false)).toBe(first.print(true));
    expect((second as ParsedProtobuf).identity()).toBe(first.identity());
    for (const part of [
      'import public "c.proto";',
      'option optimize_for = SPEED;',
      '[default = 9223372036854775807, (a.b.limits) = 1, (a.b.limits) = 2]',
      String.raw`default = "a\"b\012é", json_name = "T"`,
      'tags: "Q"',
      'map<string, .c.C> by_name = 3;',
      'repeated group Part = 6 {',
      String.raw`[default = "\001\377"]`,
      'extensions 100 to max;',
      '(confluent.enum_value_meta) = { doc: "d" }',
      'rpc Get(.a.b.M) returns (stream .a.b.M.Inner)',
    ])
      expect(second.print(false)).toContain(part);
  });

  it.each(OPTIONS)('reads the option (rules)%s', async (written, meant) => {
    const parsed = await proto(
      `package shop; ${RULES} message M { optional int32 a = 1 [(rules)${written}]; } enum E { A = 0 [(value_rules)${written}]; }`,
    );
    const again = await proto(parsed.serialize());
    for (const name of ['rules', 'value_rules'])
      expect(again.print(true)).toContain(`[(shop.${name}) = { ${meant} }]`);
    expect(again.identity()).toBe(parsed.identity());
  });

  it.each(ODD_DECLARATIONS)('accepts %s', async (declaration) => {
    expect((await proto(`${RULES} ${declaration} package shop;`)).registry.get('shop.Odd')).toBeDefined();
  });

  it('reads editions', async () => {
    const parsed = await proto(
      'edition = "2023"; message M { int32 a = 1 [features.field_presence = IMPLICIT]; }',
    );
    expect((await proto(parsed.serialize())).print(false)).toContain(
      'features = { field_presence: IMPLICIT }',
    );
  });

  it('tells files apart by an option that nothing defines', async () => {
    const [one, two] = await Promise.all(
      [1, 2].map((n) => proto(`syntax = "proto3"; message M { int32 a = 1 [(mine) = ${n}]; }`)),
    );
    expect(one?.identity()).not.toBe(two?.identity());
  });

  it('has the files that serializers leave out', async () => {
    const paths = [...BUILT_IN_TEXTS.keys(), ...WELL_KNOWN_FILES.keys()];
    const parsed = await proto(paths.map((path) => `import "${path}";`).join(''));
    expect(parsed.registry.getMessage('google.type.DateTime')?.fields).toHaveLength(9);
  });
});

describe('JSON Schemas', () => {
  it.each([{ $ref: '#/missing' }, { type: 'text' }, 'A remark'])(
    'refuses the definition %j only if it is used',
    async (odd) => {
      await expect(parse('JSON', { definitions: { odd } })).resolves.toBeDefined();
      await expect(
        parse('JSON', { definitions: { odd }, items: { $ref: '#/definitions/odd' } }),
      ).rejects.toThrow('#/definitions/odd');
    },
  );

  it('resolves pointers, anchors and references, and allows recursion', async () => {
    const properties = {
      a: { $ref: '#/$defs/x' },
      b: { $ref: '#here' },
      c: { $ref: 'other.json#/definitions/y' },
      d: { $ref: '#' },
    };
    const parsed = await parse(
      'JSON',
      { $id: 'https://example.com/root.json', properties, $defs: { x: { $anchor: 'here', type: 'string' } } },
      { 'other.json': { definitions: { y: { type: 'integer' } } } },
    );
    const targets = parsed.type === 'JSON' ? [...parsed.targets.values()] : [];
    expect(targets).toMatchObject([
      { type: 'string' },
      { type: 'string' },
      { type: 'integer' },
      { properties },
    ]);
  });
});

describe('invalid and oversized schemas', () => {
  const fields = (count: number, field: (n: number) => string): string[] =>
    Array.from({ length: count }, (_, n) => field(n + 1));
  it.each<[SchemaType, string, unknown, Record<string, unknown>?]>([
    ['AVRO', 'it is empty', ' '],
    ['AVRO', 'not valid JSON', '{'],
    ['AVRO', 'larger than 1048576 bytes', { type: 'int', doc: 'x'.repeat(2 ** 20) }],
    ['AVRO', 'nested deeper than 100', `${'{"type":"array","items":'.repeat(150)}"int"${'}'.repeat(150)}`],
    ['AVRO', 'too many types', { type: 'enum', name: 'E', symbols: fields(30_000, (n) => `S${n}`) }],
    ['AVRO', 'references are circular', '"A"', { A: '["B"]', B: '["A"]' }],
    ['JSON', 'nested deeper than 256', `${'{"not":'.repeat(5000)}true${'}'.repeat(5000)}`],
    ['JSON', 'is circular', { $ref: '#/$defs/a', $defs: { a: { $ref: '#' } } }],
    ['JSON', 'circular, or applies', { anyOf: [{ type: 'null' }, { $ref: '#' }] }],
    ['JSON', 'Nothing is fetched', { $ref: 'http://127.0.0.1:1/a.json' }],
    ['JSON', 'points to nothing', { $ref: '#/missing' }],
    ['JSON', '#/properties/a: "type" must be', { properties: { a: { type: 'text' } } }],
    ['JSON', 'more than 10000 subschemas', `{"anyOf":[${fields(10_001, () => '{}').join()}]}`],
    [
      'PROTOBUF',
      'more than 5000 fields',
      `message M {${fields(6000, (n) => `optional int32 f${n} = ${n};`).join('')}}`,
    ],
    [
      'PROTOBUF',
      'more than 1200 fields',
      `message M { oneof o {${fields(1201, (n) => `int32 f${n} = ${n};`).join('')}} }`,
    ],
    ['PROTOBUF', 'nested deeper than 256', `option (a) = { ${'b <'.repeat(500)}`],
    ['PROTOBUF', 'more than 20000 parts', `option (a) = { ${'b <>'.repeat(20_000)} };`],
    ['PROTOBUF', 'depth', `${'message M {'.repeat(500)}${'}'.repeat(500)}`],
    ['PROTOBUF', "imports 'a.proto', but no reference", 'import "a.proto";'],
    ['PROTOBUF', "'M.a' uses the type 'Missing'", 'syntax = "proto3"; message M { Missing a = 1; }'],
    ['PROTOBUF', 'duplicate id 1', 'syntax = "proto3"; message M { int32 a = 1; int32 b = 1; }'],
    ['PROTOBUF', 'neither a .proto file', 'nonsense'],
  ])('refuses %s: %s', async (type, problem, ...[schema, others]) => {
    await expect(parse(type, schema, others)).rejects.toThrow(problem);
  });
});
