import { deepEqual, ok } from 'node:assert/strict';
import { join } from 'node:path';
import protobuf, { type Field, type Type } from 'protobufjs';
import { ackIdCount, ackIdText, type AckIdList } from '../../src/connectors/gcp/wire/acknowledge.ts';
import { HOT_CODECS } from '../../src/connectors/gcp/wire/hot-codecs.ts';
import { MalformedMessage } from '../../src/base/protobuf/reader.ts';
import type { AttributeView } from '../../src/connectors/gcp/wire/publish.ts';
import * as nativeMessages from '../../src/connectors/native/wire/messages.ts';
import { MessageType, type Fields } from '../../src/connectors/native/wire/protobuf.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

type Values = Readonly<Record<string, unknown>>;

const NATIVE = protobuf
  .loadSync(join(import.meta.dirname, '../../src/connectors/native/wire/kubemq.proto'))
  .resolveAll();
/** The fields that the hand-written Pub/Sub decoders read. */
const PUB_SUB = protobuf
  .parse(
    `syntax = "proto3";
    message Message { bytes data = 1; map<string, string> attributes = 2; string orderingKey = 5; }
    message PublishRequest { string topic = 1; repeated Message messages = 2; }
    message PullRequest { string subscription = 1; bool returnImmediately = 2; int32 maxMessages = 3; }
    message AcknowledgeRequest { string subscription = 1; repeated string ackIds = 2; }
    message ModifyAckDeadlineRequest { string subscription = 1; int32 ackDeadlineSeconds = 3; repeated string ackIds = 4; }
    message StreamingPullRequest {
      string subscription = 1; repeated string ackIds = 2; repeated int32 modifyDeadlineSeconds = 3;
      repeated string modifyDeadlineAckIds = 4; int32 streamAckDeadlineSeconds = 5; string clientId = 6;
      int64 maxOutstandingMessages = 7; int64 maxOutstandingBytes = 8; int64 protocolVersion = 10;
    }`,
  )
  .root.resolveAll();
const PUB_SUB_REQUESTS = ['Publish', 'Pull', 'Acknowledge', 'ModifyAckDeadline', 'StreamingPull'] as const;
const NATIVE_TYPES = Object.entries<unknown>(nativeMessages).filter(
  (entry): entry is [string, MessageType<Fields>] =>
    entry[1] instanceof MessageType && NATIVE.lookup(`kubemq.${entry[0]}`) !== null,
);

/** A varint that may have bits beyond the 64th. The decoders drop those bits, whereas protobufjs lets them make a bool true. */
const OVERFLOWING_VARINT = /[\x80-\xff]{9}[^\x80-\xff]/;

function varint(m: Mutator, value: number): Buffer {
  const bytes = protobuf.Writer.create()
    .int64(value < 0 ? value : m.damageNumber(value, 32))
    .finish();
  // Eleven bytes are one more than a varint may have.
  return m.damages() ? Buffer.concat([Buffer.alloc(m.pick([1, 4, 9, 10]), 0x80), bytes]) : Buffer.from(bytes);
}

const tag = (m: Mutator, id: number, wireType: number): Buffer =>
  varint(m, id * 8 + m.damageNumber(wireType, 3));
const delimited = (m: Mutator, id: number, bytes: Buffer): Buffer =>
  Buffer.concat([tag(m, id, 2), varint(m, bytes.length), m.damageBytes(bytes)]);
const text = (m: Mutator): Buffer =>
  Buffer.from(m.pick(['', m.word(9), `${m.word(3)}é€😀`, 'x'.repeat(130)]));

function unknownField(m: Mutator): Buffer {
  // Groups nested deeply enough to overflow the stack of a recursive parser.
  if (m.damages()) return Buffer.alloc(60_000, Buffer.of(0xa3, 0x06));
  const wireType = m.pick([0, 1, 2, 5]);
  if (wireType === 2) return delimited(m, 100, m.bytes(9));
  return Buffer.concat([
    tag(m, 100, wireType),
    wireType === 0 ? varint(m, -1) : Buffer.alloc(wireType === 1 ? 8 : 4, 0xff),
  ]);
}

function encodeField(m: Mutator, field: Field): Buffer {
  const { id, resolvedType, type } = field;
  if (field.map) return delimited(m, id, m.damageOrder([delimited(m, 1, text(m)), delimited(m, 2, text(m))]));
  if (resolvedType instanceof protobuf.Type) return delimited(m, id, encodeMessage(m, resolvedType));
  if (type === 'string' || type === 'bytes')
    return delimited(m, id, type === 'string' ? text(m) : m.bytes(20));
  const number = (): Buffer =>
    varint(m, m.pick([0, 1, 127, 128, 2 ** 31 - 1, type.startsWith('int') ? -1 : 2]));
  if (field.repeated && m.chance(0.5)) return delimited(m, id, Buffer.concat(m.some(4, number)));
  return Buffer.concat([tag(m, id, 0), number()]);
}

/** Fields come in any order and any number of times. */
function encodeMessage(m: Mutator, type: Type): Buffer {
  const fields = type.fieldsArray;
  return m.damageOrder(
    m.some(7, () =>
      fields.length === 0 || m.chance(0.15) ? unknownField(m) : encodeField(m, m.pick(fields)),
    ),
  );
}

/** A message in a form that does not depend on the decoder. `own` gives the names of the fields in a native message. */
function normalize(type: Type, message: Values, own?: MessageType<Fields>): unknown[] {
  return type.fieldsArray.map((field) => {
    const slot = own?.slots.find((one) => one.tag >>> 3 === field.id);
    const value = message[slot?.name ?? field.name];
    if (field.map) return mapOf(value as object);
    const one = (item: unknown): unknown => {
      if (field.resolvedType instanceof protobuf.Type)
        return item === undefined || item === null
          ? null
          : normalize(field.resolvedType, item as Values, slot?.type as MessageType<Fields> | undefined);
      if (field.type === 'string' || field.type === 'bytes')
        return Buffer.from(item as string).toString('hex');
      // The decoders hold most 64-bit fields as numbers.
      return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(item)));
    };
    return field.repeated ? listOf(value as unknown[] | AckIdList).map(one) : one(value);
  });
}

function listOf(list: unknown[] | AckIdList): unknown[] {
  return Array.isArray(list)
    ? list
    : Array.from({ length: ackIdCount(list) }, (_, at) => ackIdText(list, at));
}

function mapOf(map: object): unknown {
  if (!Array.isArray(map)) return map instanceof Map ? map : new Map(Object.entries(map));
  return new Map(
    (map as AttributeView[]).map(({ key, value }) => [
      Buffer.from(key).toString(),
      Buffer.from(value).toString(),
    ]),
  );
}

/** The oracle is protobufjs: a valid message must be accepted, and any input that both accept must decode alike. */
function compare(
  m: Mutator,
  [type, bytes]: readonly [Type, Buffer],
  ours: object,
  own?: MessageType<Fields>,
): boolean {
  if (ours instanceof Error) {
    ok(m.isDamaged, ours);
    return false;
  }
  if (m.isDamaged && OVERFLOWING_VARINT.test(bytes.toString('latin1'))) return true;
  const theirs = attempt(Error, () => type.decode(bytes));
  if (theirs instanceof Error) ok(m.isDamaged, theirs);
  else
    deepEqual(
      normalize(type, ours as Values, own),
      normalize(type, theirs as object as Values),
      `${type.name} differs: ${bytes.toString('hex', 0, 500)}`,
    );
  return true;
}

export const nativeProtobuf: FuzzCase = (m) => {
  const [name, own] = m.pick(NATIVE_TYPES);
  const type = NATIVE.lookupType(`kubemq.${name}`);
  const bytes = encodeMessage(m, type);
  return compare(
    m,
    [type, bytes],
    attempt(MalformedMessage, () => own.decode(bytes)),
    own,
  );
};

export const pubSubProtobuf: FuzzCase = (m) => {
  const name = `${m.pick(PUB_SUB_REQUESTS)}Request` as const;
  const type = PUB_SUB.lookupType(name);
  const bytes = encodeMessage(m, type);
  return compare(
    m,
    [type, bytes],
    attempt(MalformedMessage, () => HOT_CODECS[`google.pubsub.v1.${name}`].decode(bytes)),
  );
};
