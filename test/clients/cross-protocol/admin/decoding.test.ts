import { gzipSync } from 'node:zlib';
import { PublishCommand } from '@aws-sdk/client-sns';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import avsc from 'avsc';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { channelName } from '../../../../src/core/channel-name.ts';
import { queueArn } from '../../aws/sns-rig.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { SdkClients } from '../../../support/protocol-helpers/sdk-clients.ts';
import { SHOP_CONFIG } from '../../../support/console/shop.ts';

const PATIENCE = { timeout: 15_000 };

describe('decoded bodies', () => {
  const server = useServer({ config: SHOP_CONFIG, alone: true });
  let api: AdminApi;
  let sdk: SdkClients;
  beforeAll(() => {
    api = new AdminApi(server());
    sdk = new SdkClients(server());
  });
  afterAll(() => sdk.close());

  const cli = (...args: string[]) => runCli(server(), args);
  const browse = async (channel: string) =>
    (await api.call<Json<'BrowsePage'>>('GET', `queues/${channel}/browse`)).messages;
  const wait = (query: object) => api.call<Json<'FoundMessage'>>('POST', 'test/wait', query);
  const fill = (queue: string, ...bodies: Buffer[]) =>
    server().broker.send(
      bodies.map((body) => ({ channel: channelName(queue), body })),
      { form: 'send', createMissing: true },
    );
  const pubsub = async (path: string, body: object, method = 'POST') => {
    const url = `${urlOf(server(), 'gcp')}/v1/projects/polymq/${path}`;
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(url, {
      method,
      headers,
      ...(method !== 'DELETE' && { body: JSON.stringify(body) }),
    });
    expect(answer.status).toBe(200);
  };

  it('show five different messages in a list of SNS dead letters', async () => {
    await sdk.queues.create({}, 'failed');
    const inbox = await sdk.queues.create({}, 'gone');
    const TopicArn = await sdk.topics.create({}, 'orders');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('failed') });
    await sdk.topics.subscribe(TopicArn, queueArn('gone'), { RedrivePolicy });
    await api.call('DELETE', `resources/sqs-queue/${inbox.split('/').pop() ?? ''}`);
    const orders = [1, 2, 3, 4, 5].map((number) => `{"order":"A-10${number}"}`);
    const MessageAttributes = { shop: { DataType: 'String', StringValue: 'north' } };
    for (const Message of orders)
      await sdk.sns.send(new PublishCommand({ TopicArn, Message, MessageAttributes }));
    await expect.poll(() => browse('sqs.failed'), PATIENCE).toHaveLength(5);
    const listed = await browse('sqs.failed');
    expect(listed.map(({ decoded }) => decoded?.body).sort()).toEqual(orders);
    expect(listed[0]).toMatchObject({
      body: expect.stringContaining('"Notification"'),
      decoded: { encodings: ['SNS envelope'], attributes: { shop: 'north' } },
    });
    for (const command of ['search', 'peek']) {
      const { out } = await cli(command, 'sqs.failed');
      for (const order of orders) expect(out).toContain(`[SNS envelope] ${order}`);
    }
  });

  it('match waits in every layer, which return the raw body too', async () => {
    await sdk.snsTopic('zipped');
    const Message = gzipSync('{"order":"B-7","total":12}').toString('base64');
    await sdk.sns.send(new PublishCommand({ TopicArn: await sdk.topics.create({}, 'zipped'), Message }));
    const channel = 'sqs.zipped-inbox';
    for (const query of [
      { body: { order: 'B-7' } },
      { text: 'B-7' },
      { body: Message },
      { text: 'TopicArn' },
    ])
      expect(await wait({ channel, ...query })).toMatchObject({
        body: Message,
        envelope: { Type: 'Notification' },
        decoded: { encodings: ['SNS envelope', 'gzip in base64'], json: { order: 'B-7', total: 12 } },
      });
    await expect(wait({ channel, body: { total: 13 }, timeoutMs: 0 })).rejects.toThrow(
      'body.total is 12, not 13',
    );
  });

  it('select the same messages for search and discard, and stay raw in what is saved or received', async () => {
    const QueueUrl = await sdk.queues.create({}, 'packed');
    const bodies = ['C-1', 'C-2'].map((order) => gzipSync(JSON.stringify({ order })).toString('base64'));
    for (const MessageBody of bodies) await sdk.sqs.send(new SendMessageCommand({ QueueUrl, MessageBody }));
    const found = await cli('search', 'sqs.packed', '--field', 'order=C-1');
    expect(found.out.trim().split('\n').slice(1)).toEqual([
      expect.stringContaining('[gzip in base64] {"order":"C-1"}'),
    ]);
    expect((await cli('discard', 'sqs.packed', '--field', 'order=C-1', '--yes')).out).toBe(
      '1 message deleted\n',
    );
    for (const command of ['search', 'peek']) {
      const saved = JSON.parse((await cli(command, 'sqs.packed', '--json')).out);
      expect([saved.body, saved.decoded]).toEqual([bodies[1], undefined]);
    }
    expect((await cli('receive', 'sqs.packed')).out).toBe(`${bodies[1]}\n`);
  });

  it('let no text match the field numbers of a guess', async () => {
    await fill('guessed', Buffer.from('1a03616263', 'hex'));
    expect((await cli('search', 'guessed', '--field', '3=abc')).out).toContain(
      '[protobuf by field number, guessed] {"3":"abc"}',
    );
    expect((await cli('discard', 'guessed', '--text', '"3"', '--yes')).out).toBe('0 messages deleted\n');
    await api.call('POST', 'test/expect-no-message', { channel: 'guessed', text: '"3"', timeoutMs: 0 });
    expect(await wait({ channel: 'guessed', text: 'abc', body: { 3: 'abc' } })).toHaveProperty(
      'decoded.notes.length',
      1,
    );
  });

  it('say when a match may lie beyond the limit', async () => {
    await fill('bomb', gzipSync(`${' '.repeat(5 * 1024 * 1024)}needle`));
    expect((await cli('search', 'bomb', 'needle')).error).toContain('could be decoded only in part');
    await expect(
      api.call('POST', 'test/expect-no-message', { channel: 'bomb', text: 'needle', timeoutMs: 0 }),
    ).rejects.toThrow('only the beginning of its body could be decoded');
  });

  it('use the revision of a schema that validated them, in a dead-letter topic and through aliases', async () => {
    const fields = [{ name: 'order', type: 'string' }];
    const first = { type: 'record', name: 'Order', fields } as avsc.Schema;
    const second = {
      type: 'record',
      name: 'Order',
      fields: [...fields, { name: 'total', type: 'int', default: 0 }],
    } as avsc.Schema;
    const schemaOf = (schema: avsc.Schema) => ({ type: 'AVRO', definition: JSON.stringify(schema) });
    await pubsub('schemas?schemaId=order', schemaOf(first));
    await pubsub('schemas/order:commit', { schema: schemaOf(second) });
    await pubsub(
      'topics/typed',
      { schemaSettings: { schema: 'projects/polymq/schemas/order', encoding: 'BINARY' } },
      'PUT',
    );
    await api.create('pubsub-topic', { name: 'rejected' });
    await api.create('pubsub-subscription', { name: 'rejects', topic: 'rejected' });
    const deadLetterPolicy = { deadLetterTopic: 'projects/polymq/topics/rejected', maxDeliveryAttempts: 5 };
    await api.create('pubsub-subscription', { name: 'billing', topic: 'typed', deadLetterPolicy });
    const orders = [{ order: 'D-1' }, { order: 'D-2', total: 300 }];
    const data = [first, second].map((schema, at) =>
      avsc.Type.forSchema(schema).toBuffer(orders[at]).toString('base64'),
    );
    await pubsub('topics/typed:publish', { messages: data.map((one) => ({ data: one })) });
    await wait({ channel: 'gcp.sub.billing', body: { total: 300 } });
    const subscription = 'projects/polymq/subscriptions/billing';
    const rejectAll = async () => {
      const [{ receivedMessages }] = await sdk.gcp.subscriber.pull({
        subscription,
        maxMessages: 2,
        returnImmediately: true,
      });
      const ackIds = (receivedMessages ?? []).map(({ ackId }) => ackId ?? '');
      if (ackIds.length > 0)
        await sdk.gcp.subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds: 0 });
      return browse('gcp.sub.rejects');
    };
    await expect.poll(rejectAll, PATIENCE).toHaveLength(2);
    for (const [alias, kind] of [
      ['sqs.mirror', 'sqs-queue'],
      ['amqp.default.mirror', 'amqp-queue'],
    ] as const) {
      await api.create('alias', { alias, channel: 'gcp.sub.rejects' });
      await api.create(kind, { name: 'mirror' });
    }
    for (const channel of ['gcp.sub.rejects', 'sqs.mirror', 'amqp.default.mirror'])
      expect((await browse(channel)).map(({ decoded }) => decoded?.body).sort(), channel).toEqual(
        orders.map((order) => JSON.stringify(order)),
      );
    await pubsub('schemas/order', {}, 'DELETE');
    expect((await browse('gcp.sub.rejects'))[0]?.decoded?.notes[0]).toContain('does not exist');
  });

  it('are printed by tail', async () => {
    await runCli(server(), ['send', 'audit', '--to', 'log'], gzipSync('signed in'));
    expect((await cli('tail', 'audit')).out).toContain('[gzip] signed in');
    expect((await cli('tail', 'audit', '--json')).out).not.toContain('signed in');
  });
});
