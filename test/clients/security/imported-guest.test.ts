import { Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { attempt, ENTRANCES } from './entrances.ts';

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
  ['configuration', true, 401],
  ['configuration', false, 200],
  ['guest:guest', true, 401],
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
        // `pretendRemote` changes only the sockets of this thread.
        io: { threads: 0 },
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

const GUEST = { name: 'guest', password: 'guest', token: 'guest', signingKey: 'guest' };
const OPS = { name: 'ops', password: 'ops', token: 'ops', signingKey: 'ops' };
const listed = [GUEST, OPS].map(({ name, password }) => ({ name, password }));
const permissions = FILE.users.map(({ name }) => ({
  user: name,
  vhost: '/',
  configure: '.*',
  write: '.*',
  read: '.*',
}));

// In the cluster's suite, a node forwards these connections.
it.each<[string, object, object?]>([
  ['the list of users', { users: listed }],
  [
    'the list of a broker with users',
    { users: listed },
    { users: listed.map(({ name }) => ({ name, admin: true })) },
  ],
  ['the initial password', { initialPassword: 'guest', users: listed.slice(1) }],
  ["the configuration's definitions", { inlineDefinitions: [{ ...FILE, permissions }] }],
  ['the creation of the first user', {}],
])(
  'a guest from %s stays on loopback at every entrance',
  async (source, amqp, authentication) => {
    const management = { managementEnable: true, managementPort: 0, webSocketEnable: true, webSocketPort: 0 };
    const server = await startServer({
      connectors: ['amqp', 'service-bus'],
      config: {
        connectors: { amqp: { ...management, ...amqp }, stomp: { enable: true, webSocketEnable: true } },
        ...(authentication && { authentication }),
      },
    });
    onTestFinished(() => server.stop(0));
    if (source.includes('first user'))
      for (const [path, body] of [
        ['users/ops', { password: 'ops', tags: 'administrator' }],
        ['permissions/%2F/ops', permissions[0]],
      ] as const)
        await fetch(`${urlOf(server, 'amqp-management')}/api/${path}`, {
          method: 'PUT',
          headers: {
            authorization: `Basic ${btoa('guest:guest')}`,
            'content-type': 'application/json',
            connection: 'close',
          },
          body: JSON.stringify(body),
        });
    const entrances = ENTRANCES.filter(({ name }) => /^(AMQP|STOMP)/.test(name));
    const outcomesOf = async (person: typeof GUEST, tried = entrances) => [
      ...new Set(await Promise.all(tried.map((one) => attempt(server, one, person)))),
    ];
    expect(await outcomesOf(GUEST)).toEqual(['in']);
    pretendRemote();
    expect(await outcomesOf(OPS)).toEqual(['in']);
    const otherDialect = ENTRANCES.filter(({ name }) => name === "Service Bus on AMQP's port");
    expect(await outcomesOf(GUEST, [...entrances, ...otherDialect])).toEqual(['refused']);
  },
  120_000,
);
