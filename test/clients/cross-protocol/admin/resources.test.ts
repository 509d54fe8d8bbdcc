import { once } from 'node:events';
import { createConnection } from 'node:net';
import { ReceiveMessageCommand, SendMessageCommand } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ChannelName } from '../../../../src/core/channel-name.ts';
import { AdminApi, pathOf } from '../../../support/protocol-helpers/admin-api.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { SdkClients } from '../../../support/protocol-helpers/sdk-clients.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';

const MEMORY = { alone: true, config: { store: { engine: 'memory' } } } as const;
const WITH_CLOCK = { ...MEMORY, config: { ...MEMORY.config, testApi: { enable: true } } } as const;
/** Long enough for a queue's consumers to be missed. */
const A_MINUTE = { advanceMs: 60_000 };
const PATIENT = { timeout: 30_000 };

describe('the resource list with 2,000 queues', () => {
  const server = useServer(WITH_CLOCK);
  const names = Array.from({ length: 2000 }, (_, i) => `q${String((i * 7919) % 2000).padStart(4, '0')}`);

  it('sorts, searches and pages over all of them', async () => {
    const api = new AdminApi(server());
    await server().broker.change(names.map((name) => ({ do: 'create-queue', channel: name as ChannelName })));
    await api.create('sqs-queue', { name: 'Orders' });
    await api.send('q1999', 3);
    await api.send('q1500', 5);
    await api.send('sqs.Orders');

    expect(await api.names('role=queue&sort=ready&order=desc&max=4')).toEqual([
      'q1500',
      'q1999',
      'Orders',
      'q0000',
    ]);
    expect(await api.names('kind=native-queue&sort=name&order=desc&max=2')).toEqual(['q1999', 'q1998']);
    expect(await api.names('protocol=native&offset=900&max=1000')).toEqual(names.toSorted().slice(900, 1900));
    expect(await api.names('sort=ready&max=1')).toEqual(['q0000']);
    expect(await api.call('GET', 'resources?search=oRDers&sort=ready')).toMatchObject({
      resources: [{ channel: 'sqs.Orders', stats: { ready: 1 } }],
      total: 1,
      counts: { 'sqs-queue': 1, 'native-queue': 0 },
      totals: { ready: 1 },
    });
    expect(await api.names('search=sqs.ord')).toEqual(['Orders']);

    await api.call('POST', 'test/clock', A_MINUTE);
    const topology = await api.topology('max=10');
    expect(topology).toMatchObject({ total: 2001, truncated: true, nodes: { length: 10 } });
    expect(topology.nodes.slice(0, 3).map(({ id }) => id)).toEqual([
      'sqs-queue:Orders',
      'native-queue:q1500',
      'native-queue:q1999',
    ]);
  });

  it.each([
    ['sort=size', '400 sort: must be one of name'],
    ['protocol=pigeon', "400 There is no protocol 'pigeon'"],
    ['sort=name&kind=box', "400 There are no resources of the kind 'box'"],
    ['sort=name&after=x', '400 after: cannot be combined'],
  ])('rejects %s', async (query, error) => {
    await expect(new AdminApi(server()).names(query)).rejects.toThrow(error);
  });
});

describe('one resource', () => {
  const server = useServer(WITH_CLOCK);

  it('is created, read and deleted, for every kind', async () => {
    const api = new AdminApi(server());
    const definitions = {
      'sqs-queue': { name: 'all' },
      'sns-topic': { name: 'all' },
      'sns-subscription': { topic: 'all', queue: 'all' },
      'scheduler-group': { name: 'all' },
      'scheduler-schedule': {
        name: 'all',
        group: 'all',
        expression: 'at(2150-01-01T00:00:00)',
        target: { queue: 'all' },
      },
      'pubsub-topic': { name: 'all' },
      'pubsub-subscription': { name: 'all', topic: 'all' },
      'amqp-exchange': { name: 'all/x', type: 'topic' },
      'amqp-queue': { name: 'all.q' },
      'amqp-binding': { source: 'all/x', destination: 'all.q', routingKey: '.'.repeat(255) },
      'amqp-shovel': {
        name: 'all',
        value: {
          'src-uri': 'amqp://',
          'src-queue': 'all.q',
          'dest-uri': 'amqp://',
          'dest-exchange': 'amq.fanout',
        },
      },
      'kafka-topic': { name: 'all' },
      'eventbridge-bus': { name: 'all' },
      'eventbridge-archive': { name: 'all', bus: 'all' },
      'eventbridge-destination': {
        name: 'all',
        url: 'http://127.0.0.1:1/',
        auth: { basic: { username: 'a', password: 'b' } },
      },
      'eventbridge-rule': {
        name: 'all',
        bus: 'all',
        pattern: { source: ['shop'] },
        targets: [{ queue: 'all' }],
      },
      'servicebus-queue': { name: 'all' },
      'servicebus-topic': { name: 'all/topic' },
      'servicebus-subscription': { name: 'all', topic: 'all/topic' },
      'servicebus-rule': { name: 'all', topic: 'all/topic', subscription: 'all', sqlFilter: '1 = 1' },
      'mqtt-session': { name: 'all', subscriptions: [{ filter: 'all/#' }] },
      'mqtt-shared-subscription': { name: 'all', filter: 'all/+' },
      'mqtt-retained': { name: 'other/one', payload: 'x' },
      'native-queue': { name: 'all' },
      'native-log': { name: 'all-log' },
      alias: { alias: 'all-alias', channel: 'sqs.all' },
      route: { name: 'all', from: 'all-log', to: 'sqs.all' },
    };
    const { kinds } = await api.call<{ kinds: { kind: string; actions: string[] }[] }>(
      'GET',
      'resource-kinds',
    );
    const creatable = kinds.filter(({ actions }) => actions.includes('create')).map(({ kind }) => kind);
    expect(creatable).toEqual(Object.keys(definitions).sort());
    const paths: string[] = [];
    for (const [kind, definition] of Object.entries(definitions))
      paths.unshift(pathOf(kind, (await api.create(kind, definition)).id));
    for (const path of paths) {
      expect(await api.call('GET', path)).toMatchObject({ problems: [] });
      await api.call('DELETE', path);
      await expect(api.call('GET', path)).rejects.toThrow('404');
    }
  });

  it("accepts the defaults and the bounds that its kind's fields state", async () => {
    const api = new AdminApi(server());
    type Field = { path: string[]; type: string; default?: unknown; min?: number; max?: number };
    const { kinds } = await api.call<{ kinds: { kind: string; fields: Field[] }[] }>('GET', 'resource-kinds');
    const { definition } = await api.create('sqs-queue', { name: 'bounds.fifo' });
    const fields = kinds.find(({ kind }) => kind === 'sqs-queue')?.fields ?? [];
    const attributes = fields.filter((one) => one.path[0] === 'attributes' && one.default !== undefined);
    expect(definition).toMatchObject({
      attributes: Object.fromEntries(attributes.map((one) => [one.path[1], String(one.default)])),
    });
    for (const { path, min = 0, max = 0 } of attributes.filter(({ type }) => type === 'number')) {
      const set = (value: number): Promise<unknown> =>
        api.call('PATCH', pathOf('sqs-queue', 'bounds.fifo'), { attributes: { [path[1] ?? '']: value } });
      for (const value of [min, max]) await set(value);
      for (const value of [min - 1, max + 1]) await expect(set(value)).rejects.toThrow('400');
    }
  });

  it('counts the two subscriptions of a topic, and links both ways', async () => {
    const api = new AdminApi(server());
    await api.create('sns-topic', { name: 'news' });
    await api.create('pubsub-topic', { name: 'news' });
    for (const name of ['news-a', 'news-b']) {
      await api.create('sqs-queue', { name });
      await api.create('sns-subscription', { topic: 'news', queue: name });
      await api.create('pubsub-subscription', { name, topic: 'news' });
    }
    const subscription = { relation: 'source', direction: 'in' };
    for (const kind of ['sns-topic', 'pubsub-topic'])
      expect(await api.get(kind, 'news')).toMatchObject({
        subscriptions: 2,
        related: [subscription, subscription],
      });
    expect(await api.call('GET', 'resources?role=topic&search=news')).toMatchObject({
      resources: [
        {
          subscriptions: 2,
          addresses: { name: expect.stringMatching(/^projects\/.+\/topics\/news$/) as string },
        },
        { subscriptions: 2 },
      ],
    });
    expect(await api.get('sqs-queue', 'news-a')).toMatchObject({
      related: [{ relation: 'target', direction: 'in', kind: 'sns-subscription' }],
    });
  });

  it('has a URL that an SDK can use, and counts and purges its messages', async () => {
    const api = new AdminApi(server());
    const { sqs } = new SdkClients(server());
    const { url: QueueUrl } = (await api.create('sqs-queue', { name: 'work' }))['addresses'] as {
      url: string;
    };
    expect(QueueUrl).toBe(`${urlOf(server(), 'aws')}/000000000000/work`);
    for (const DelaySeconds of [0, 0, 900])
      await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: 'x', DelaySeconds }));
    await sqs.send(new ReceiveMessageCommand({ QueueUrl, VisibilityTimeout: 900 }));
    expect(await api.get('sqs-queue', 'work')).toMatchObject({
      stats: { ready: 1, delayed: 1, inFlight: 1 },
    });
    expect(await api.call('POST', `${pathOf('sqs-queue', 'work')}/purge`)).toEqual({
      purged: { ready: 1, delayed: 1, inFlight: 0 },
    });
    sqs.destroy();
  });

  it('keeps the other fields of a Pub/Sub structure when one changes', async () => {
    const api = new AdminApi(server());
    await api.create('pubsub-topic', { name: 'retried' });
    const retryPolicy = { minimumBackoff: '2s', maximumBackoff: '30s' };
    await api.create('pubsub-subscription', { name: 'retried', topic: 'retried', retryPolicy });
    const path = pathOf('pubsub-subscription', 'retried');
    expect(await api.call('PATCH', path, { retryPolicy: { minimumBackoff: '5s' } })).toMatchObject({
      definition: { retryPolicy: { minimumBackoff: '5s', maximumBackoff: '30s' } },
    });
    expect(await api.call('PATCH', path, { retryPolicy: null })).not.toHaveProperty('definition.retryPolicy');
  });

  it('is refused as its protocol would refuse it', async () => {
    const api = new AdminApi(server());
    await expect(api.create('sqs-queue', { name: 'no spaces' })).rejects.toThrow('400');
    await expect(api.call('POST', 'resources/sqs-queue')).rejects.toThrow('400');
    await expect(api.create('amqp-binding', { source: 'nowhere', destination: 'nothing' })).rejects.toThrow(
      '404',
    );
    await expect(api.call('DELETE', pathOf('amqp-exchange', '%2F/amq%2Etopic'))).rejects.toThrow('403');
    await expect(api.call('POST', `${pathOf('amqp-exchange', '%2F/amq%2Etopic')}/purge`)).rejects.toThrow(
      'not a queue',
    );
  });

  it('lists and deletes a queue that a send to a misspelt name created', async () => {
    const api = new AdminApi(server());
    await api.send('sqs.ordres');
    expect(await api.names('kind=stray-queue&sort=name')).toEqual(['sqs.ordres']);
    expect(await api.get('stray-queue', 'sqs.ordres')).toMatchObject({ problems: [{ code: 'stray' }] });
    await api.call('DELETE', pathOf('stray-queue', 'sqs.ordres'));
    expect(await api.names('search=ordres')).toEqual([]);
  });

  it('is managed from the command line', async () => {
    const run = async (line: string): Promise<string> => {
      const { code, out, error } = await runCli(server(), line.split(' '));
      return `${code} ${out}${error}`;
    };
    expect(await run('resources kinds sqs-queue')).toMatch(/attributes.VisibilityTimeout +number +30/);
    expect(await run('resources create amqp-queue cli.jobs --set x-message-ttl=600000')).toContain(
      'arguments.x-message-ttl: 600000',
    );
    expect(
      await run('resources create amqp-binding amq.topic -s destination=cli.jobs -s routingKey=12'),
    ).toContain('routingKey: 12');
    expect(await run('resources create sqs-queue cli --set tags.team=7')).toContain('tags.team: 7');
    expect(await run('resources update sqs-queue cli --set VisibilityTimeout=5 --json')).toContain(
      '"VisibilityTimeout":"5"',
    );
    await run('send amqp.default.cli.jobs hello');
    expect(await run('resources list CLI --sort ready -n 1')).toMatch(
      /amqp-queue +cli.jobs +1 [^]*2 more resources/,
    );
    await new AdminApi(server()).call('POST', 'test/clock', A_MINUTE);
    expect(await run('topology cli.jobs')).toMatch(
      /! It has 1 message ready and no consumer[^]*-> AMQP queue cli.jobs \[binding 12]/,
    );
    expect(await run('resources history amqp-queue cli.jobs')).toMatch(/^0 TIME +READY.*\n\d{4}-/);
    expect(await run('resources delete amqp-queue cli.jobs')).toMatch(/^2 .*Add --yes/);
    expect(await run('resources purge amqp-queue cli.jobs --yes')).toBe(
      "0 Deleted 1 message from AMQP queue 'cli.jobs'.\n",
    );
    expect(await run('resources delete amqp-queue cli.jobs')).toMatch(
      /^0 Deleted AMQP queue 'cli.jobs'.\nAlso deleted AMQP binding/,
    );
    expect(await run('resources get amqp-queue cli.jobs')).toMatch(/^1 .*There is no amqp-queue/);
  });
});

describe('without the native connector', () => {
  const server = useServer({ ...MEMORY, connectors: [] });

  it('deletes a native queue, and says why it cannot create others', async () => {
    const api = new AdminApi(server());
    await api.send('jobs');
    await api.call('DELETE', pathOf('native-queue', 'jobs'));
    expect(await api.names('role=queue')).toEqual([]);
    await expect(api.create('sqs-queue', { name: 'jobs' })).rejects.toThrow(
      '503 Its connector is not running',
    );
  });
});

describe('connections', () => {
  const server = useServer(MEMORY);

  it('lists an AMQP consumer, and closes it with connection.close', async () => {
    const api = new AdminApi(server());
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`, {
      clientProperties: { connection_name: 'billing' },
    });
    const closed = new Promise((resolve) => connection.on('error', () => undefined).on('close', resolve));
    const channel = await connection.createChannel();
    await channel.assertQueue('jobs');
    await channel.consume('jobs', () => undefined, { consumerTag: 'worker-1' });
    expect(await api.get('amqp-queue', '%2F/jobs')).toMatchObject({
      stats: { consumers: 1 },
      consumers: [{ name: expect.stringContaining('worker-1') as string, kind: 'consumer' }],
    });
    const listed = JSON.parse((await runCli(server(), ['connections', 'BILLING', '--json'])).out) as {
      id: string;
    };
    expect(listed).toMatchObject({ protocol: 'amqp', user: 'guest', consumes: ['amqp.default.jobs'] });
    expect((await runCli(server(), ['connections', 'close', listed.id])).code).toBe(0);
    expect(String(await closed)).toContain('CONNECTION_FORCED - Closed by an administrator');
    await expect.poll(() => api.call('GET', 'connections'), PATIENT).toMatchObject({ total: 0 });
    await expect(api.call('DELETE', `connections/${listed.id}`)).rejects.toThrow('404');
  });

  it.each(['aws', 'gcp', 'kafka', 'native-grpc', 'native-rest'])(
    'lists and closes one of %s',
    async (protocol) => {
      const api = new AdminApi(server());
      const socket = createConnection(server().address(protocol).port, '127.0.0.1')
        .on('error', () => undefined)
        .resume();
      onTestFinished(() => void socket.destroy());
      const closed = new Promise((resolve) => socket.on('close', resolve));
      await once(socket, 'connect');
      const list = (): Promise<{ connections: { id: string }[] }> =>
        api.call('GET', `connections?protocol=${protocol}`);
      await expect
        .poll(list, PATIENT)
        .toMatchObject({ connections: [{ peer: `127.0.0.1:${socket.localPort ?? 0}` }] });
      await api.call('DELETE', `connections/${(await list()).connections[0]?.id ?? ''}`);
      await closed;
    },
  );
});
