import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { right, useRuledServer } from '../security/policy-cases.ts';
import { PATIENT, startKit, topicArn } from '../test-kit/rig.ts';

const NOW = { timeoutMs: 0 };
const ORDERS = { connectors: { aws: { queues: ['orders'], topics: ['signups'] } } };
const saying = (pattern: RegExp) => expect.stringMatching(pattern);

async function start(config: object = ORDERS) {
  const mq = await startKit(config);
  const url = (listener: string, path: string) => `http://127.0.0.1:${mq.ports[listener]}${path}`;
  return {
    ...mq,
    url,
    refusal: (text: string) => mq.waitForMessage({ event: 'refused', text, ...PATIENT }),
    postTo: async (listener: string, path: string, body: unknown, method = 'POST') => {
      const headers = { 'content-type': 'application/json' };
      return (await fetch(url(listener, path), { method, headers, body: JSON.stringify(body) })).text();
    },
    refusals: async () => {
      const answer = await fetch(url('api', '/api/v1/trace?channel=*'));
      const { events } = (await answer.json()) as { events: { event: string }[] };
      return events.filter(({ event }) => event === 'refused');
    },
    /** A channel that the broker may close. */
    channel: async () => {
      const connection = await connect(`amqp://127.0.0.1:${mq.ports['amqp']}`);
      onTestFinished(() => connection.close());
      return (await connection.createConfirmChannel()).on('error', () => undefined);
    },
  };
}

describe('a refused send leaves an event', () => {
  it('for each failed entry of an SQS or SNS batch, and in the Query protocol', async () => {
    const mq = await start();
    const Entries = [
      { Id: 'a', MessageBody: 'A-1' },
      { Id: 'b', MessageBody: 'A-2', DelaySeconds: 9999 },
    ];
    await mq.sqs.sendMessageBatch({ ...mq.queue('orders'), Entries });
    expect(await mq.refusal('A-2')).toMatchObject({
      resource: 'sqs.orders',
      client: 'test',
      reason: saying(/DelaySeconds/),
    });
    await mq.expectNoMessage({ event: 'refused', text: 'A-1', ...NOW });
    await expect(mq.sqs.sendMessageBatch({ ...mq.queue('order'), Entries })).rejects.toThrow();
    expect(await mq.refusal('A-1')).toMatchObject({ resource: 'sqs.order', suggestion: 'sqs.orders' });

    const PublishBatchRequestEntries = [
      { Id: 'a', Message: 'A-3' },
      { Id: 'b', Message: 'A-4', Subject: 'x'.repeat(101) },
    ];
    await mq.sns.publishBatch({ TopicArn: topicArn('signups'), PublishBatchRequestEntries });
    expect(await mq.refusal('A-4')).toMatchObject({ resource: 'sns.signups' });

    const body = new URLSearchParams({ Action: 'SendMessage', MessageBody: 'A-5' });
    await (await fetch(mq.url('aws', '/000000000000/ordres'), { method: 'POST', body })).text();
    expect(await mq.refusal('A-5')).toMatchObject({ resource: 'sqs.ordres', suggestion: 'sqs.orders' });
    expect(await mq.refusals()).toHaveLength(5);
  });

  it('for an oversize request in the Query protocol', async () => {
    const mq = await start({
      connectors: { aws: { ...ORDERS.connectors.aws, bodyBytesMax: 2 * 1024 * 1024 } },
    });
    const large = 'x'.repeat(2 * 1024 * 1024);
    await expect(mq.sns.publish({ TopicArn: topicArn('signups'), Message: large })).rejects.toThrow(
      'too large',
    );
    const body = new URLSearchParams({ Action: 'SendMessage', MessageBody: large });
    await (await fetch(mq.url('aws', '/000000000000/orders'), { method: 'POST', body })).text();
    expect(await mq.refusals()).toMatchObject([
      { resource: 'sns.(unnamed)', client: 'test', reason: saying(/too large/) },
      { resource: 'sqs.orders', reason: saying(/too large/) },
    ]);
  });

  it("in Pub/Sub's REST API, for a schema violation and a malformed body", async () => {
    const mq = await start();
    const definition = JSON.stringify({
      type: 'record',
      name: 'Order',
      fields: [{ name: 'id', type: 'int' }],
    });
    await mq.postTo('gcp', '/v1/projects/p/schemas?schemaId=order', { type: 'AVRO', definition });
    const schemaSettings = { schema: 'projects/p/schemas/order', encoding: 'JSON' };
    await mq.postTo('gcp', '/v1/projects/p/topics/orders', { schemaSettings }, 'PUT');
    const messages = [{ data: Buffer.from('{"id":"A-6"}').toString('base64') }];
    await mq.postTo('gcp', '/v1/projects/p/topics/orders:publish', { messages });
    await mq.postTo('gcp', '/v1/projects/p/topics/orders:publish', { messages: 7 });
    expect(await mq.refusal('A-6')).toMatchObject({ resource: 'gcp.orders', reason: saying(/schema/i) });
    expect(await mq.refusals()).toMatchObject([{}, { resource: 'gcp.orders', resourceKind: 'log' }]);
  });

  it('in the native REST API, for queues, events and requests', async () => {
    const mq = await start();
    const message = (word: string) => ({
      ClientID: 'shop',
      Channel: 'bad name',
      Body: Buffer.from(word).toString('base64'),
    });
    await mq.postTo('native-rest', '/queue/send', { ...message('A-7'), MessageID: 'mine' });
    await mq.postTo('native-rest', '/send/event', { ...message('A-8'), Store: true });
    await mq.postTo('native-rest', '/send/request', { ...message('A-9'), RequestTypeData: 2, Timeout: 1 });
    expect(await mq.refusal('A-7')).toMatchObject({
      resource: 'bad%20name',
      client: 'shop',
      messageId: 'mine',
    });
    expect(await mq.refusals()).toMatchObject([{}, { resourceKind: 'log' }, { resourceKind: 'queries' }]);
  });

  it('once for each send through the admin API, and not for a dry run', async () => {
    const mq = await start();
    await mq.postTo('api', '/api/v1/queues/sqs.ordres/publish', { body: 'A-10', dryRun: true });
    await mq.postTo('api', '/api/v1/queues/sqs.ordres/publish', { body: 'A-10' });
    await mq.postTo('api', '/api/v1/resources/sns-topic/signup/publish', { body: 'A-11' });
    await mq.postTo('api', '/api/v1/queues/sns.signups/messages', {
      messages: [{ body: 'ok' }, { body: '' }],
    });
    expect(await mq.refusal('A-10')).toMatchObject({ client: 'admin-api' });
    expect(await mq.refusals()).toMatchObject([
      { resource: 'sqs.ordres', suggestion: 'sqs.orders' },
      { resource: 'sns.signup', suggestion: 'sns.signups' },
      { resource: 'sns.signups' },
    ]);
  });

  it('for a full AMQP queue, which still has its dropped event', async () => {
    const mq = await start();
    const channel = await mq.channel();
    await channel.assertQueue('full', { arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } });
    for (const word of ['first', 'A-12']) channel.sendToQueue('full', Buffer.from(word));
    await expect(channel.waitForConfirms()).rejects.toThrow();
    const { messageId, resource } = await mq.refusal('A-12');
    expect(resource).toBe('amqp.default.full');
    expect(await mq.waitForMessage({ event: 'dropped', ...NOW })).toMatchObject({ messageId });
  });

  it('for AMQP publishes behind the one that closed their channel', async () => {
    const mq = await start();
    const channel = await mq.channel();
    channel.publish('amq.topik', 'k', Buffer.from('A-13'), { messageId: 'mine' });
    channel.publish('amq.topic', 'k', Buffer.from('A-14'));
    expect(await mq.refusal('A-13')).toMatchObject({
      messageId: 'mine',
      suggestion: 'amqp.default.amq.topic',
    });
    expect(await mq.refusal('A-14')).toMatchObject({ reason: saying(/earlier error/) });
  });

  it('while memory is short', async () => {
    const mq = await start({ ...ORDERS, store: { memoryMaxBytes: 256 * 1024 } });
    const channel = await mq.channel();
    const other = await mq.channel();
    await channel.assertQueue('work', { durable: false });
    channel.sendToQueue('work', Buffer.alloc(512 * 1024));
    await channel.waitForConfirms();
    await expect(mq.send('orders', 'A-15')).rejects.toThrow();
    channel.sendToQueue('work', Buffer.from('A-16'));
    expect(await mq.refusal('A-15')).toMatchObject({ reason: saying(/memory/) });
    expect(await mq.refusal('A-16')).toMatchObject({ reason: saying(/blocked.*memory/) });
    await other.purgeQueue('work');
    await channel.waitForConfirms();
    const found = await fetch(mq.url('api', '/api/v1/trace?text=A-16'));
    expect(await found.json()).toMatchObject({ messages: [{ outcome: { state: saying(/waiting|stuck/) } }] });
  });
});

describe("AMQP's default exchange", () => {
  it('suggests a queue for a message that it drops', async () => {
    const mq = await start();
    const channel = await mq.channel();
    await channel.assertQueue('invoices');
    channel.sendToQueue('invoice', Buffer.from('A-17'));
    expect(await mq.waitForMessage({ event: 'dropped', text: 'A-17', ...PATIENT })).toMatchObject({
      suggestion: 'amqp.default.invoices',
    });
  });
});

describe('waits', () => {
  it('name a refused send that matches, and do not take it for an arrival', async () => {
    const mq = await start();
    await expect(mq.send('ordres', 'A-18')).rejects.toThrow();
    await mq.expectNoMessage({ text: 'A-18', ...NOW });
    await expect(mq.waitForMessage({ channel: 'sqs.orders', text: 'A-18', ...NOW })).rejects.toThrow(
      'A matching send to sqs.ordres was refused: The specified queue does not exist (did you mean sqs.orders?)',
    );
    await expect(mq.waitForMessage({ text: 'A-19', ...NOW })).rejects.not.toThrow('A matching send');
  });

  it('do not vouch for the part of a refused body that was cut off', async () => {
    const mq = await start();
    await expect(mq.send('ordres', `${'x'.repeat(20_000)}A-21`)).rejects.toThrow();
    await expect(mq.expectNoMessage({ event: 'refused', text: 'A-21', ...NOW })).rejects.toThrow(
      'only the beginning',
    );
  });

  it('do not vouch for refusals that were left out, until the next reset', async () => {
    const mq = await start();
    const messages = Array.from({ length: 1000 }, () => ({ body: 'flood', groupId: 'g' }));
    await mq.postTo('api', '/api/v1/queues/plain/messages', { messages });
    const query = { event: 'refused', channel: 'sqs.orders', ...NOW } as const;
    await expect(mq.expectNoMessage(query)).rejects.toThrow('left out of the trace');
    await mq.reset();
    await mq.expectNoMessage(query);
    await mq.postTo('api', '/api/v1/queues/plain/messages', { messages: [{ body: 'A-20', groupId: 'g' }] });
    await mq.refusal('A-20');
  });
});

describe('with access rules', () => {
  const server = useRuledServer();

  it('a reader does not learn a suggested name that it may not see', async () => {
    const { running } = server();
    const api = new AdminApi(running);
    await runCli(running, ['trace', '--enable']);
    await api.create('sqs-queue', { name: 'secret' });
    await expect(api.call('POST', 'queues/sqs.secert/publish', { body: 'x' })).rejects.toThrow('404');
    const events = async (channel: string) => (await api.call('GET', `trace?channel=${channel}`))['events'];
    expect(await events('sqs.secret')).toMatchObject([{ suggestion: 'sqs.secret' }]);
    server().allow([right('Queues', 'Read', 'sqs.secert')]);
    expect(await events('sqs.secert')).toHaveLength(1);
    expect(JSON.stringify(await events('*'))).not.toContain('secret');
    expect(await events('sqs.secret')).toEqual([]);
  });
});
