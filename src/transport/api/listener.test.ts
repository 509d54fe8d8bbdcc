import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { DEFAULT_HTTP_LIMITS } from '../http1/limits.ts';
import { ApiListener, lazyApp, type ApiListenerOptions } from './listener.ts';
import { createFastify } from './fastify.ts';
import { isUpgrade } from './upgrades.ts';

const OPTIONS: ApiListenerOptions = {
  host: '127.0.0.1',
  port: 0,
  clock: new ManualClock(),
  log: silentLog,
  connectionsMax: 10,
  kindOfGet: () => 'read',
};

it("refuses unfinished headers after the data ports' timeout", async () => {
  const served = Promise.withResolvers<Server>();
  const listener = new ApiListener(OPTIONS, ({ socket }, response) => {
    served.resolve((socket as Socket & { readonly server: Server }).server);
    response.end();
  });
  const port = await listener.start();
  onTestFinished(() => listener.stop());
  await fetch(`http://127.0.0.1:${port}/`);
  const server = await served.promise;
  expect(server).toMatchObject({
    headersTimeout: DEFAULT_HTTP_LIMITS.headersTimeoutMs,
    connectionsCheckingInterval: 1000,
  });
  // Node measures this timeout with a clock that no test can move.
  server.headersTimeout = 1;
  const client = connect(port, '127.0.0.1');
  await once(client, 'connect');
  client.write('GET /health HTTP/1.1\r\nHo');
  expect(await text(client)).toMatch(/^HTTP\/1.1 408 /);
});

it('builds an application again at the next request if that has failed', async () => {
  let attempts = 0;
  const serve = lazyApp(silentLog, async () => {
    if (++attempts === 1) throw new Error('not now');
    return { app: createFastify({}).get('/', () => 'built') };
  });
  const listener = new ApiListener(OPTIONS, serve);
  const url = `http://127.0.0.1:${await listener.start()}/`;
  onTestFinished(() => listener.stop());
  await expect(fetch(url)).rejects.toThrow();
  expect(await (await fetch(url)).text()).toBe('built');
});

it.each([
  ['no body', '', 'true'],
  ['an empty body', 'Content-Length: 0\r\n', 'true'],
  ['a body that never comes', 'Content-Length: 1\r\n', 'false'],
  ['a chunked body that never comes', 'Transfer-Encoding: chunked\r\n', 'false'],
])('answers a WebSocket handshake with %s, and upgrades only without a body', async (_, header, upgraded) => {
  const listener = new ApiListener({ ...OPTIONS, webSocketPath: '/watch' }, (request, response) => {
    response.writeHead(401, { connection: 'close', 'x-upgraded': String(isUpgrade(request)) }).end();
  });
  const client = connect(await listener.start(), '127.0.0.1');
  onTestFinished(() => listener.stop());
  client.write(
    `GET /watch HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n${header}\r\n`,
  );
  expect(await text(client)).toMatch(new RegExp(`^HTTP/1.1 401 .*x-upgraded: ${upgraded}`, 's'));
});
