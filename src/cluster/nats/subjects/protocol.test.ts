import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteWriter } from '../../../base/bytes.js';
import { ProtocolReader, writeLine, writePublish } from './protocol.js';

const CAPACITY = 256;

/** What a reader hears of `text` when it comes in pieces of these sizes, over and over. */
function heard(text: string, sizes: readonly number[] = [Infinity]): string[] {
  const all: string[] = [];
  const reader = new ProtocolReader(CAPACITY, {
    info: (json) => all.push(`info ${json}`),
    message: (payload) => all.push(`message ${payload.toString('latin1')}`),
    noResponders: (subject) => all.push(`unheard ${subject}`),
    ping: () => all.push('ping'),
    pong: () => all.push('pong'),
    error: (words) => all.push(`error ${words}`),
  });
  const bytes = Buffer.from(text, 'latin1');
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const piece = bytes.subarray(at, at + (sizes[turn % sizes.length] as number));
    // As a plain socket reads, and as one with TLS.
    const taken = turn % 2 === 0 ? piece.copy(reader.room) : piece.length;
    if (turn % 2 === 0) reader.filled(taken);
    else reader.push(piece);
    at += taken;
  }
  return all;
}

const payloadOf = (minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom('\r', '\n', ' ', 'M', '1', '\xff'), minLength, maxLength, size: 'max' });
const HEADERS = 'NATS/1.0\r\nA: b\r\n\r\n';

/** What a server says, and what is to be heard of it. */
const operation = fc.oneof(
  fc.constantFrom<readonly [string, ...string[]]>(
    ['PING\r\n', 'ping'],
    ['PONG\r\n', 'pong'],
    ['+OK\r\n'],
    ['INFO {"a":1} \r\n', 'info {"a":1} '],
    ["-ERR 'Slow Consumer'\r\n", "error 'Slow Consumer'"],
    ['HMSG p.bus.a.7 1 16 16\r\nNATS/1.0 503\r\n\r\n\r\n', 'unheard p.bus.a.7'],
  ),
  payloadOf(0, 200).map((text) => [`MSG a.1 1 ${text.length}\r\n${text}\r\n`, `message ${text}`]),
  payloadOf(0, 200).map((text) => [`MSG a.1 1 b.22 ${text.length}\r\n${text}\r\n`, `message ${text}`]),
  payloadOf(0, 99).map((text) => [
    `HMSG a 1 b ${HEADERS.length} ${HEADERS.length + text.length}\r\n${HEADERS}${text}\r\n`,
    `message ${text}`,
  ]),
  payloadOf(CAPACITY, 3 * CAPACITY).map((text) => [
    `MSG a 1 ${text.length}\r\n${text}\r\n`,
    `error Skipped an oversized message of ${text.length} bytes`,
  ]),
);

describe('what a NATS server says', () => {
  it('is heard the same however it is cut', () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 2 * CAPACITY }), { minLength: 1 });
    fc.assert(
      fc.property(fc.array(operation, { maxLength: 30 }), sizes, (operations, cuts) => {
        const text = operations.map(([said]) => said).join('');
        const expected = operations.flatMap((one) => one.slice(1));
        expect(heard(text, cuts)).toEqual(expected);
        expect(heard(text, [1])).toEqual(expected);
      }),
    );
  });

  it('may fill the buffer to its last byte', () => {
    const text = 'x'.repeat(CAPACITY - 'MSG a 1 nnn\r\n\r\n'.length);
    expect(heard(`PING\r\nMSG a 1 ${text.length}\r\n${text}\r\n`)).toEqual(['ping', `message ${text}`]);
  });

  it.each([
    ['another protocol', 'HTTP/1.1 400 Bad Request\r\n'],
    ['a size that is no number', 'MSG a 1 1x\r\n'],
    ['a size below zero', 'MSG a 1 -1\r\n'],
    ['no size', 'MSG a 1 \r\n'],
    ['an empty line', '\n'],
    ['a line without an end', 'INFO '.padEnd(CAPACITY, 'x')],
  ])('is refused with %s', (_what, text) => {
    expect(() => heard(text)).toThrow(RangeError);
  });
});

it('what a client says has its lengths in bytes', () => {
  const w = new ByteWriter(4);
  writeLine(w, 'CONNECT {"pass":"€€€€"}');
  writePublish(w, 'a.b c', Buffer.from('€'), Buffer.from('xy'));
  expect(w.buffer.toString('utf8', 0, w.length)).toBe('CONNECT {"pass":"€€€€"}\r\nPUB a.b c 5\r\n€xy\r\n');
});
