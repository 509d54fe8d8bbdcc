import rhea from 'rhea';
import { describe, expect, it } from 'vitest';
import { readState, stateValue, type DeliveryState } from './delivery-state.ts';
import { encodeMessage, messagePieces } from './message/build.ts';
import { readBody, readFields, readHeader, readProperties } from './message/read.ts';
import { BODY_SECTIONS_MAX, splitMessage } from './message/sections.ts';
import { readPlain } from './sasl.ts';
import { readCoordinatorRequest } from './transactions.ts';
import { decodeValue } from './types/decoder.ts';
import { encodeValue } from './types/encoder.ts';
import { as, NULL, of, type Value } from './types/value.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const UUID = '00112233-4455-6677-8899-aabbccddeeff';

describe('values', () => {
  it.each<[string, Value]>([
    ['40', NULL],
    ['41', of.boolean(true)],
    ['50 ff', of.ubyte(255)],
    ['60 0100', of.ushort(256)],
    ['43', of.uint(0)],
    ['52 ff', of.uint(255)],
    ['70 00000100', of.uint(256)],
    ['44', of.ulong(0)],
    ['80 ffffffffffffffff', of.ulong(2n ** 64n - 1n)],
    ['51 80', of.byte(-128)],
    ['61 fffe', of.short(-2)],
    ['54 ff', of.int(-1)],
    ['71 00000080', of.int(128)],
    ['55 80', of.long(-128)],
    ['81 8000000000000000', of.long(-(2n ** 63n))],
    ['72 3fc00000', of.float(1.5)],
    ['82 8000000000000000', of.double(-0)],
    ['74 01020304', { type: 'decimal32', value: hex('01020304') }],
    ['73 0001f600', of.char(0x1f600)],
    ['83 0000000000000001', of.timestamp(1)],
    ['98 00112233445566778899aabbccddeeff', of.uuid(UUID)],
    ['a0 01 07', of.binary(hex('07'))],
    ['a1 02 c3a9', of.string('é')],
    [`b1 00000100 ${'61'.repeat(256)}`, of.string('a'.repeat(256))],
    ['a3 01 61', of.symbol('a')],
    ['45', of.list([])],
    ['c0 03 02 40 41', of.list([NULL, of.boolean(true)])],
    [`c0 ff fe ${'40'.repeat(254)}`, of.list(Array<Value>(254).fill(NULL))],
    [`d0 00000103 000000ff ${'40'.repeat(255)}`, of.list(Array<Value>(255).fill(NULL))],
    ['c1 05 02 a30161 43', of.symbolMap({ a: of.uint(0), b: undefined })],
    ['e0 02 00 98', of.array('uuid', [])],
    ['e0 06 01 71 00000001', of.array('int', [of.int(1)])],
    ['00 5307 a100', of.described(7, of.string(''))],
  ])('are written as in the standard, case %#', (bytes, value) => {
    expect(encodeValue(value)).toEqual(hex(bytes));
    expect(decodeValue(hex(bytes))).toEqual(value);
  });

  it.each([
    ['nothing', '', /more bytes/],
    ['an unknown format code', '46', /format code/],
    ['a size beyond the input', 'b0 ffffffff 00', /more bytes/],
    ['an element beyond its list', 'c0 02 01 52 01', /more bytes/],
    ['unused bytes in a list', 'c0 03 01 40 40', /larger than its elements/],
    ['a key without a value', 'c1 02 01 40', /without a value/],
    ['bad UTF-8', 'a1 01 ff', /UTF-8/],
    ['a boolean of 2', '56 02', /0 or 1/],
    ['four billion nulls in ten bytes', 'f0 00000005 ffffffff 40', /elements/],
    ['arrays that are too many together', `e0 1d 03 f0 ${'00000005 00000200 40'.repeat(3)}`, /elements/],
    ['a hundred thousand zeros in ten bytes', 'f0 00000005 000186a0 43', /elements/],
    ['too many elements', `d0 00020005 00020001 ${'40'.repeat(0x20001)}`, /more than 131072 elements/],
    ['endless descriptors', '00'.repeat(10_000), /nested/],
    ['further bytes', '40 40', /further bytes/],
  ])('refuses %s', (_what, bytes, reason) => {
    expect(() => decodeValue(hex(bytes))).toThrow(reason);
  });

  it('refuses to write what its type cannot hold', () => {
    for (const value of [of.ubyte(256), of.uint(-1), of.ulong(-1), of.uuid('x'), of.array('int', [NULL])])
      expect(() => encodeValue(value)).toThrow();
  });

  it('has accessors that never round or drop', () => {
    expect([of.ubyte(1), of.long(-2), of.ulong(2n ** 53n), of.double(1)].map(as.integer)).toEqual([
      1,
      -2,
      undefined,
      undefined,
    ]);
    expect(as.fields(of.map([[of.int(1), NULL]]))).toBeUndefined();
  });

  it.each<DeliveryState>([
    { kind: 'rejected', error: { condition: 'a:b', description: 'c', info: new Map([['d', of.int(1)]]) } },
    { kind: 'modified', undeliverableHere: true, annotations: new Map([['x', NULL]]) },
    { kind: 'declared', transactionId: hex('01') },
    { kind: 'transactional', transactionId: hex('01'), outcome: { kind: 'released' } },
    { kind: 'received', sectionNumber: 1, sectionOffset: 2n },
  ])('keeps the delivery state $kind', (state) => {
    expect(readState(decodeValue(encodeValue(stateValue(state))))).toEqual(state);
  });
});

describe('messages', () => {
  const sent = rhea.message.encode({
    durable: true,
    ttl: 5,
    message_annotations: { 'x-a': 'b' },
    message_id: 'id',
    group_id: 'g',
    creation_time: new Date(7),
    application_properties: { n: rhea.types.wrap_short(3) },
    body: rhea.message.data_sections([hex('01'), hex('0203')]),
  });

  it("reads another library's sections as views", () => {
    const sections = splitMessage(sent);
    expect(readHeader(sections.header)).toEqual({ durable: true, ttlMs: 5 });
    expect(readFields(sections.messageAnnotations)).toEqual(new Map([['x-a', of.string('b')]]));
    expect(readProperties(sections.properties)).toEqual({
      messageId: of.string('id'),
      groupId: 'g',
      creationTime: 7,
    });
    expect(readFields(sections.applicationProperties).get('n')).toEqual(of.short(3));
    expect(readBody(sections)).toEqual({ kind: 'data', data: [hex('01'), hex('0203')] });
    expect(sections.bare.byteOffset + sections.bare.length).toBe(sent.byteOffset + sent.length);
  });

  it('puts new sections around a bare message without copying it', () => {
    const { bare } = splitMessage(sent);
    const parts = { header: { deliveryCount: 2 }, messageAnnotations: { 'x-n': of.long(9) }, body: bare };
    expect(messagePieces(parts)[1]).toBe(bare);
    expect(rhea.message.decode(encodeMessage(parts))).toMatchObject({
      delivery_count: 2,
      message_annotations: { 'x-n': 9 },
      group_id: 'g',
    });
  });

  it('takes symbolic descriptors and sections in another order', () => {
    const body = encodeValue(of.described('amqp:amqp-value:*', of.int(1)));
    const properties = encodeMessage({ properties: { subject: 's' } });
    expect(splitMessage(Buffer.concat([body, properties])).bare).toEqual(Buffer.concat([properties, body]));
  });

  it.each([
    ['no descriptor', '40'],
    ['an unknown section', '005379 40'],
    ['two headers', '005370 45 005370 45'],
    ['two values', '005377 40 005377 40'],
    ['mixed bodies', '005375 a000 005376 45'],
    ['data that is a string', '005375 a100'],
    ['a cut body', '005375 a005 00'],
    ['too many sections', '005375a000'.repeat(BODY_SECTIONS_MAX + 1)],
  ])('refuses a message with %s', (_what, bytes) => {
    expect(() => splitMessage(hex(bytes))).toThrow(
      expect.objectContaining({ condition: 'amqp:decode-error' }),
    );
  });

  it('reads the requests to a coordinator', () => {
    const read = (code: number, ...fields: Value[]): unknown =>
      readCoordinatorRequest(
        encodeMessage({ body: { kind: 'value', value: of.described(code, of.list(fields)) } }),
      );
    expect(read(0x31)).toEqual({ kind: 'declare' });
    expect(read(0x32, of.binary(hex('09')), of.boolean(true))).toEqual({
      kind: 'discharge',
      transactionId: hex('09'),
      fail: true,
    });
    expect(() => read(0x31, of.string('global'))).toThrow(/Distributed/);
    expect(() => read(0x32)).toThrow(/mandatory/);
    expect(() => read(0x24)).toThrow(/declare or a discharge/);
  });

  it('reads a PLAIN response only if it has three parts', () => {
    const responses = ['\0u\0p', 'u\0p', '\0u\0p\0'].map((text) => readPlain(Buffer.from(text)));
    expect(responses).toEqual([{ authorizationId: '', user: 'u', password: 'p' }, undefined, undefined]);
  });
});
