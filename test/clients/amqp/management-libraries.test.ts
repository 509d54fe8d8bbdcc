/** What AMQPStorm and rabbit-hole ask of the management API. The statuses and fields are those of RabbitMQ 4.2.5. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { startAmqpServer, type AmqpServer } from './amqp-server.ts';
import { call, get } from './management-call.ts';

async function start(): Promise<AmqpServer> {
  const server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  onTestFinished(() => server.stop());
  return server;
}

const statusOf = async (...request: Parameters<typeof call>): Promise<number> =>
  (await call(...request)).status;
const namesIn = async (server: AmqpServer, path: string): Promise<string[]> =>
  ((await get(server, path)) as { name: string }[]).map(({ name }) => name).sort();

describe('users', () => {
  async function startWithUsers(): Promise<AmqpServer> {
    const server = await start();
    for (const name of ['a', 'b', 'c'])
      await call(server, 'PUT', `users/${name}`, { password: 'p', tags: '', limits: { 'max-channels': 3 } });
    return server;
  }

  it('deletes several at once with their limits, and ignores unknown and repeated names', async () => {
    const server = await startWithUsers();
    const users = ['a', 'b', 'a', 'a', 'unknown'];
    expect(await statusOf(server, 'POST', 'users/bulk-delete', { users })).toBe(204);
    expect(await namesIn(server, 'users')).toEqual(['c', 'guest']);
    expect(await get(server, 'user-limits')).toEqual([{ user: 'c', value: { 'max-channels': 3 } }]);
  });

  it('deletes none if the list is invalid or would leave no user', async () => {
    const server = await startWithUsers();
    for (const users of [undefined, 'a', ['a', 1], ['a', 'b', 'c', 'guest']])
      expect(await statusOf(server, 'POST', 'users/bulk-delete', { users })).toBe(400);
    expect(await namesIn(server, 'users')).toEqual(['a', 'b', 'c', 'guest']);
  });

  it('still serves a user named bulk-delete', async () => {
    const server = await start();
    expect(await statusOf(server, 'PUT', 'users/bulk-delete', { password: 'p', tags: '' })).toBe(201);
    expect(await statusOf(server, 'DELETE', 'users/bulk-delete')).toBe(204);
  });

  it('keeps the limits that an update omits, and stores no user with invalid ones', async () => {
    const server = await startWithUsers();
    await call(server, 'PUT', 'users/a', { password: 'q', tags: '' });
    expect(await get(server, 'users/a')).toMatchObject({ limits: { 'max-channels': 3 } });
    expect(await statusOf(server, 'PUT', 'users/d', { password: 'p', tags: '', limits: { x: 1 } })).toBe(400);
    expect(await statusOf(server, 'GET', 'users/d')).toBe(404);
  });
});

describe('the deletion protection of a virtual host', () => {
  it('refuses a deletion until it is lifted, and survives an update', async () => {
    const server = await start();
    expect(await statusOf(server, 'POST', 'vhosts/shop/deletion/protection')).toBe(404);
    await call(server, 'PUT', 'vhosts/shop', {});
    expect(await get(server, 'vhosts/shop')).toMatchObject({ protected_from_deletion: false });
    expect(await statusOf(server, 'POST', 'vhosts/shop/deletion/protection')).toBe(204);
    await call(server, 'PUT', 'vhosts/shop', { description: 'Orders', protected_from_deletion: false });
    expect(await get(server, 'vhosts/shop')).toMatchObject({
      description: 'Orders',
      protected_from_deletion: true,
      metadata: { protected_from_deletion: true },
    });
    expect(await call(server, 'DELETE', 'vhosts/shop')).toMatchObject({
      status: 412,
      body: { error: 'precondition_failed' },
    });
    expect(await statusOf(server, 'DELETE', 'vhosts/shop/deletion/protection')).toBe(204);
    expect(await statusOf(server, 'DELETE', 'vhosts/shop')).toBe(204);
  });

  it('is exported and imported with the definitions', async () => {
    const source = await start();
    const target = await start();
    await call(source, 'PUT', 'vhosts/shop', {});
    await call(source, 'POST', 'vhosts/shop/deletion/protection');
    await call(target, 'POST', 'definitions', await get(source, 'definitions'));
    expect(await statusOf(target, 'DELETE', 'vhosts/shop')).toBe(412);
  });
});

describe('the node', () => {
  it('names its management port and mechanisms, and checks its health by name', async () => {
    const server = await start();
    const context = { path: '/', port: String(server.ports.get('amqp-management')) };
    expect(await get(server, 'overview')).toMatchObject({
      contexts: [{ ...context, node: 'polymq@localhost' }],
    });
    expect(await get(server, 'nodes/polymq@localhost')).toMatchObject({
      contexts: [context],
      auth_mechanisms: [
        { name: 'PLAIN', enabled: true },
        { name: 'AMQPLAIN', enabled: true },
        { name: 'ANONYMOUS', enabled: true },
        { name: 'EXTERNAL', enabled: false },
      ],
    });
    expect(await get(server, 'healthchecks/node/polymq@localhost')).toEqual({ status: 'ok' });
    expect(await statusOf(server, 'GET', 'healthchecks/node/other')).toBe(404);
  });

  it('confirms only the feature flags that it has', async () => {
    const server = await start();
    expect(await statusOf(server, 'PUT', 'feature-flags/quorum_queue/enable', {})).toBe(204);
    expect(await call(server, 'PUT', 'feature-flags/khepri_db/enable', {})).toEqual({
      status: 400,
      body: { error: 'bad_request', reason: 'unsupported' },
    });
  });

  it('lists the deprecated features, and those that queues use', async () => {
    const server = await start();
    expect(await get(server, 'deprecated-features')).toContainEqual(
      expect.objectContaining({
        name: 'transient_nonexcl_queues',
        deprecation_phase: 'permitted_by_default',
        state: 'permitted',
      }),
    );
    await call(server, 'PUT', 'queues/%2F/durable', { durable: true });
    expect(await get(server, 'deprecated-features/used')).toEqual([]);
    await call(server, 'PUT', 'queues/%2F/transient', { durable: false });
    expect(await namesIn(server, 'deprecated-features/used')).toEqual(['transient_nonexcl_queues']);
  });
});
