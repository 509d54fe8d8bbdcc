import { deepEqual, equal, ok } from 'node:assert/strict';
import { CommandReader } from '../../src/connectors/amqp/wire/command-reader.ts';
import { TABLE_DEPTH_MAX } from '../../src/connectors/amqp/wire/field-table.ts';
import { FrameParser } from '../../src/connectors/amqp/wire/frame-parser.ts';
import {
  CLASS_BASIC,
  FRAME_BODY,
  FRAME_END,
  FRAME_HEADER,
  FRAME_METHOD,
  HEARTBEAT_FRAME,
} from '../../src/connectors/amqp/wire/frames.ts';
import { encodeMethod } from '../../src/connectors/amqp/wire/method-codec.ts';
import { METHODS, shapeOf, type FieldType, type MethodName } from '../../src/connectors/amqp/wire/methods.ts';
import {
  decodeProperties,
  encodeProperties,
  PROPERTY_ORDER,
} from '../../src/connectors/amqp/wire/properties.ts';
import { scanProperties } from '../../src/connectors/amqp/wire/property-scan.ts';
import { ReplyError } from '../../src/connectors/amqp/wire/reply.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

const BODY_BYTES_MAX = 100;
const FRAME_BYTES_MAX = 131_072;
/** Sizes of the table values that have a fixed size, by type tag. */
const VALUE_BYTES = Object.entries({
  t: 1,
  b: 1,
  B: 1,
  s: 2,
  u: 2,
  I: 4,
  i: 4,
  f: 4,
  d: 8,
  l: 8,
  T: 8,
  D: 5,
  V: 0,
});

/** A command as the parser reported it, encoded again: its channel, then its parts. */
type Command = readonly [channel: number, ...parts: (Buffer | number)[]];

const sized = (m: Mutator, lengthBytes: number, bytes: Buffer): Buffer =>
  Buffer.concat([m.damageUint(bytes.length, lengthBytes), bytes]);
const tagged = (m: Mutator, tag: string, bytes: Buffer): Buffer =>
  Buffer.concat([m.damageUint(tag.charCodeAt(0), 1), bytes]);
const shortString = (m: Mutator, text: string): Buffer => sized(m, 1, m.damageBytes(Buffer.from(text)));

/** Arrays and tables inside each other, around the depth limit or deep enough to overflow the stack. */
function deepValue(m: Mutator): Buffer {
  const depth = m.pick([TABLE_DEPTH_MAX - 1, TABLE_DEPTH_MAX, 15_000]);
  const level = Buffer.from(m.pick(['A\0\0\0\0', 'F\0\0\0\0\x01k']));
  const bytes = Buffer.alloc(depth * level.length + 1, level).fill('V', depth * level.length);
  for (let at = 0; at < bytes.length - 1; at += level.length)
    bytes.writeUInt32BE(bytes.length - at - 5, at + 1);
  return bytes;
}

function value(m: Mutator, depth: number): Buffer {
  if (depth === 0 && m.damages()) return deepValue(m);
  if (depth < 3 && m.chance(0.15)) return tagged(m, 'F', table(m, depth + 1));
  if (depth < 3 && m.chance(0.15))
    return tagged(m, 'A', sized(m, 4, Buffer.concat(m.some(3, () => value(m, depth + 1)))));
  if (m.chance(0.3)) return tagged(m, m.pick(['S', 'x']), sized(m, 4, m.bytes(12)));
  const [tag, length] = m.pick(VALUE_BYTES);
  // A NaN or a boolean above 1 would be encoded again as other bytes.
  return tagged(m, tag, m.damageBytes(Buffer.alloc(length, m.below(tag === 't' ? 2 : 255))));
}

function table(m: Mutator, depth: number): Buffer {
  const entries = m.some(3, (index) =>
    Buffer.concat([shortString(m, `${m.word(5)}${index}`), value(m, depth)]),
  );
  return sized(m, 4, m.damageOrder(entries));
}

function field(m: Mutator, type: FieldType | 'timestamp'): Buffer {
  if (type === 'table') return table(m, 0);
  if (type === 'shortstr') return shortString(m, m.word(8) + m.pick(['', 'é']));
  if (type === 'longstr') return sized(m, 4, m.bytes(20));
  if (type === 'longlong' || type === 'timestamp')
    return Buffer.concat([m.damageUint(0, 4), m.damageUint(m.below(2 ** 32), 4)]);
  return type === 'bit'
    ? m.damageUint(m.below(2), 1)
    : m.damageUint(m.below(256), { octet: 1, short: 2, long: 4 }[type]);
}

function method(m: Mutator, name: MethodName): Buffer {
  const { classId, methodId, fields } = shapeOf(name);
  // Consecutive bits share one octet.
  const types = fields
    .map(([, type]) => type)
    .filter((type, at, all) => type !== 'bit' || all[at - 1] !== 'bit');
  return Buffer.concat([
    m.damageUint(classId, 2),
    m.damageUint(methodId, 2),
    ...types.map((type) => field(m, type)),
  ]);
}

function properties(m: Mutator): Buffer {
  const flags = m.below(2 ** 14) << 2;
  const present = PROPERTY_ORDER.filter((_, at) => (flags & (0x8000 >> at)) !== 0);
  return Buffer.concat([m.damageUint(flags, 2), ...present.map(([, type]) => field(m, type))]);
}

function frame(m: Mutator, type: number, channel: number, payload: Buffer): Buffer {
  return Buffer.concat([
    m.damageUint(type, 1),
    m.damageUint(channel, 2),
    sized(m, 4, m.damageBytes(payload)),
    m.damageUint(FRAME_END, 1),
  ]);
}

function command(m: Mutator): { expected: Command; frames: Buffer[] } {
  const channel = 1 + m.below(3);
  const name = m.chance(0.5) ? 'basic.publish' : m.pick(Object.keys(METHODS) as MethodName[]);
  const args = method(m, name);
  const frames = [frame(m, FRAME_METHOD, channel, args), ...m.some(1, () => HEARTBEAT_FRAME)];
  if (name !== 'basic.publish') return { expected: [channel, args], frames };
  const [list, body] = [properties(m), m.bytes(m.pick([0, 10, BODY_BYTES_MAX + 20]))];
  const header = [m.damageUint(CLASS_BASIC, 2), m.damageUint(0, 6), m.damageUint(body.length, 4), list];
  frames.push(frame(m, FRAME_HEADER, channel, Buffer.concat(header)));
  const cut = m.below(body.length + 1);
  for (const piece of [body.subarray(0, cut), body.subarray(cut)])
    if (piece.length > 0) frames.push(frame(m, FRAME_BODY, channel, piece));
  return {
    expected: body.length > BODY_BYTES_MAX ? [channel, args, body.length] : [channel, args, list, body],
    frames,
  };
}

/** The quick scan of a property list must agree with the full decoder. */
function checkProperties(list: Buffer, isValid: boolean): void {
  const scan = attempt(ReplyError, () => scanProperties(list, 0, list.length));
  const all = attempt(ReplyError, () => decodeProperties(list));
  if (all instanceof ReplyError) {
    ok(!isValid, all);
    return;
  }
  if (isValid) deepEqual(encodeProperties(all), list);
  if (scan instanceof ReplyError) throw scan;
  for (const name of ['priority', 'expiration', 'replyTo', 'userId'] as const) equal(scan[name], all[name]);
}

function parse(pieces: readonly Buffer[], isValid: boolean): Command[] {
  const commands: Command[] = [];
  const problems: unknown[] = [];
  const lists: Buffer[] = [];
  const reader = new CommandReader(
    {
      onMethod: (channel, { name, args }) => commands.push([channel, encodeMethod(name, args)]),
      onPublish: (channel, { args }, list, body) => {
        lists.push(list);
        commands.push([channel, encodeMethod('basic.publish', args), list, body]);
      },
      onOversize: (channel, { args }, { size }) =>
        commands.push([channel, encodeMethod('basic.publish', args), size]),
      onError: (caught) => problems.push(caught),
    },
    BODY_BYTES_MAX,
  );
  const parser = new FrameParser(reader);
  parser.setFrameMax(FRAME_BYTES_MAX);
  pieces.some((piece) => attempt(ReplyError, () => parser.push(piece)) instanceof ReplyError);
  for (const problem of problems) if (isValid || !(problem instanceof ReplyError)) throw problem;
  for (const list of lists) checkProperties(list, isValid);
  return commands;
}

export const amqpCommands: FuzzCase = (m) => {
  const sent = [command(m), ...m.some(3, () => command(m))];
  const bytes = m.damageOrder(sent.flatMap(({ frames }) => frames));
  const commands = parse([bytes], !m.isDamaged);
  deepEqual(parse(m.split(bytes), !m.isDamaged), commands);
  if (!m.isDamaged)
    deepEqual(
      commands,
      sent.map(({ expected }) => expected),
    );
  return commands.length === sent.length;
};
