import { relatedPairs, type Choose } from './decisions.ts';

/** Defines the options that `OPTIONS` use. */
export const RULES = `import "google/protobuf/descriptor.proto"; import "google/protobuf/field_mask.proto";
import "google/protobuf/any.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto";
message Rules {
  optional google.protobuf.FieldMask mask = 1; repeated int64 in = 2; optional Rules each = 3; optional string text = 4;
  optional google.protobuf.Any any = 5; optional google.protobuf.Value value = 6; optional google.protobuf.Timestamp at = 7;
  optional double ratio = 8; extensions 100 to 200;
}
extend Rules { optional bool plate = 100; }
extend google.protobuf.FieldOptions { optional Rules rules = 5001; }
extend google.protobuf.EnumValueOptions { optional Rules value_rules = 5001; }`;

/** What may follow `(rules)` in the package `shop`, and the value that it means, in Protobuf's text format. */
export const OPTIONS: readonly (readonly [string, string])[] = [
  ['.mask = { paths: "id" }', 'mask: { paths: "id" }'],
  ['.(shop.plate) = true', '[shop.plate]: true'],
  ['.each.(.shop.plate) = false', 'each: { [shop.plate]: false }'],
  [' = { [shop.plate]: true }', '[shop.plate]: true'],
  [' = { in: 0 in: 1, in: [-0X1F, 017] }', 'in: 0 in: 1 in: -31 in: 15'],
  ['.in = -9223372036854775808', 'in: -9223372036854775808'],
  [' = { each < text: "a" \'];\' > }', 'each: { text: "a];" }'],
  [' = { each {} }', 'each: {}'],
  ['.value = { bool_value: true }', 'value: { bool_value: true }'],
  ['.at = { seconds: 1700000000 nanos: 1 }', 'at: { seconds: 1700000000 nanos: 1 }'],
  [
    '.any = { [type.googleapis.com/shop.Rules] { in: 1 } }',
    'any: { [type.googleapis.com/shop.Rules]: { in: 1 } }',
  ],
  [' = { ratio: 1.5f }', 'ratio: 1.5'],
  ['.ratio = -inf', 'ratio: -inf'],
];

const TYPES =
  'int32 int64 uint64 bool Kind sint32 sint64 string bytes fixed32 sfixed32 double Item .shop.Order'.split(
    ' ',
  );

function message(pick: Choose, name: string, optionsAt: (place: string) => string): string {
  const groups = new Map<string, string[]>();
  for (const [index, field] of ['option', 'message', 'to', 'max'].entries()) {
    const place = name + field;
    const group = pick(`${place} group`, [
      'optional',
      'optional',
      'repeated',
      'map',
      'first',
      'first',
      'second',
      'absent',
    ]);
    const type = pick(`${place} type`, TYPES);
    const written = `${group === 'map' ? `map<string, ${type}>` : type} ${field} = ${index + 1}${optionsAt(place)};`;
    if (group !== 'absent') groups.set(group, [...(groups.get(group) ?? []), written]);
  }
  const members = [...groups].flatMap(([group, fields]) => {
    if (group === 'first' || group === 'second') return `oneof ${group} { ${fields.join(' ')} }`;
    return group === 'map' ? fields : fields.map((field) => `${group} ${field}`);
  });
  return `message ${name} { ${members.join(' ')} }`;
}

function types(pick: Choose, optionsAt: (place: string) => string): string {
  return `${message(pick, 'Order', optionsAt)} ${message(pick, 'Item', optionsAt)} enum Kind { NONE = 0; SOME = 1; }`;
}

export const protobufPairs = relatedPairs(
  (pick) => `syntax = "proto3"; package shop; ${types(pick, () => '')}`,
);

/** Declarations that are valid, but seldom written. */
export const ODD_DECLARATIONS = [
  'message Odd { ; optional int32 a = 0X1F;; };',
  'message Odd { reserved 2, 9 to max; reserved "b"; extensions 3 to 5 [verification = UNVERIFIED]; }',
  'message Odd { option (unknown.one).a.(b.c) = { d: [1, 2] }; oneof o { option (two) = -1; int32 a = 1; } }',
  'message Odd { optional double a = 1 [default = -inf, json_name = "b", (rules).missing = 1]; }',
  'message Odd { optional string a = 1 [default = "option a" " b"]; }',
  'enum Odd { option allow_alias = true; A = -1; B = -1 [(value_rules) = { in: [1, 2] }]; reserved 5 to max; }',
  'service Odd { rpc Get (stream Rules) returns (.shop.Rules) { option (http) = { get: "/v1/{a=*}" }; }; }',
];

/** Valid files with options, and with the package at the start or the end. */
export const oddProtobufFiles = relatedPairs((pick) => {
  const optionsAt = (place: string): string =>
    pick(`${place} options`, [
      '',
      '',
      ' [deprecated = true]',
      ` [(rules)${pick(`${place} option`, OPTIONS)[0]}]`,
    ]);
  const body = `${RULES} ${types(pick, optionsAt)} ${pick('odd', ODD_DECLARATIONS)}`;
  return `syntax = "proto2"; ${pick('package', [`package shop; ${body}`, `${body} package shop;`])}`.replaceAll(
    '\n',
    ' ',
  );
}).map(([text]) => text);
