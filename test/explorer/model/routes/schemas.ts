/* Records in Confluent's wire format, written byte by byte, and the JSON that `decode` makes of them. */
import { assume, type Copy } from '../copy.ts';

export interface Order {
  readonly n: string;
  readonly colour: string;
  readonly total: number;
}

interface Format {
  readonly type: string;
  write(order: Order): string;
  /** The fields of its JSON beside those of the order. */
  rest?(isStandard: boolean): object;
}

const FIELDS = [
  { name: 'n', type: 'string' },
  { name: 'colour', type: 'string' },
  { name: 'total', type: 'int' },
];
const PROTO_FIELDS = '{ string n = 1; string colour = 2; int32 total = 3; }';
const record = (name: string, fields: object[] = FIELDS): object => ({ type: 'record', name, fields });
const avro = (schema: unknown): object => ({ schema: JSON.stringify(schema) });

/** By subject. A new registry gives them the ids 1, 2, … */
export const SCHEMAS: Readonly<Record<string, object>> = {
  'orders-value': avro(record('shop.Order')),
  'events-value': avro([record('shop.Paid'), record('shop.Cancelled')]),
  'proto-value': {
    schemaType: 'PROTOBUF',
    schema: `syntax = "proto3"; package shop; message Paid ${PROTO_FIELDS} message Cancelled ${PROTO_FIELDS}`,
  },
  'json-value': { schemaType: 'JSON', schema: '{"title":"Order","type":"object"}' },
  'sales-value': avro(
    record('shop.Sale', [
      ...FIELDS,
      { name: 'by', type: [record('shop.Card', []), record('shop.Cash', [])] },
    ]),
  ),
  'names-key': avro('string'),
};

const prefix = (id: number): string => String.fromCharCode(0, 0, 0, 0, id);
const varint = (n: number): string => String.fromCharCode(...(n < 128 ? [n] : [(n & 127) | 128, n >> 7]));
const avroText = (text: string): string => varint(2 * text.length) + text;
const toAvro = ({ n, colour, total }: Order): string => avroText(n) + avroText(colour) + varint(2 * total);
const toProtobuf = ({ n, colour, total }: Order): string =>
  `\x0a${varint(n.length)}${n}\x12${varint(colour.length)}${colour}\x18${varint(total)}`;

export const FORMATS: readonly Format[] = [
  { type: 'shop.Order', write: (order) => prefix(1) + toAvro(order) },
  { type: 'shop.Paid', write: (order) => `${prefix(2)}\0${toAvro(order)}` },
  { type: 'shop.Cancelled', write: (order) => `${prefix(2)}\x02${toAvro(order)}` },
  { type: 'shop.Paid', write: (order) => `${prefix(3)}\0${toProtobuf(order)}` },
  { type: 'shop.Cancelled', write: (order) => `${prefix(3)}\x02\x02${toProtobuf(order)}` },
  { type: 'Order', write: (order) => prefix(4) + JSON.stringify(order) },
  {
    type: 'shop.Sale',
    write: (order) => `${prefix(5)}${toAvro(order)}\x02`,
    rest: (isStandard) => ({ by: isStandard ? { 'shop.Cash': {} } : {} }),
  },
];

/** A record with an unknown schema, and one that ends early. */
export const brokenRecords = (order: Order): string[] => [
  prefix(99) + toAvro(order),
  prefix(1) + avroText(order.n),
];

const DECODED_KEY = 'k777';
const ENCODED_KEY = prefix(6) + avroText(DECODED_KEY);
/** The second is a 64-bit number whose bytes are also an order, and the third names no known schema. */
export const FRAMED_KEYS = [ENCODED_KEY, `${prefix(1)}\0\0\x0e`, `${prefix(99)}key`] as const;
export const TOTALS = [7, 100, 101, 250] as const;
/** With more attributes, a target may have no room for the record's type. */
const ATTRIBUTES_MAX = 3;

/** Undefined if the body cannot be decoded. */
export function decodeRecord(given: Copy, isStandard: boolean): Copy | undefined {
  const copy = given.key === ENCODED_KEY ? { ...given, key: DECODED_KEY, isKeyExact: true } : given;
  const { body, attributes = [] } = copy;
  if (copy.envelopes !== undefined || !body?.startsWith('\0')) return copy;
  assume(attributes.length <= ATTRIBUTES_MAX && copy.hops === 0, 'there is room for the type');
  for (const total of TOTALS) {
    const order = { n: /#\d+/.exec(body)![0], colour: body.includes('red') ? 'red' : 'blue', total };
    const format = FORMATS.find((one) => one.write(order) === body);
    if (format === undefined) continue;
    return {
      ...copy,
      body: JSON.stringify({ ...order, ...format.rest?.(isStandard) }),
      contentType: copy.contentType && 'application/json',
      attributes: [...attributes, ['polymq-record-type', format.type]],
    };
  }
  return undefined;
}
