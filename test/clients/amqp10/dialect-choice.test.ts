import { once } from 'node:events';
import rhea, { type EventContext } from 'rhea';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { as, of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer, urlOf, type ConnectorName } from '../../support/broker/server.ts';
import { data, LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';
import type { WireOptions } from '../../support/protocol-helpers/amqp10-wire.ts';
import { freePort } from '../../support/harness/free-port.ts';

const USERS = [{ name: 'alice', password: 'secret' }];
const KEYS = [{ name: 'root', key: 'c2VjcmV0' }];

async function start(
  given: NonNullable<ConfigOverrides['connectors']> = {},
  connectors: readonly ConnectorName[] = ['native', 'amqp', 'service-bus'],
) {
  const serviceBus = { queues: [{ name: 'orders' }], ...given.serviceBus };
  const config = { connectors: { ...given, serviceBus, amqp10: { enable: true, ...given.amqp10 } } };
  const running = await startServer({ connectors, config, alone: true });
  onTestFinished(() => running.stop(0));
  const connect = (options: WireOptions = {}, listener = 'amqp') =>
    LinkClient.connect(running.address(listener).port, options);
  return { running, connect };
}

async function get<T>(running: RunningBroker, listener: string, path: string): Promise<T> {
  const headers = listener === 'api' ? {} : { authorization: `Basic ${btoa('guest:guest')}` };
  return (await (await fetch(urlOf(running, listener) + path, { headers })).json()) as T;
}

async function listeners(running: RunningBroker): Promise<string[]> {
  const { connections } = await get<{ connections: { protocol: string }[] }>(
    running,
    'api',
    '/api/v1/connections',
  );
  return connections.map(({ protocol }) => protocol).sort();
}

describe('the dialect of a link', () => {
  it('follows its address, and each dialect lists the connections that use it', async () => {
    const { running, connect } = await start({ amqp: { managementEnable: true, managementPort: 0 } });
    const client = await connect({ containerId: 'mixed' });
    expect(as.text(client.wire.opened?.fields(9).get('product'))).toBe('RabbitMQ');
    const native = await client.receiver('queues/orders');
    expect(await listeners(running)).toEqual(['native-amqp10']);
    const rabbit = await client.receiver('orders');
    expect(await listeners(running)).toEqual(['amqp', 'native-amqp10']);
    expect(await get(running, 'amqp-management', '/api/connections')).toMatchObject([
      { protocol: 'AMQP 1-0', user: 'guest', vhost: '/', container_id: 'mixed' },
    ]);
    const relay = await client.sender(undefined);
    const addresses = ['queues/orders', '/queues/orders'];
    await Promise.all(
      [...addresses, ...addresses].map((to) => relay.send({ properties: { to }, body: data(to) })),
    );
    expect([...(await native.drain()), ...(await rabbit.drain())].map(({ text }) => text)).toEqual(
      addresses.flatMap((to) => [to, to]),
    );
    await client.close();
    await expect.poll(() => listeners(running)).toEqual([]);
  });

  it('is Service Bus for the whole connection after its mechanism or a link to $cbs', async () => {
    const { running, connect } = await start();
    const [byMechanism, byLink] = [await connect({ sasl: { mechanism: 'MSSBCBS' } }), await connect()];
    await byLink.sender('$cbs');
    await (await byMechanism.sender('orders')).send('bus');
    const [message] = await (await byLink.receiver('orders')).take(1);
    expect(message?.annotations.has('x-opt-sequence-number')).toBe(true);
    await expect(byLink.sender('queues/orders')).rejects.toThrow('amqp:not-found');
    await (await connect()).receiver('orders/$DeadLetterQueue');
    expect(await listeners(running)).toEqual(Array(3).fill('service-bus-amqp'));
  });

  it.each([
    ['kubemq', 'native-amqp10', ['orders', '/queues/orders']],
    ['service-bus', 'service-bus-amqp', ['orders']],
  ] as const)(
    'is %s for ambiguous addresses if the setting says so',
    async (defaultDialect, listener, addresses) => {
      const { running, connect } = await start({ amqp10: { defaultDialect } });
      const client = await connect();
      for (const address of addresses)
        expect(await (await client.sender(address)).send('m')).toEqual({ kind: 'accepted' });
      expect(await listeners(running)).toEqual([listener]);
      expect((await client.manage('PUT', '/queues/rabbit', { durable: of.boolean(true) })).status).toBe(
        '201',
      );
    },
  );

  it("is always KubeMQ's on its own port", async () => {
    const { running, connect } = await start({ amqp10: { port: await freePort() } });
    await (await (await connect({}, 'native-amqp10')).sender('/queues/orders')).send('m');
    expect(await listeners(running)).toEqual(['native-amqp10']);
    expect(await (await (await connect()).receiver('queues/orders')).drain()).toHaveLength(1);
  });

  it("is KubeMQ's on the port that Service Bus opens in place of AMQP 0-9-1", async () => {
    const { running, connect } = await start({}, ['native', 'service-bus']);
    await (await connect({}, 'service-bus-amqp')).sender('orders');
    await (await connect({}, 'service-bus-amqp')).sender('$cbs');
    expect(await listeners(running)).toEqual(['native-amqp10', 'service-bus-amqp']);
  });
});

describe("with RabbitMQ's users", () => {
  it('a client without a login reaches only Service Bus, and a user does not reach the native channels', async () => {
    const { running, connect } = await start({ amqp: { users: USERS }, serviceBus: { keys: KEYS } });
    for (const address of ['/queue/orders', 'queues/orders', undefined])
      await expect((await connect()).sender(address)).rejects.toThrow('connection amqp:unauthorized-access');
    await expect(connect({ hostname: 'vhost:/' }).then((client) => client.sender('$cbs'))).rejects.toThrow(
      'unauthorized-access',
    );
    await expect(connect(plainLogin('alice', 'wrong'))).rejects.toThrow('SASL failed with code 1');
    await expect.poll(() => listeners(running)).toEqual([]);

    const anonymous = await connect();
    await anonymous.sender('$cbs');
    await expect(anonymous.sender('orders')).rejects.toThrow('link amqp:unauthorized-access');
    const withKey = await connect(plainLogin('root', KEYS[0]!.key));
    expect(await (await withKey.sender('orders')).send('m')).toEqual({ kind: 'accepted' });
    const alice = await connect(plainLogin('alice', 'secret'));
    await alice.sender('/queue/orders');
    await expect(alice.receiver('queues/amqp.default.orders')).rejects.toThrow(
      /link amqp:unauthorized-access.*AUTHENTICATION_ENABLE/,
    );
  });
});

describe("RabbitMQ's dialect", () => {
  it('closes a connection for the management API with the error that makes clients reconnect', async () => {
    const { running, connect } = await start({ amqp: { managementEnable: true, managementPort: 0 } }, [
      'amqp',
    ]);
    const client = await connect();
    const [listed] = await get<{ name: string }[]>(running, 'amqp-management', '/api/connections');
    await fetch(`${urlOf(running, 'amqp-management')}/api/connections/${encodeURIComponent(listed!.name)}`, {
      method: 'DELETE',
      headers: { authorization: `Basic ${btoa('guest:guest')}` },
    });
    expect((await client.end()).message).toContain('amqp:connection:forced: Connection forced: ');
  });

  it('ends the idle links that a new token no longer allows', async () => {
    const amqp = {
      users: [...USERS, { name: 'guest', password: 'guest' }],
      managementEnable: true,
      managementPort: 0,
    };
    const { running, connect } = await start({ amqp }, ['amqp']);
    const put = async (path: string, body: object) => {
      const headers = { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json' };
      const url = `${urlOf(running, 'amqp-management')}/api/${path}`;
      expect((await fetch(url, { method: 'PUT', headers, body: JSON.stringify(body) })).ok).toBe(true);
    };
    await put('users/bob', { password: 'secret', tags: '' });
    await put('permissions/%2F/bob', { configure: '.*', write: '.*', read: '.*' });
    const client = await connect(plainLogin('bob', 'secret'));
    const [kept, lost] = [
      await client.sender('/exchanges/amq.topic'),
      await client.sender('/exchanges/amq.direct'),
    ];
    const receiver = await client.receiver('/queue/q');
    await put('permissions/%2F/bob', { configure: '', write: 'topic', read: '' });
    await client.manage('PUT', '/auth/tokens', Buffer.from('secret'));
    for (const link of [lost, receiver])
      expect((await link.end()).condition).toBe('amqp:unauthorized-access');
    expect(await kept.send('m')).toEqual({ kind: 'released' });
  });

  it.each(['quorum', 'stream'])('fails a send to a deleted queue of the type %s', async (type) => {
    const client = await (await start({}, ['amqp'])).connect();
    await client.manage('PUT', '/queues/q', { arguments: of.stringMap({ 'x-queue-type': of.string(type) }) });
    const sender = await client.sender('/queues/q');
    await client.manage('DELETE', '/queues/q');
    await expect(sender.send('m')).rejects.toThrow('link amqp:resource-deleted');
  });
});

describe('a graceful stop', () => {
  it('tells the client of a connection that two dialects serve', async () => {
    const { running, connect } = await start({}, ['native', 'amqp']);
    const client = await connect();
    for (const address of ['queues/a', '/queue/a', 'events/a']) (await client.receiver(address)).grant(1);
    await running.stop();
    expect((await client.end()).message).toContain('The broker is stopping');
  });

  it.each([
    ['rhea', 'queues/a', 65_535, 'amqp:connection:forced'],
    ['rhea', '/queue/a', 65_535, 'amqp:connection:forced'],
    ['rhea', '/exchanges/amq.topic/a', 65_535, 'amqp:connection:forced'],
    ['Proton', '/queue/a', 32_767, 'amqp:connection:forced'],
    ["RabbitMQ's Python client", '/exchanges/amq.topic/a', 32_767, 'amqp:internal-error'],
  ])(
    'closes a client like %s on %s with the condition that makes it reconnect',
    async (_, address, channelMax, condition) => {
      const { running } = await start({}, ['native', 'amqp']);
      const { port } = running.address('amqp');
      const connection = rhea
        .create_container()
        .connect({ host: '127.0.0.1', port, channel_max: channelMax, reconnect: false });
      connection.on('disconnected', () => undefined);
      await once(connection.open_sender(address), 'sendable');
      const closed = once(connection, 'connection_error') as Promise<[EventContext]>;
      await running.stop();
      expect((await closed)[0].error).toMatchObject({ condition });
    },
  );
});
