import { deepEqual, equal, ok } from 'node:assert/strict';
import { FrameError, FrameParser } from '../../src/connectors/amqp/stomp/wire/frame-parser.ts';
import { headerLine, type Frame } from '../../src/connectors/amqp/stomp/wire/frame.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

const LIMITS = { headBytes: 512, headers: 8, bodyBytes: 256 };

function randomFrame(m: Mutator): { frame: Frame; bytes: Buffer } {
  const text = (): string => m.some(5, () => m.pick(['a', ':', '\\', '\n', '\r', ' ', 'é', '✓'])).join('');
  const headers = new Map(m.some(m.damages() ? 40 : 6, (index) => [`${text()}${index}`, text()]));
  const body = m.bytes(m.damages() ? 600 : 200);
  if (body.includes(0) || m.chance(0.5))
    headers.set('content-length', String(m.damageNumber(body.length, 32)));
  const command = m.pick(['SEND', 'ACK', m.word(8)]);
  const lines = [
    `${command}\n`,
    ...[...headers].map(([name, value]) => headerLine(name, value, '1.2')),
    '\n',
  ];
  const head = lines.map((line) => (m.chance(0.2) ? line.replace('\n', '\r\n') : line));
  const heartbeats = m.some(2, () => m.pick(['\n', '\r\n'])).join('');
  const parts = [heartbeats, ...head, body, '\0'].map((part) => m.damageBytes(Buffer.from(part)));
  return { frame: { command, headers, body }, bytes: m.damageOrder(parts) };
}

function parse(pieces: readonly Buffer[]): { frames: Frame[]; isAccepted: boolean } {
  const parser = new FrameParser(LIMITS);
  const frames: Frame[] = [];
  const failure = attempt(FrameError, () => {
    for (const piece of pieces) {
      parser.push(piece);
      for (let frame = parser.next(); frame !== undefined; frame = parser.next()) frames.push(frame);
      ok(parser.pendingBytes <= LIMITS.headBytes + LIMITS.bodyBytes);
    }
  });
  return { frames, isAccepted: failure === undefined && parser.pendingBytes === 0 };
}

/** However the bytes are cut, the parser gives the same frames, holds no more than one frame, and reads valid ones exactly. */
export const stompFrames: FuzzCase = (m) => {
  const sent = m.some(5, () => randomFrame(m));
  const bytes = Buffer.concat(sent.map((one) => one.bytes));
  const whole = parse([bytes]);
  deepEqual(parse(m.split(bytes)), whole);
  if (!m.isDamaged) {
    equal(whole.isAccepted, true);
    deepEqual(
      whole.frames,
      sent.map((one) => one.frame),
    );
  }
  return whole.isAccepted;
};
