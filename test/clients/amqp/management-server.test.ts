import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { ONE_NODE, startAmqpServer, type AmqpServer } from './amqp-server.ts';

async function start(): Promise<{ server: AmqpServer; api: string }> {
  const server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  onTestFinished(() => server.stop());
  return { server, api: `http://127.0.0.1:${String(server.ports.get('amqp-management'))}/api` };
}

it.each(['application/x-www-form-urlencoded', 'text/plain', 'not a type'])(
  'reads JSON that is sent as %s',
  async (type) => {
    const { api } = await start();
    await fetch(`${api}/queues/%2F/a%2525b/`, {
      method: 'PUT',
      headers: { 'content-type': type },
      body: '{"durable":false}',
    });
    const response = await fetch(`${api}/queues?columns=name,durable`);
    expect(response.headers.get('content-type')).toBe('application/json');
    expect(await response.json()).toEqual([{ name: 'a%25b', durable: false }]);
  },
);

it('finishes a running request when it drains', ONE_NODE, async () => {
  const { server, api } = await start();
  const running = request(`${api}/queues/%2F/q`, { method: 'PUT', headers: { expect: '100-continue' } });
  await once(running, 'continue');
  const drained = server.connector.drain(600_000);
  const [response] = (await once(running.end('{}'), 'response')) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(201);
  await drained;
});

it('refuses a body over the limit before it is sent', async () => {
  const { api } = await start();
  const running = request(`${api}/definitions`, { method: 'POST', headers: { 'content-length': 2 ** 28 } });
  running.on('error', () => undefined).flushHeaders();
  const [response] = (await once(running, 'response')) as [IncomingMessage];
  expect([response.statusCode, String(await response.toArray())]).toEqual([
    413,
    expect.stringContaining('"too_large"'),
  ]);
  running.destroy();
});
