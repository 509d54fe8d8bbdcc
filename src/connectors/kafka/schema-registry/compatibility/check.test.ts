import { describe, expect, it } from 'vitest';
import { parseSchema } from '../formats/parse-schema.ts';
import type { SchemaType } from '../schema-source.ts';
import { readProblems } from './check.ts';

/** The rules that `after` breaks as a reader of `before`, each with its place. */
async function broken(type: SchemaType, before: unknown, after: unknown): Promise<string> {
  const parse = (schema: unknown) =>
    parseSchema(
      { type, text: typeof schema === 'string' ? schema : JSON.stringify(schema), references: [] },
      { version: async () => undefined },
    );
  for (const schema of [before, after])
    expect(readProblems(await parse(schema), await parse(schema), 'new', 'old')).toEqual([]);
  return readProblems(await parse(after), await parse(before), 'new', 'old')
    .map((problem) => problem.split(':')[0])
    .join('; ');
}

describe('Avro', () => {
  const record = (type: unknown, field = {}, own = {}) => ({
    type: 'record',
    name: 'R',
    fields: [{ name: 'a', type, ...field }],
    ...own,
  });
  const enumOf = (symbols: string, own = {}) =>
    record({ type: 'enum', name: 'E', symbols: symbols.split(''), ...own });
  it.each([
    [record('int'), record('double'), ''],
    [record('long'), record('int'), 'TYPE_MISMATCH at R.a'],
    [record('int'), record('int', { name: 'b' }), 'READER_FIELD_MISSING_DEFAULT_VALUE at R.b'],
    [record('int'), record('int', { name: 'b', aliases: ['a'] }), ''],
    [record('int'), record('int', {}, { namespace: 'other' }), ''],
    [record('int'), record('int', {}, { name: 'S' }), 'NAME_MISMATCH at S'],
    [enumOf('AB'), enumOf('A'), 'MISSING_ENUM_SYMBOLS at R.a'],
    [enumOf('AB'), enumOf('A', { default: 'A' }), ''],
    [record(['null', 'R', 'int']), record(['R', 'null']), 'MISSING_UNION_BRANCH at R.a'],
    [
      record({ type: 'fixed', name: 'F', size: 1 }),
      record({ type: 'fixed', name: 'F', size: 2 }),
      'FIXED_SIZE_MISMATCH at R.a',
    ],
    [
      record({ type: 'map', values: 'string' }),
      record({ type: 'map', values: 'int' }),
      'TYPE_MISMATCH at R.a[]',
    ],
  ])('%j to %j breaks "%s"', async (before, after, expected) => {
    expect(await broken('AVRO', before, after)).toBe(expected);
  });
});

describe('Protobuf', () => {
  const file = (body: string): string =>
    body.includes('message M')
      ? body
      : `syntax = "${body.includes('required') ? 'proto2' : 'proto3'}"; message M { ${body} } message N {} enum E { X = 0; }`;
  it.each([
    ['int32 a = 1; string b = 2;', 'E renamed = 1; bytes b = 2; N c = 3;', ''],
    ['int32 a = 1; map<string, N> b = 2;', '', ''],
    ['int32 a = 1;', 'sint32 a = 1;', 'FIELD_SCALAR_KIND_CHANGED at M.a (field 1)'],
    ['N a = 1;', 'bytes a = 1;', 'FIELD_KIND_CHANGED at M.a (field 1)'],
    ['N a = 1;', 'M a = 1;', 'FIELD_NAMED_TYPE_CHANGED at M.a (field 1)'],
    ['map<string, int32> a = 1;', 'map<string, N> a = 1;', 'FIELD_KIND_CHANGED at M.a (field 1)'],
    ['optional int32 a = 1;', 'repeated int32 a = 1;', 'FIELD_NUMERIC_LABEL_CHANGED at M.a (field 1)'],
    ['optional string a = 1; int32 b = 2;', 'repeated string a = 1; optional int32 b = 2;', ''],
    [
      'required int32 a = 1;',
      'required int32 b = 2;',
      'REQUIRED_FIELD_REMOVED at M.a (field 1); REQUIRED_FIELD_ADDED at M.b (field 2)',
    ],
    ['oneof o { int32 a = 1; int32 b = 2; }', 'oneof o { int32 a = 1; } int32 b = 2;', ''],
    ['oneof o { int32 a = 1; int32 b = 2; }', 'oneof o { int32 a = 1; } oneof p { int32 b = 2; }', ''],
    ['oneof o { int32 a = 1; } int32 b = 2;', 'int32 a = 1; oneof o { int32 b = 2; }', ''],
    ['oneof o { int32 a = 1; int32 b = 2; }', '', ''],
    [
      'oneof o { int32 a = 1; int32 b = 2; }',
      'oneof p { int32 a = 1; }',
      'ONEOF_FIELD_REMOVED at M.b (field 2)',
    ],
    ['message I {}', '', 'MESSAGE_REMOVED at M.I'],
    ['package a; message M {}', 'package b; message M {}', 'PACKAGE_CHANGED at the package'],
    ['int32 a = 1;', 'oneof o { int32 a = 1; int32 b = 2; }', ''],
    [
      'oneof o { int32 a = 1; int32 b = 2; }',
      'oneof o { int32 a = 1; }',
      'ONEOF_FIELD_REMOVED at M.b (field 2)',
    ],
    [
      'int32 a = 1; int32 b = 2;',
      'oneof o { int32 a = 1; int32 b = 2; }',
      'MULTIPLE_FIELDS_MOVED_TO_ONEOF at M.o',
    ],
    [
      'oneof o { int32 a = 1; } int32 b = 2;',
      'oneof o { int32 a = 1; int32 b = 2; }',
      'FIELD_MOVED_TO_EXISTING_ONEOF at M.b (field 2)',
    ],
  ])('"%s" to "%s" breaks "%s"', async (before, after, expected) => {
    expect(await broken('PROTOBUF', file(before), file(after))).toBe(expected);
  });
});

describe('JSON Schema', () => {
  const [text, integer, number] = ['string', 'integer', 'number'].map((type) => ({ type }));
  const open = (properties: object, own = {}) => ({ type: 'object', properties, ...own });
  const closed = (properties: object, own = {}) => open(properties, { additionalProperties: false, ...own });
  const list = (value: unknown) => closed({ value, next: { anyOf: [{ type: 'null' }, { $ref: '#' }] } });
  it.each([
    [integer, number, ''],
    [number, integer, 'TYPE_NARROWED at #'],
    [{ ...text, maxLength: 3, pattern: 'a' }, { ...text, maxLength: 4 }, ''],
    [
      { ...text, maxLength: 3 },
      { ...text, maxLength: 2, pattern: 'a' },
      'MAX_LENGTH_DECREASED at #; PATTERN_ADDED at #',
    ],
    [{ exclusiveMinimum: 0, multipleOf: 0.3 }, { minimum: 0, multipleOf: 0.1 }, ''],
    [
      { minimum: 0, maximum: 5 },
      { minimum: 0, exclusiveMinimum: true, maximum: 4 },
      'EXCLUSIVE_MINIMUM_ADDED at #; MAXIMUM_DECREASED at #',
    ],
    [{ const: 'a' }, { ...text, enum: ['a', 'b'] }, ''],
    [{ enum: ['a', 'b'] }, { enum: ['a'] }, 'ENUM_ARRAY_NARROWED at #'],
    [open({ a: text }), open({ b: { description: 'Any' } }), ''],
    [open({}), open({ a: text }), 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at #/properties/a'],
    [closed({}), closed({ a: text }), ''],
    [closed({ a: text }), closed({}), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL at #/properties/a'],
    [open({}), closed({}), 'ADDITIONAL_PROPERTIES_REMOVED at #'],
    [
      closed({ a: text }),
      closed({ a: text }, { required: ['a'] }),
      'REQUIRED_ATTRIBUTE_ADDED at #/required/a',
    ],
    [closed({}), closed({ a: { ...text, default: '' } }, { required: ['a'] }), ''],
    [open({}, { additionalProperties: integer }), open({ a: number }), ''],
    [
      closed({ x1: text, x2: integer }),
      closed({}, { patternProperties: { '^x': text } }),
      'TYPE_CHANGED at #/properties/x2',
    ],
    [{ items: [text], additionalItems: false }, { prefixItems: [text, integer] }, ''],
    [{ items: [text] }, { items: [text, { minimum: 1 }] }, 'MINIMUM_ADDED at #/items/1'],
    [text, { oneOf: [integer, text] }, ''],
    [{ type: ['string', 'integer'] }, { anyOf: [number, text] }, ''],
    [{ anyOf: [integer, text] }, { type: ['string', 'number'] }, ''],
    [{ oneOf: [integer, text] }, { oneOf: [text] }, 'SUM_TYPE_NARROWED at #'],
    [{ anyOf: [integer, number] }, { oneOf: [integer, number] }, 'COMBINED_TYPE_CHANGED at #'],
    [{ allOf: [open({ a: text }), open({ a: { minLength: 1 } })] }, open({ a: text }), ''],
    [
      { oneOf: [{ type: 'null' }, { anyOf: [text, integer] }] },
      { oneOf: [{ type: 'null' }, { anyOf: [text, number] }] },
      '',
    ],
    [
      closed({ a: text }),
      closed({ a: text }, { patternProperties: { '^a': integer } }),
      'TYPE_CHANGED at #/properties/a',
    ],
    [{ contains: text, minContains: 0 }, { contains: text }, 'MIN_CONTAINS_INCREASED at #'],
    [{ contains: integer, maxContains: 1 }, { contains: number, maxContains: 1 }, 'CONTAINS_EXTENDED at #'],
    [{ not: number }, { not: integer }, ''],
    [{ not: integer }, { not: number }, 'NOT_TYPE_EXTENDED at #/not'],
    [
      { if: text, then: { minLength: 1 } },
      { if: text, then: { minLength: 2 } },
      'MIN_LENGTH_INCREASED at #/then',
    ],
    [
      { dependencies: { a: ['b'] } },
      { dependentRequired: { a: ['b', 'c'] } },
      'DEPENDENCY_ARRAY_EXTENDED at #/dependentRequired/a',
    ],
    [
      {
        properties: { a: { $ref: '#' } },
        patternProperties: { '^a': { $ref: '#' } },
        additionalProperties: false,
      },
      {
        properties: { a: { $ref: '#' } },
        patternProperties: { a: { $ref: '#' } },
        additionalProperties: true,
      },
      '',
    ],
    [list(integer), list(number), ''],
    [list(number), list(integer), 'TYPE_NARROWED at #/properties/value'],
  ])('%j to %j breaks "%s"', async (before, after, expected) => {
    expect(await broken('JSON', before, after)).toBe(expected);
  });

  it('gives up on a pattern that takes too long', async () => {
    const name = `${'a'.repeat(200_000)}!`;
    await expect(
      broken('JSON', closed({ [name]: text }), closed({}, { patternProperties: { '^(a+)+$': text } })),
    ).rejects.toThrow('steps');
  });
});
