import { Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startServer, urlOf } from '../../support/broker/server.js';

const FILE = { users: ['ops', 'guest'].map((name) => ({ name, password: name, tags: 'administrator' })) };
const SECURED = { enable: true, users: [{ name: 'root', password: 'root-secret', admin: true }] };

/** Until it is restored, every new loopback connection reports the address of another machine. */
function pretendRemote() {
  const spy = vi
    .spyOn(Socket.prototype as unknown as { _getpeername(): object }, '_getpeername')
    .mockReturnValue({ address: '192.0.2.1', family: 'IPv4', port: 1 });
  onTestFinished(() => spy.mockRestore());
  return spy;
}

it.each([
  ['configuration', true, 200],
  ['guest:guest', true, 200],
  ['ops:ops', true, 401],
  ['ops:ops', false, 200],
  ['root:root-secret', false, 401],
  ['migration', false, 401],
  ['configuration and migration', true, 401],
])(
  'after an import by %s with guestLoopbackOnly=%s, a remote guest gets %i',
  async (by, guestLoopbackOnly, status) => {
    const inlineDefinitions = by.includes('configuration') ? [FILE] : [];
    const server = await startServer({
      connectors: ['amqp'],
      alone: true,
      config: {
        connectors: {
          amqp: { managementEnable: true, managementPort: 0, guestLoopbackOnly, inlineDefinitions },
        },
        ...(by.startsWith('root') && { authentication: SECURED }),
      },
    });
    onTestFinished(() => server.stop(0));
    const call = async (login: string, url: string, body?: object) => {
      const headers = {
        authorization: `Basic ${btoa(login)}`,
        'content-type': 'application/json',
        connection: 'close',
      };
      return (await fetch(url, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) }))
        .status;
    };
    const api = `${urlOf(server, 'amqp-management')}/api`;
    if (by.includes('migration'))
      await call('ops:ops', `${urlOf(server, 'api')}/api/v1/migrations/rabbitmq/import`, {
        definitions: JSON.stringify(FILE),
      });
    const remote = pretendRemote();
    if (by.includes(':')) await call(by, `${api}/definitions`, FILE);
    expect(await call('ops:ops', `${api}/users`)).toBe(200);
    expect(await call('guest:guest', `${api}/users`)).toBe(status);
    remote.mockRestore();
    expect(await call('guest:guest', `${api}/users`)).toBe(200);
  },
  60_000,
);
