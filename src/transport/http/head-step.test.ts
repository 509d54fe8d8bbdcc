import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { allowInternalErrors } from '../../../test/support/harness/internal-errors.ts';
import { SystemClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { createGrpcListener } from '../../../test/support/harness/listeners.ts';
import { inOrder, type HeadStep } from './head-step.ts';
import { DEFAULT_HTTP_LIMITS } from '../http1/limits.ts';
import { HttpListener } from '../../../test/support/harness/listeners.ts';
import type { WholeRequest } from './whole-request.ts';

const common = { host: '127.0.0.1', port: 0, clock: new SystemClock(), log: silentLog };
const handlers = {
  handle: (request: WholeRequest): void => request.reply(200, [], `<${request.body.toString()}>`),
  refuseOversize: (request: WholeRequest): void => request.reply(413, [], ''),
};

const decide: HeadStep = (request) => {
  if (request.url === '/broken') throw new Error('broken');
  if (request.url === '/closed') request.reply(401, [], '<refused>');
  return undefined;
};
const mark: HeadStep = (request) => {
  request.addHeaders(['X-Seen', 'yes']);
  return undefined;
};
const later: HeadStep = () => new Promise((resolve) => setImmediate(resolve));
const STEPS = [
  ['a synchronous step', inOrder(mark, decide)],
  ['an asynchronous step', inOrder(inOrder(mark, later), decide)],
] as const;

async function http1(head: HeadStep): Promise<{ socket: Socket; until: (text: string) => Promise<string> }> {
  const listener = new HttpListener({ ...common, ...handlers, limits: DEFAULT_HTTP_LIMITS, head });
  onTestFinished(() => listener.stop());
  const socket = connect(await listener.start(), '127.0.0.1').on('error', () => undefined);
  let received = '';
  socket.on('data', (chunk) => (received += chunk.toString()));
  const until = async (text: string): Promise<string> => {
    while (!received.includes(text)) await once(socket, 'data');
    return received;
  };
  return { socket, until };
}

const post = (path: string, length: number, more = ''): string =>
  `POST ${path} HTTP/1.1\r\nHost: h\r\n${more}Content-Length: ${length}\r\n\r\n`;

describe.each(STEPS)('the head step, with %s', (_, head) => {
  it('answers before the HTTP/1.1 body arrives, discards it and serves the next request', async () => {
    const { socket, until } = await http1(head);
    socket.write(post('/closed', 5));
    expect(await until('<refused>')).toMatch(/^HTTP\/1.1 401 .*X-Seen: yes.*keep-alive/s);
    socket.write(`12345${post('/open', 2)}ok`);
    expect(await until('<ok>')).not.toContain('12345');
  });

  it('keeps pipelined answers in order when the client has closed its side', async () => {
    allowInternalErrors(/Error: broken/);
    const { socket, until } = await http1(head);
    socket.end(`${post('/open', 1)}a${post('/closed', 1)}b${post('/broken', 0)}${post('/open', 1)}c`);
    expect((await until('<c>')).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['200', '401', '500', '200']);
  });

  it('sends 100 Continue only for a request that passed', async () => {
    const { socket, until } = await http1(head);
    socket.write(post('/open', 2, 'Expect: 100-continue\r\n'));
    await until('100 Continue');
    socket.write(`ok${post('/closed', 2, 'Expect: 100-continue\r\n')}`);
    const received = await until('<refused>');
    expect(received.match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['100', '200', '401']);
    expect(received).toContain('Connection: close');
  });

  it('answers before the HTTP/2 body arrives', async () => {
    const plain = { ...handlers, bodyBytesMax: 4_000_000, head };
    const listener = createGrpcListener({ ...common, maxReceiveBytes: 1000, plain });
    onTestFinished(() => listener.stop());
    const session = connectHttp2(`http://127.0.0.1:${await listener.listen()}`).on('error', () => undefined);
    const refused = session.request({ ':method': 'POST', ':path': '/closed' });
    expect((await once(refused, 'response'))[0]).toMatchObject({ ':status': 401, 'x-seen': 'yes' });
    const passed = session.request({ ':method': 'POST', ':path': '/open' }).end(Buffer.alloc(3_000_000));
    expect((await once(passed, 'response'))[0]).toMatchObject({
      'content-length': '3000002',
      'x-seen': 'yes',
    });
    session.destroy();
  });
});
