import { connect, type ConfirmChannel, type ConsumeMessage } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { startAmqpServer, type AmqpServer, ONE_NODE } from './amqp-server.ts';
import { call, get } from './management-call.ts';

async function start(): Promise<{ server: AmqpServer; channel: ConfirmChannel }> {
  const server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  const connection = await connect(server.url);
  onTestFinished(async () => {
    await connection.close();
    await server.stop();
  });
  return { server, channel: await connection.createConfirmChannel() };
}

const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 20_000 });

describe('the firehose', () => {
  async function startTracing(): Promise<{
    server: AmqpServer;
    channel: ConfirmChannel;
    traces: ConsumeMessage[];
  }> {
    const { server, channel } = await start();
    const traces: ConsumeMessage[] = [];
    await channel.assertQueue('traces');
    await channel.bindQueue('traces', 'amq.rabbitmq.trace', '#');
    await channel.consume('traces', (message) => void traces.push(message as ConsumeMessage), {
      noAck: true,
    });
    await call(server, 'PUT', 'vhosts/%2F', { tracing: true });
    return { server, channel, traces };
  }

  it("copies publishes and deliveries with RabbitMQ's routing keys and headers", async () => {
    const { channel, traces } = await startTracing();
    await channel.assertQueue('jobs');
    await channel.bindQueue('jobs', 'amq.direct', 'k');
    channel.publish('amq.direct', 'k', Buffer.from('work'), {
      messageId: 'm',
      priority: 3,
      CC: ['c'],
      headers: { a: 1 },
    });
    await channel.waitForConfirms();
    await channel.get('jobs');
    channel.nackAll(true);
    await channel.consume('jobs', () => undefined);
    await eventually(() => expect(traces).toHaveLength(3));
    const headers = {
      exchange_name: 'amq.direct',
      routing_keys: ['k', 'c'],
      properties: { message_id: 'm', priority: 3, headers: { a: 1, CC: ['c'] } },
      node: 'polymq@localhost',
      vhost: '/',
      connection: expect.stringMatching(/^127\.0\.0\.1:\d+ -> 127\.0\.0\.1:\d+$/) as unknown,
      channel: 1,
      user: 'guest',
    };
    expect(
      traces.map(({ fields, properties, content }) => [
        fields.routingKey,
        properties.headers,
        String(content),
      ]),
    ).toEqual([
      ['publish.amq.direct', { ...headers, routed_queues: ['jobs'] }, 'work'],
      ['deliver.jobs', { ...headers, redelivered: 0 }, 'work'],
      ['deliver.jobs', { ...headers, redelivered: 1 }, 'work'],
    ]);
  });

  it('stays on until tracing is set to false', async () => {
    const { server, channel, traces } = await startTracing();
    for (const [body, tracing] of [
      [{ description: 'd' }, true],
      [{ tracing: false }, false],
      [{ tracing: 'true' }, true],
    ] as const) {
      await call(server, 'PUT', 'vhosts/%2F', body);
      expect(await get(server, 'vhosts/%2F')).toMatchObject({ tracing });
      channel.sendToQueue('unrouted', Buffer.from(JSON.stringify(body)));
      await channel.waitForConfirms();
    }
    await eventually(() =>
      expect(traces.map(({ content }) => String(content))).toEqual([
        '{"description":"d"}',
        '{"tracing":"true"}',
      ]),
    );
  });

  it('shortens a routing key that would exceed 255 bytes', async () => {
    const { channel, traces } = await startTracing();
    await channel.assertExchange('é'.repeat(127), 'fanout');
    channel.publish('é'.repeat(127), '', Buffer.alloc(0));
    await eventually(() => expect(traces[0]?.fields.routingKey).toBe(`publish.${'é'.repeat(123)}`));
  });
});

describe('policies of RabbitMQ 4', () => {
  it("answers NServiceBus's checks at start", async () => {
    const { server, channel } = await start();
    await channel.assertQueue('sales', { arguments: { 'x-queue-type': 'quorum' } });
    expect(await get(server, 'feature-flags')).toContainEqual(
      expect.objectContaining({ name: 'stream_queue', state: 'enabled' }),
    );
    const policy = {
      pattern: 'sales',
      'apply-to': 'quorum_queues',
      priority: 100,
      definition: { 'delivery-limit': -1 },
    };
    expect((await call(server, 'PUT', 'policies/%2F/nsb.sales.delivery-limit', policy)).status).toBe(201);
    expect(await get(server, 'queues/%2F/sales')).toMatchObject({
      delivery_limit: 'unlimited',
      effective_policy_definition: policy.definition,
    });
    channel.sendToQueue('sales', Buffer.from('retry me'));
    await channel.waitForConfirms();
    for (let i = 0; i < 25; i++) {
      expect(await channel.get('sales')).not.toBe(false);
      channel.nackAll(true);
    }
  });

  it.each([
    [3, -1, -1, 3],
    [-1, 4, -1, 4],
    [-1, -1, 5, 5],
    [-1, -1, -1, 'unlimited'],
  ])(
    'combines the delivery limits %d, %d and %d of argument, policy and operator policy to %s',
    async (own, user, operator, limit) => {
      const { server, channel } = await start();
      await channel.assertQueue('q', { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': own } });
      await call(server, 'PUT', 'policies/%2F/p', { pattern: '', definition: { 'delivery-limit': user } });
      await call(server, 'PUT', 'operator-policies/%2F/p', {
        pattern: '',
        definition: { 'delivery-limit': operator },
      });
      expect(await get(server, 'queues/%2F/q')).toMatchObject({ delivery_limit: limit });
    },
  );

  it("lets an operator policy override a user's overflow", async () => {
    const { server, channel } = await start();
    await channel.assertQueue('q');
    await call(server, 'PUT', 'policies/%2F/p', { pattern: '', definition: { overflow: 'drop-head' } });
    await call(server, 'PUT', 'operator-policies/%2F/p', {
      pattern: '',
      definition: { overflow: 'reject-publish' },
    });
    expect(await get(server, 'queues/%2F/q')).toMatchObject({
      effective_policy_definition: { overflow: 'reject-publish' },
    });
  });
});

describe('warnings', () => {
  // Each node of a cluster warns by itself.
  it('names each setting without effect once', ONE_NODE, async () => {
    const { server, channel } = await start();
    for (const name of ['a', 'b']) {
      await channel.assertQueue(name, { arguments: { 'x-queue-mode': 'lazy', 'x-max-length': 1 } });
      await channel.assertExchange(name, 'fanout', { arguments: { 'x-cache-size': 1 } });
      await channel.consume(name, () => undefined, { priority: 1, arguments: { 'x-stream-filter': 'f' } });
      await call(server, 'PUT', `policies/%2F/${name}`, {
        pattern: '',
        definition: { 'ha-mode': 'all', expires: 1e9 },
      });
      await call(server, 'PUT', `vhosts/${name}`, { protected_from_deletion: true });
      await call(server, 'PUT', 'global-parameters/mqtt_default_vhosts', { value: {} });
    }
    await channel.assertQueue('c', {
      arguments: { 'x-queue-type': 'quorum', 'x-dead-letter-strategy': 'at-least-once' },
    });
    expect(server.logged.map((line) => /has no effect.*setting: '(.*?)'/s.exec(line)?.[1])).toEqual([
      'x-queue-mode',
      'x-cache-size',
      'x-stream-filter',
      'ha-mode',
      'protected_from_deletion',
      'mqtt_default_vhosts',
      expect.stringContaining('at-least-once, without'),
    ]);
  });

  it('reports once each stored pattern that cannot be matched as written', ONE_NODE, async () => {
    const { server, channel } = await start();
    const store = (kind: string, key: string, value: object): Promise<unknown> =>
      server.broker.change([{ do: 'put', kind, key, value: { vhost: '/', ...value } }]);
    const policy = { definition: { expires: 1e9 }, priority: 0, applyTo: 'queues' };
    await store('amqp.policy', '%2F/huge', { ...policy, name: 'huge', pattern: '((a{1000}){1000}){1000}' });
    await store('amqp.policy', '%2F/slow', { ...policy, name: 'slow', pattern: String.raw`^(a+)+\1$` });
    await store('amqp.permission', 'u/%2F', { user: 'u', configure: '', write: '', read: String.raw`\X` });
    for (const end of ['b', 'c']) await channel.assertQueue('a'.repeat(60) + end);
    expect(server.logged).toEqual([
      expect.stringMatching(/too complex.*huge/s),
      expect.stringMatching(/may not match.*permission: 'read'/s),
      expect.stringMatching(/step limit.*slow/s),
    ]);
  });
});
