// The requests that kubemqctl makes on the API port.
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { startDev, type DevBroker } from '../../support/broker/dev.ts';

const JSON_TYPE = { 'content-type': 'application/json' };

async function send({ url }: DevBroker, path: string, ...bodies: string[]): Promise<void> {
  const body = JSON.stringify({ messages: bodies.map((one) => ({ body: one })) });
  expect((await fetch(url('api', `/api/v1/${path}`), { method: 'POST', headers: JSON_TYPE, body })).ok).toBe(
    true,
  );
}

function attach({ url }: DevBroker, query: string, headers = {}) {
  const socket = new WebSocket(url('api', `/v1/stats/attach?${query}`).replace('http', 'ws'), { headers });
  onTestFinished(() => socket.on('error', () => undefined).terminate());
  const texts: string[] = [];
  socket.on('open', () => socket.send('start')).on('message', (data: Buffer) => texts.push(data.toString()));
  return { socket, texts };
}

describe("kubemqctl's requests", () => {
  it('list the queues and the Events Store channels', async () => {
    const dev = await startDev();
    await send(dev, 'queues/jobs/messages', 'a', 'b');
    await send(dev, 'logs/audit/events', 'a', 'b', 'c');
    const list = async (kind: string): Promise<unknown> =>
      (await fetch(dev.url('api', `/v1/stats/${kind}`))).json();
    expect(await list('queues')).toMatchObject({
      error: false,
      data: { total: 1, queues: [{ name: 'jobs', messages: 2 }] },
    });
    expect(await list('events_stores')).toMatchObject({
      data: { queues: [{ name: 'audit', messages: 3, first_sequence: 1, last_sequence: 3 }] },
    });
  });

  it('attach to a channel of one kind, consume nothing, and learn of a stop', async () => {
    const dev = await startDev();
    await send(dev, 'queues/jobs/messages', 'before');
    const { socket, texts } = attach(dev, 'channel=jobs&kind=queue');
    await once(socket, 'message');
    await send(dev, 'logs/jobs/events', 'logged');
    await send(dev, 'queues/jobs/messages', 'after');
    await vi.waitFor(() => expect(texts).toHaveLength(2), 30_000);
    expect([texts[0], JSON.parse(texts[1] ?? '')]).toMatchObject(['Broker connected.', { body: 'after' }]);
    expect(await (await fetch(dev.url('api', '/api/v1/queues/jobs'))).text()).toContain('"ready":2');
    const closed = once(socket, 'close');
    await dev.running.stop();
    await closed;
  });

  it('free the watch when the client leaves', async () => {
    const dev = await startDev();
    // Twice the number of watches that may be open.
    for (let i = 0; i < 64; i++) {
      const { socket } = attach(dev, 'channel=jobs&kind=queue');
      await once(socket, 'message');
      socket.close();
      await once(socket, 'close');
    }
  });

  it.each([
    ['channel=jobs&kind=topic', {}, {}, 400],
    ['channel=jobs&kind=queue', { origin: 'https://example.invalid' }, {}, 403],
    [
      'channel=jobs&kind=queue',
      {},
      {
        AUTHENTICATION_ENABLE: 'true',
        AUTHENTICATION_USERS: '[{"name":"a","password":"a-secret","admin":true}]',
      },
      401,
    ],
  ])('are refused for %s with %j and %j', async (query, headers, variables, status) => {
    const { socket } = attach(await startDev(variables), query, headers);
    expect(String((await once(socket, 'error'))[0])).toContain(`response: ${status}`);
  });

  it('leave a request that offers HTTP/2 an ordinary one', async () => {
    const dev = await startDev();
    const headers = { ...JSON_TYPE, connection: 'upgrade', upgrade: 'h2c' };
    const sent = request(dev.url('api', '/api/v1/queues/jobs/messages'), { method: 'POST', headers });
    const [answer] = (await once(sent.end('{"messages":[{"body":"a"}]}'), 'response')) as [IncomingMessage];
    answer.destroy();
    expect(answer.statusCode).toBe(201);
  });
});
