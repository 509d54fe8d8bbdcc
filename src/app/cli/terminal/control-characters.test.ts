import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { urlOf, useServer } from '../../../../test/support/broker/server.ts';
import { SystemClock } from '../../../base/clock.ts';
import { channelName } from '../../../core/channel-name.ts';
import { runProgram } from '../program.ts';

const server = useServer({ connectors: [] });
const TEXT = 'a\u001b]0;title\u0007\u009b2J\u202e\rb';
const CONTROL = /(?!\n)[\p{Cc}\u202e]/u;

/** Standard output and standard error together. */
async function run(args: readonly string[], outIsTerminal = true): Promise<string> {
  let printed = '';
  await runProgram(args, {
    environment: { POLYMQ_API: urlOf(server(), 'api') },
    out: (text) => (printed += text),
    error: (text) => (printed += text),
    outIsTerminal,
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  return printed;
}

async function store(name: string): Promise<void> {
  const { broker } = server();
  const [channel, log] = [channelName(name), channelName(`${name}-log`)];
  await broker.change([
    { do: 'create-queue', channel, ifMissing: true },
    { do: 'create-log', channel: log, ifMissing: true },
  ]);
  const message = {
    id: `${TEXT}\nid`,
    clientId: TEXT,
    tags: new Map([[TEXT, TEXT]]),
    body: Buffer.from(TEXT),
  };
  await broker.send([{ ...message, channel }], { form: 'send' });
  await broker.append([{ ...message, channel: log }]);
}

describe("the CLI shows a client's control characters as text", () => {
  it.each([
    ['peek', 'q\u202e'],
    ['peek', 'q\u202e', '--json'],
    ['receive', 'q\u202e'],
    ['receive', 'q\u202e', '--json'],
    ['tail', 'q\u202e-log', '--json'],
    ['queues', 'list'],
    ['queues', 'list', '--json'],
    ['logs', 'list'],
    ['channels', 'list'],
    ['purge', 'q\u202e'],
    ['peek', 'missing\u202e'],
    [`--${TEXT}`],
  ])('%j %j %j', async (...args) => {
    await store('q\u202e');
    const printed = await run(args);
    expect(printed).not.toMatch(CONTROL);
    expect(printed).toContain(String.raw`\u202e`);
  });

  it('keeps each message on one line in peek and tail', async () => {
    await store('lines');
    expect((await run(['peek', 'lines'])).trimEnd().split('\n')).toHaveLength(2);
    expect(await run(['tail', 'lines-log'])).toMatch(/ {2}a·\]0;title··2J··b\n$/);
  });

  it('writes a body to a pipe unchanged, and JSON with its exact values', async () => {
    await store('piped');
    expect(JSON.parse(await run(['peek', 'piped', '--json'], false))).toMatchObject({
      id: `${TEXT}\nid`,
      body: TEXT,
    });
    expect(await run(['receive', 'piped'], false)).toBe(`${TEXT}\n`);
  });
});
