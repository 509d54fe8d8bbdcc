import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect } from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';
import { AMQP_LIMITS } from '../../../src/connectors/amqp/config.ts';
import { resourceKey } from '../../../src/connectors/amqp/topology/records.ts';

const SOON = { timeout: 30_000 };
const SHARED = ['amqp.default.amq.gen-*', 'amqp.default.spring.gen-*', 'amqp.default.news'];

const team = (name: string) => {
  const own = [`${name}*`, `amqp.default.${name}*`, `amqp.${name}.*`, `mqtt.${name}/#`];
  const all = [...own, ...SHARED];
  const used = [...all, 'amqp.default.board'];
  return { name, read: used, write: [...used, 'amqp.default.inbox'], manage: all };
};

function useTeams(isolateUsers: boolean) {
  const users = [{ name: 'root', admin: true }, team('payroll'), team('shop'), { name: 'nobody' }];
  const server = useServer({
    config: {
      authentication: {
        enable: true,
        users: users.map((one) => ({ ...one, password: `${one.name}-secret` })),
      },
      authorization: { isolateUsers },
      connectors: { amqp: { managementEnable: true, managementPort: 0 }, stomp: { enable: true } },
      trace: { enable: true, content: true },
    },
  });
  const http = (listener: string, base: string) => async (user: string, line: string, body?: object) => {
    const [method = '', path] = line.split(' ');
    const answer = await fetch(`${urlOf(server(), listener)}${base}${path}`, {
      method,
      headers: {
        authorization: `Basic ${btoa(`${user}:${user}-secret`)}`,
        ...(body && { 'content-type': 'application/json' }),
      },
      body: body ? JSON.stringify(body) : null,
    });
    const isStream = answer.headers.get('content-type')?.includes('ndjson') === true;
    if (isStream) await answer.body?.cancel();
    return { status: answer.status, text: isStream ? '' : await answer.text() };
  };
  const hostOf = (listener: string): string => new URL(urlOf(server(), listener)).host;
  return {
    hostOf,
    api: http('api', '/api/v1/'),
    management: http('amqp-management', '/api/'),
    rest: http('native-rest', '/'),
    amqp: async (user: string, vhost = '') => {
      const connection = await connect(`amqp://${user}:${user}-secret@${hostOf('amqp')}/${vhost}`);
      onTestFinished(() => connection.close().catch(() => undefined));
      return (await connection.createConfirmChannel()).on('error', () => undefined);
    },
    device: async (username: string, clientId: string) => {
      const options = {
        username,
        password: `${username}-secret`,
        clientId,
        clean: false,
        reconnectPeriod: 0,
      };
      const client = await connectAsync(`mqtt://${hostOf('mqtt')}`, options);
      onTestFinished(() => void client.end(true));
      return client;
    },
  };
}

const usual = useTeams(false);
const isolated = useTeams(true);

describe("a team's reply queue", { timeout: 60_000 }, () => {
  it.each([
    ['exclusive', usual, '', { exclusive: true }],
    ['client-named', usual, 'spring.gen-1', { exclusive: true }],
    ['server-named', isolated, '', { durable: true }],
  ])('takes replies from another team and is otherwise closed to it: %s', async (text, on, name, options) => {
    const { api, management, rest, amqp } = on;
    const payroll = await amqp('payroll');
    const shop = await amqp('shop');
    const { queue } = await payroll.assertQueue(name, options);
    const channel = `amqp.default.${queue}`;
    const id = encodeURIComponent(resourceKey('/', queue));
    const secret = `salary-${text}`;
    await shop.assertQueue('shop');
    await shop.assertExchange('shop-events', 'fanout');
    payroll.sendToQueue(queue, Buffer.from(secret));
    await payroll.waitForConfirms();
    shop.sendToQueue(queue, Buffer.from('reply'));
    await shop.waitForConfirms();

    for (const [line, body] of [
      [`GET queues/${channel}/browse`],
      [`GET queues/${channel}/messages`],
      [`GET watch?channel=${channel}`],
      [`POST queues/${channel}/receive`, {}],
      [`POST queues/${channel}/purge`, {}],
      [`POST queues/${channel}/move`, { to: 'amqp.default.shop' }],
      [`POST resources/amqp-queue/${id}/purge`, {}],
      [`DELETE resources/amqp-queue/${id}`],
      ['POST resources/route', { name: 'tap', from: channel, to: 'amqp.default.shop' }],
      ['POST aliases', { alias: 'shop-alias', channel }],
    ] as const)
      expect((await api('shop', line, body)).status, line).toBe(403);
    expect((await management('shop', `POST queues/%2F/${queue}/get`, {})).text).not.toContain(secret);
    const receive = { Channel: channel, ClientID: 'shop', MaxNumberOfMessages: 1 };
    expect((await rest('shop', 'POST queue/receive', receive)).text).toMatch(/denied/i);
    await expect(shop.bindQueue(queue, 'shop-events', '')).rejects.toThrow(/40[35]/);
    await expect((await amqp('shop')).get(queue)).rejects.toThrow(/40[35]/);
    expect((await management('nobody', 'GET queues')).text).not.toContain(queue);

    for (const user of ['payroll', 'root'])
      expect((await api(user, `GET queues/${channel}/browse`)).text).toContain(secret);
    expect(await payroll.deleteQueue(queue)).toEqual({ messageCount: 2 });
    expect((await api('shop', 'GET trace?text=salary')).text).not.toContain(secret);
    expect((await api('payroll', 'GET trace?text=salary')).text).toContain(secret);
  });

  it.each([
    ['channel', usual],
    ['exchange', isolated],
  ])('is private although its name had a %s', async (earlier, { api, amqp, rest }) => {
    const name = `spring.gen-${earlier}`;
    const Channel = `amqp.default.${name}`;
    const payroll = await amqp('payroll');
    if (earlier === 'exchange') await (await amqp('shop')).assertExchange(name, 'fanout');
    else await rest('shop', 'POST queue/send', { Channel, ClientID: 'shop', Body: 'eA==' });
    const { messageCount } = await payroll.assertQueue(name, { exclusive: true });
    expect(messageCount).toBe(earlier === 'channel' ? 1 : 0);
    expect((await api('shop', `GET queues/${Channel}/browse`)).status).toBe(403);
    expect((await api('payroll', `GET queues/${Channel}/browse`)).status).toBe(200);
  });

  it('can be shared unless it is exclusive or users are isolated', async () => {
    const { queue } = await (await usual.amqp('payroll')).assertQueue('');
    expect(await (await usual.amqp('shop')).get(queue)).toBe(false);
  });

  it('does not lock others out of an exchange of the same name', async () => {
    const payroll = await usual.amqp('payroll');
    await payroll.assertExchange('news', 'fanout');
    await (await usual.amqp('shop')).assertQueue('news', { exclusive: true });
    await expect(payroll.bindQueue((await payroll.assertQueue('')).queue, 'news', '')).resolves.toEqual({});
  });
});

describe('with isolated users, coming first', { timeout: 60_000 }, () => {
  const { api, amqp, device } = isolated;
  const queued = async (id: string): Promise<string> =>
    (await api('root', `GET queues/mqtt.~session.${id}/browse`)).text;

  it("does not take another team's MQTT client id", async () => {
    const first = await device('shop', 'door');
    await device('shop', 'door~payroll');
    const door = await device('payroll', 'door');
    await door.subscribeAsync('payroll/door', { qos: 1 });
    await door.endAsync();
    await (await device('payroll', 'desk')).publishAsync('payroll/door', 'open-up', { qos: 1 });
    expect(await queued('door~payroll')).toContain('open-up');
    await first.publishAsync('shop/door', '', { qos: 1 });

    await api('root', 'DELETE resources/mqtt-session/door');
    await device('payroll', 'door');
    await expect.poll(() => queued('door~payroll'), SOON).not.toContain('open-up');
  });

  it('does not take a session that was prepared for another team', async () => {
    await api('root', 'POST resources/mqtt-session', {
      name: 'safe',
      subscriptions: [{ filter: 'payroll/safe' }],
    });
    await device('shop', 'safe');
    await device('payroll', 'safe');
    expect((await api('root', 'GET resources/mqtt-session/safe')).text).toContain('"user":"payroll"');
  });

  it('does not let a sender take the name of an AMQP queue', async () => {
    await expect((await amqp('shop')).assertQueue('inbox', { exclusive: true })).rejects.toThrow('403');
  });

  it('does not let a user without Manage make the name of an exchange private', async () => {
    await (await amqp('root')).assertExchange('board', 'fanout');
    await expect((await amqp('shop')).assertQueue('board', { exclusive: true })).rejects.toThrow('403');
  });

  it('gives a route its name, and no other team a way to change it', async () => {
    const ends = (user: string) => ({ from: `${user}-in`, to: `${user}-out` });
    const create = (user: string) => api(user, 'POST resources/route', { name: 'copy', ...ends(user) });
    expect((await create('payroll')).status).toBe(201);
    for (const { status } of [
      await create('shop'),
      await api('shop', 'PATCH resources/route/copy', ends('shop')),
      await api('shop', 'DELETE resources/route/copy'),
    ])
      expect([403, 404, 409]).toContain(status);
    expect(JSON.parse((await api('root', 'GET resources/route/copy')).text).definition).toMatchObject(
      ends('payroll'),
    );
  });

  it('writes a refused virtual host to the audit log', async () => {
    await expect(isolated.amqp('shop', 'elsewhere')).rejects.toThrow();
    const { entries } = JSON.parse((await api('root', 'GET audit?type=denied')).text) as Json<'AuditList'>;
    expect(entries[0]).toMatchObject({ user: 'shop', detail: expect.stringContaining('amqp.elsewhere.*') });
  });

  it("does not create another team's virtual host", async () => {
    await expect(amqp('shop', 'payroll')).rejects.toThrow();
    await api('shop', 'POST resources/amqp-queue', { vhost: 'payroll', name: 'any' });
    expect((await isolated.management('root', 'GET vhosts')).text).not.toContain('payroll');
    await amqp('payroll', 'payroll');
  });
});

describe('the audit log', { timeout: 60_000 }, () => {
  const { api, management, rest, hostOf } = usual;
  const audited = async (type: string): Promise<string[]> =>
    (JSON.parse((await api('root', `GET audit?type=${type}`)).text) as Json<'AuditList'>).entries.map(
      ({ detail }) => detail,
    );

  it('has moves, backups and settings, and nothing that has failed', async () => {
    for (const name of ['one', 'two'])
      await api('root', `POST queues/${name}/messages`, { messages: [{ body: 'x' }] });
    await api('root', 'POST queues/one/move', { to: 'two' });
    await api('root', 'POST queues/one/move', { to: 'missing' });
    await api('root', 'PUT trace/settings', { enable: true, content: true });
    await api('root', 'POST backups', {});
    expect((await audited('resource')).slice(0, 3)).toEqual([
      'POST /api/v1/backups',
      'PUT /api/v1/trace/settings enable=true content=true',
      'POST /api/v1/queues/one/move to two',
    ]);
  });

  it('has looks at messages and exports, without the text of a search', async () => {
    await api('root', 'POST queues/seen/messages', { messages: [{ body: 'x' }] });
    await api('root', 'GET queues/seen/browse');
    await api('root', 'GET trace?text=a-secret&channel=seen');
    await api('root', 'GET watch?channel=seen');
    await management('root', 'GET definitions');
    await rest('root', 'POST queue/receive', { Channel: 'seen', MaxNumberOfMessages: 1, IsPeak: true });
    expect((await audited('read')).slice(0, 5).sort()).toEqual([
      'GET /api/definitions',
      'GET /api/v1/queues/seen/browse',
      'GET /api/v1/trace channel=seen',
      'GET /api/v1/watch channel=seen',
      'ReceiveQueueMessages seen',
    ]);
  });

  it("has a Kafka group's resets, but not its progress", async () => {
    const sasl = { mechanism: 'plain', username: 'root', password: 'root-secret' } as const;
    const kafka = new Kafka({ brokers: [hostOf('kafka')], sasl, logLevel: logLevel.NOTHING });
    await api('root', 'POST resources/kafka-topic', { name: 'pay', partitions: 1 });
    const consumer = kafka.consumer({ groupId: 'books', maxWaitTimeInMs: 50 });
    onTestFinished(() => consumer.disconnect());
    await consumer.subscribe({ topic: 'pay' });
    await consumer.run({ autoCommit: false, eachMessage: async () => undefined });
    const commit = (offset: string) => consumer.commitOffsets([{ topic: 'pay', partition: 0, offset }]);
    await commit('1');
    await commit('2');
    expect((await audited('resource')).join()).not.toContain('books');
    await commit('0');
    await consumer.disconnect();
    await api('root', 'POST resources/kafka-group/books/reset-offsets', { to: 'latest', dryRun: true });
    await api('root', 'POST resources/kafka-group/books/reset-offsets', { to: 'earliest' });
    expect((await audited('resource')).slice(0, 2)).toEqual([
      'POST /api/v1/resources/kafka-group/books/reset-offsets to=earliest',
      'OffsetCommit books',
    ]);
  });
});

describe.each([
  ['shared', usual],
  ['isolated', isolated],
])("a team's virtual host on a broker with %s users", { timeout: 60_000 }, (_, { api, management, amqp }) => {
  const policy = (pattern: string, definition: object = { 'max-length': 5 }) => ({ pattern, definition });

  it("takes that team's policies, and nothing else that an administrator sets", async () => {
    await (await amqp('shop', 'shop')).assertQueue('orders');
    await management('root', 'PUT vhosts/payroll', {});
    await (await amqp('root', 'shop')).assertQueue('', { exclusive: true });
    expect((await management('shop', 'PUT policies/shop/all', policy('.*'))).status).toBe(201);
    expect((await management('shop', 'GET queues/shop/orders')).text).toContain('"policy":"all"');
    const deadLetters = policy('^later', { 'dead-letter-exchange': 'amq.fanout' });
    expect((await management('shop', 'PUT policies/shop/later', deadLetters)).status).toBe(201);
    expect(JSON.parse((await management('shop', 'GET policies/shop')).text)).toHaveLength(2);
    const shovel = { 'src-uri': 'amqp:///payroll', 'src-queue': 'a', 'dest-uri': 'amqp:///shop' };
    for (const [user, line, channel, body] of [
      ['payroll', 'PUT policies/shop/all', 'amqp.shop.*', policy('.*')],
      ['payroll', 'DELETE policies/shop/all', 'amqp.shop.*'],
      ['shop', 'PUT policies/%2F/part', 'amqp.default.*', policy('^shop')],
      ['shop', 'PUT policies/shop.eu/all', 'amqp.shop%2Eeu.*', policy('.*')],
      ['shop', 'PUT operator-policies/shop/all', 'amqp', policy('.*')],
      ['shop', 'PUT parameters/operator_policy/shop/all', 'amqp', { value: policy('.*') }],
      ['shop', 'PUT parameters/shovel/shop/tap', 'amqp', { value: shovel }],
      ['shop', 'PUT vhost-limits/shop/max-queues', 'amqp', { value: -1 }],
      ['shop', 'PUT users/mine', 'amqp', { password: 'p', tags: 'administrator' }],
      ['shop', 'PUT permissions/shop/shop', 'amqp', { configure: '.*', write: '.*', read: '.*' }],
      ['shop', 'POST definitions/shop', 'amqp', {}],
      ['shop', 'DELETE vhosts/shop', 'amqp'],
    ] as const)
      expect(await management(user, line, body), line).toEqual({
        status: 401,
        text: expect.stringContaining(`read, write and manage on '${channel}'`),
      });
    for (const name of ['all', 'later'])
      expect((await management('shop', `DELETE policies/shop/${name}`)).status).toBe(204);
  });

  it("takes no policy of the team's on another team's queue behind an alias", async () => {
    await api('root', 'POST resources/native-queue', { name: 'payroll-runs' });
    await api('root', 'POST aliases', { alias: 'amqp.shop.runs', channel: 'payroll-runs' });
    await (await amqp('root', 'shop')).assertQueue('runs');
    await management('root', 'PUT policies/shop/theirs', policy('^runs'));
    for (const [line, body] of [
      ['PUT policies/shop/mine', policy('.*')],
      ['PUT policies/shop/theirs', policy('^orders')],
      ['DELETE policies/shop/theirs'],
    ] as const)
      expect((await management('shop', line, body)).text, line).toContain("access to queue 'runs'");
  });
});

it("limits the number of a team's policies", { timeout: 60_000 }, async () => {
  const { management } = usual;
  const policy = { vhost: 'payroll', pattern: '^none', definition: { 'max-length': 5 } };
  const policies = Array.from({ length: AMQP_LIMITS.teamPolicies }, (_, i) => ({ ...policy, name: `p${i}` }));
  await management('root', 'POST definitions', { policies });
  expect((await management('payroll', 'PUT policies/payroll/more', policy)).text).toContain('its limit of');
  expect((await management('payroll', 'PUT policies/payroll/p0', policy)).status).toBe(204);
  expect((await management('root', 'PUT policies/payroll/more', policy)).status).toBe(201);
});

describe('a user without a right in a virtual host', { timeout: 60_000 }, () => {
  const { api, management, hostOf } = usual;

  it('connects to it in any protocol without creating it, and must reconnect when it gets one', async () => {
    const added = await api('root', 'POST users', { name: 'late', read: ['sqs.a|b'] });
    const { password } = (JSON.parse(added.text) as Json<'UserWithSecret'>).secret!;
    const connection = await connect(`amqp://late:${password}@${hostOf('amqp')}/typo`);
    const closed = new Promise((resolve) => connection.on('error', () => undefined).once('close', resolve));
    const portOf = (listener: string) => Number(hostOf(listener).split(':')[1]);
    const links = await LinkClient.connect(portOf('amqp'), {
      ...plainLogin('late', password),
      hostname: 'vhost:typo10',
    });
    const stomp = connectTcp(portOf('stomp'), '127.0.0.1');
    onTestFinished(() => [links.wire.stream, stomp].forEach((stream) => stream.destroy()));
    stomp.write(`CONNECT\naccept-version:1.2\nhost:typo-stomp\nlogin:late\npasscode:${password}\n\n\0`);
    expect(String(await once(stomp, 'data'))).toMatch(/^CONNECTED/);
    await management('nobody', 'PUT queues/typo-http/any', {});
    await api('nobody', 'POST resources/amqp-queue', { vhost: 'typo-api', name: 'any' });
    expect((await management('root', 'GET connections')).text).toContain('"vhost":"typo10"');
    expect((await management('root', 'GET vhosts')).text).not.toContain('typo');

    await api('root', 'PATCH users/late', { grant: { manage: ['amqp.typo.*'] } });
    await closed;
    await (await connect(`amqp://late:${password}@${hostOf('amqp')}/typo`)).close();
    expect((await management('root', 'GET vhosts')).text).toContain('"name":"typo"');
  });
});
