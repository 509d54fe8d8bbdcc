import { afterEach, expect, it } from 'vitest';
import type { AmqpConfig } from '../../../src/connectors/amqp/config.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';
import { call, get } from './management-call.ts';

const running: AmqpServer[] = [];

async function start(config: Partial<AmqpConfig> = {}): Promise<AmqpServer> {
  const server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0, ...config } });
  running.push(server);
  return server;
}

afterEach(async () => {
  for (const server of running.splice(0)) await server.stop();
});

const ALL = { configure: '.*', write: '.*', read: '.*' };

/**
 * Logs in as a user and declares a queue. Returns the first refusal, or the declaration's answer.
 */
async function declares(server: AmqpServer, user: string, password: string, vhost = '/'): Promise<string> {
  const raw = await RawAmqp.open(server.port, { user: [user, password], vhost });
  const answer = await raw.declare(`of.${user}`);
  await raw.close();
  return answer.slice(0, 16);
}

it('the caller who creates the first user keeps access, can grant permissions, and stays until deleted', async () => {
  const server = await start();
  expect((await call(server, 'PUT', 'users/app', { password: 's', tags: '' })).status).toBe(201);
  expect(await get(server, 'users/without-permissions')).toMatchObject([{ name: 'app' }]);
  expect((await call(server, 'PUT', 'permissions/%2F/app', ALL)).status).toBe(201);
  expect(await get(server, 'users/without-permissions')).toEqual([]);
  expect(await declares(server, 'app', 's')).toBe('queue.declare-ok');
  expect(await declares(server, 'guest', 'guest')).toBe('queue.declare-ok');
  expect(await declares(server, 'guest', 'other')).toBe('CONN 403 ACCESS_');
  expect(await declares(server, 'somebody', 'else')).toBe('CONN 403 ACCESS_');
  await call(server, 'PUT', 'users/boss', { password: 'b', tags: 'administrator' });
  expect((await call(server, 'DELETE', 'users/guest', undefined, 'boss:b')).status).toBe(204);
  expect((await call(server, 'GET', 'overview')).status).toBe(401);
});

it('that caller is stored with the name and password of the request', async () => {
  const server = await start();
  await call(server, 'PUT', 'users/app', { password: 's', tags: '' }, 'root:secret');
  expect((await call(server, 'GET', 'overview', undefined, 'root:secret')).status).toBe(200);
  expect((await call(server, 'GET', 'overview', undefined, 'root:guess')).status).toBe(401);
  expect((await call(server, 'GET', 'overview')).status).toBe(401);
});

it('without any user, the caller is listed with all permissions, which can be stored', async () => {
  const server = await start();
  expect(await get(server, 'users')).toMatchObject([{ name: 'guest', tags: ['administrator'] }]);
  expect(await get(server, 'users/guest')).toMatchObject({ name: 'guest' });
  expect(await get(server, 'permissions/%2F/guest')).toEqual({ user: 'guest', vhost: '/', ...ALL });
  expect(await get(server, 'users/guest/permissions')).toHaveLength(1);
  expect((await call(server, 'PUT', 'permissions/%2F/guest', ALL)).status).toBe(201);
  const again = { password: 'new', tags: 'administrator' };
  expect((await call(server, 'PUT', 'users/guest', again)).status).toBe(204);
  expect(await declares(server, 'guest', 'new')).toBe('queue.declare-ok');
  expect(await declares(server, 'guest', 'guest')).toBe('CONN 403 ACCESS_');
});

it('importing definitions without an administrator does not lock the caller out', async () => {
  const server = await start();
  const users = [{ name: 'app', password: 's', tags: '' }];
  const permissions = [{ user: 'app', vhost: '/', ...ALL }];
  expect((await call(server, 'POST', 'definitions', { users, permissions })).status).toBe(204);
  expect(await declares(server, 'app', 's')).toBe('queue.declare-ok');
  expect((await call(server, 'GET', 'overview')).status).toBe(200);
});

it('the creator of a virtual host has all permissions in it until they are changed', async () => {
  const server = await start();
  await call(server, 'PUT', 'users/boss', { password: 'b', tags: 'administrator' });
  const asBoss = (method: string, path: string, input?: unknown) =>
    call(server, method, path, input, 'boss:b');
  expect((await asBoss('PUT', 'vhosts/made', {})).status).toBe(201);
  expect((await asBoss('POST', 'definitions', { vhosts: [{ name: 'brought' }] })).status).toBe(204);
  for (const vhost of ['made', 'brought']) {
    expect((await asBoss('GET', `vhosts/${vhost}/permissions`)).body).toEqual([
      { user: 'boss', vhost, ...ALL },
    ]);
    expect(await declares(server, 'boss', 'b', vhost)).toBe('queue.declare-ok');
  }
  await asBoss('DELETE', 'permissions/made/boss');
  expect((await asBoss('PUT', 'vhosts/made', { description: 'again' })).status).toBe(204);
  expect((await asBoss('GET', 'vhosts/made/permissions')).body).toEqual([]);
});

it('users of the configuration are listed with all permissions', async () => {
  const server = await start({ users: [{ name: 'guest', password: 'guest' }] });
  expect(await get(server, 'vhosts/%2F/permissions')).toEqual([{ user: 'guest', vhost: '/', ...ALL }]);
});
