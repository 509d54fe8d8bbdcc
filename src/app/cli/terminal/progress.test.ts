import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { CALL_MESSAGES_MAX } from '../messages/message-commands.ts';
import { runProgram } from '../program.ts';

const clock = new ManualClock();
const QUEUE = { channel: 'from', ready: 2 * CALL_MESSAGES_MAX + 5, delayed: 0, inFlight: 0 };
/** What a line of progress is put over. */
const CLEAR = '\r\u001b[K';

let server: Server;
beforeEach(async () => {
  server = createServer((request, response) => {
    let text = '';
    request.on('data', (chunk: Buffer) => (text += chunk.toString()));
    request.on('end', () => {
      // Each call takes its time, so that the next one is worth a new line.
      clock.advance(1000);
      const { max = 0, messages = [] } = JSON.parse(text === '' ? '{}' : text) as {
        max?: number;
        messages?: readonly unknown[];
      };
      const isMove = request.url?.endsWith('/move') === true;
      const results = messages.map((_message, place) => ({ id: String(place), sequence: place + 1 }));
      response.end(JSON.stringify(isMove ? { moved: max } : { ...QUEUE, results }));
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(() => {
  server.close();
});

async function run(
  interactive: boolean,
  ...args: readonly string[]
): Promise<{ out: string; error: string }> {
  let out = '';
  let error = '';
  const lines = Buffer.from('x\n'.repeat(QUEUE.ready));
  const code = await runProgram(args, {
    environment: { POLYMQ_API: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    out: (text) => (out += text),
    error: (text) => (error += text),
    interactive,
    input: () => Readable.from([lines]),
    clock,
  });
  expect(code).toBe(0);
  return { out, error };
}

describe('long work', () => {
  it.each([
    [
      ['move', 'from', 'to'],
      `moved: 1000 of 2005|moved: 2000 of 2005|moved: 2005 of 2005|`,
      '2005 messages moved to to',
    ],
    [['send', 'to', '--lines'], `sent: 1000|sent: 2000|sent: 2005|`, '2005 messages sent to to'],
  ])('%j tells a terminal how far it is, and takes that away', async (args, shown, result) => {
    const { out, error } = await run(true, ...args);
    expect(error.split(CLEAR).slice(1).join('|')).toBe(shown);
    expect(out).toBe(`${result}\n`);
  });

  it.each([[['move', 'from', 'to']], [['send', 'to', '--lines']]])(
    '%j is silent in logs and pipes',
    async (args) => {
      expect((await run(false, ...args)).error).toBe('');
    },
  );
});
