import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { runCli } from '../../support/broker/cli.ts';
import { useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { right, useRuledServer } from '../security/policy-cases.ts';

/** A FIFO queue whose first message is in flight and blocks the second. */
async function blockGroup(sdk: SdkClients, name: string) {
  const url = await sdk.queues.create({ FifoQueue: 'true', ContentBasedDeduplication: 'true' }, name);
  const first = await sdk.queues.send(url, 'first', { MessageGroupId: 'a' });
  const second = await sdk.queues.send(url, 'second', { MessageGroupId: 'a' });
  await sdk.queues.receive(url, { MaxNumberOfMessages: 1, VisibilityTimeout: 600 });
  await sdk.queues.send(url, 'free', { MessageGroupId: 'b' });
  return { first: first.MessageId!, second: second.MessageId! };
}

describe('consumers and the messages that wait for them', () => {
  const server = useServer({ config: { trace: { enable: true } } });
  const get = <T>(path: string) => new AdminApi(server()).call<T>('GET', path);
  const waitOf = async (id: string) => (await get<Json<'Trace'>>(`trace?messageId=${id}`)).waiting?.[0];
  const receiversAt = async (channel: string) =>
    (await get<Json<'ConnectionList'>>(`connections?search=${channel}`)).connections.flatMap(
      ({ receivers }) => receivers ?? [],
    );
  let sdk: SdkClients;
  beforeAll(() => void (sdk = new SdkClients(server())));
  afterAll(() => sdk.close());

  it('shows a blocked FIFO message as blocked in its trace, a browse and a peek', async () => {
    const { first, second } = await blockGroup(sdk, 'orders');
    const blocked = {
      code: 'group-blocked',
      blockingMessageId: first,
      sentence: expect.stringContaining('the visibility timeout ends at'),
      connection: { library: expect.stringContaining('aws-sdk-js') },
    };
    expect(await waitOf(second)).toMatchObject(blocked);
    const { messages } = await get<Json<'BrowsePage'>>('queues/sqs.orders.fifo/browse');
    expect(messages).toMatchObject([{ state: 'ready', blocked }, { body: 'free' }]);
    expect(messages[1]).not.toHaveProperty('blocked');
    const { out } = await runCli(server(), ['peek', 'sqs.orders.fifo']);
    expect(out).toMatch(/blocked +second/);
    expect(out).toMatch(/ready +free/);
    expect(out).toContain(`its message group is blocked by message ${first}`);
  });

  it('follows an AMQP consumer from its prefetch limit to a shared limit and its end', async () => {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`, {
      clientProperties: { connection_name: 'billing-1' },
    });
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('jobs');
    for (const messageId of ['job-1', 'job-2', 'job-3'])
      channel.sendToQueue('jobs', Buffer.from('x'), { messageId });
    await channel.waitForConfirms();
    await channel.prefetch(2);
    await channel.consume('jobs', () => undefined, { consumerTag: 'worker' });
    await expect
      .poll(() => waitOf('job-3'))
      .toMatchObject({
        code: 'prefetch-limit',
        sentence: expect.stringMatching(/worker \(billing-1 at 127.*prefetch limit of 2 unacknowledged/),
        connection: { name: 'billing-1', library: expect.stringContaining('amqplib') },
      });
    expect(await receiversAt('amqp.default.jobs')).toMatchObject([
      { name: 'worker', prefetch: 2, unacknowledged: 2 },
    ]);
    const { out } = await runCli(server(), ['resources', 'get', 'amqp-queue', 'jobs']);
    expect(out).toMatch(/consumer worker: prefetch 2, 2 unacknowledged \(connection amqp-\d+\S*, billing-1/);
    await channel.prefetch(1, true);
    expect((await waitOf('job-3'))?.sentence).toContain('shared prefetch limit of 1');
    expect(await receiversAt('amqp.default.jobs')).toMatchObject([{ name: 'worker', prefetch: 1 }]);
    await channel.cancel('worker');
    await expect.poll(() => waitOf('job-3')).toMatchObject({ code: 'no-consumer', consumer: 'worker' });
  });

  it("names a Pub/Sub stream at its flow control limit, and the ordering key's blocker", async () => {
    await sdk.pubSubTopic('views', { enableMessageOrdering: true });
    const topic = 'projects/test-project/topics/views';
    const messages = ['k', 'k', 'other'].map((orderingKey) => ({ data: Buffer.from('x'), orderingKey }));
    const publish = async (i: number) =>
      (await sdk.gcp.publisher.publish({ topic, messages: [messages[i]!] }))[0].messageIds![0]!;
    const first = await publish(0);
    const stream = sdk.gcp.subscriber.streamingPull();
    stream.on('error', () => undefined);
    onTestFinished(() => stream.cancel());
    const subscription = 'projects/test-project/subscriptions/views-inbox';
    stream.write({ subscription, streamAckDeadlineSeconds: 600, maxOutstandingMessages: 1 });
    await expect.poll(() => waitOf(first)).toMatchObject({ code: 'in-flight' });
    expect((await waitOf(await publish(1)))?.sentence).toContain(
      `its ordering key is blocked by message ${first}`,
    );
    expect(await waitOf(await publish(2))).toMatchObject({
      sentence: expect.stringContaining('flow control limit of 1 unacknowledged message'),
      connection: { library: expect.stringContaining('grpc-node') },
    });
    expect(await receiversAt('views-inbox')).toMatchObject([
      { kind: 'consumer', prefetch: 1, unacknowledged: 1 },
    ]);
  });
});

describe('with access rules', () => {
  const ruled = useRuledServer();

  it('a reader of the queue sees why and how much, but no connection', async () => {
    const { running } = ruled();
    ruled().allowAll();
    await new AdminApi(running).call('PUT', 'trace/settings', { enable: true });
    const sdk = new SdkClients(running);
    onTestFinished(() => sdk.close());
    const { first, second } = await blockGroup(sdk, 'secret');
    const paths = [
      `trace?messageId=${first}`,
      `trace?messageId=${second}`,
      'trace?channel=sqs.secret.fifo',
      'queues/sqs.secret.fifo/browse',
      'queues/sqs.secret.fifo/messages',
      'resources/sqs-queue/secret.fifo',
    ];
    const read = (path: string) =>
      new AdminApi(running).call('GET', path).then((answer) => JSON.stringify(answer));
    for (const path of paths) expect(await read(path), path).toContain('aws-sdk-js');
    ruled().allow([right('Queues', 'Read', 'sqs.secret.fifo')]);
    for (const path of paths) expect(await read(path), path).not.toMatch(/aws-sdk-js|"connection"|\(at 127/);
    expect(await read(paths[1]!)).toContain('group-blocked');
    expect(await read(paths[5]!)).toContain('"unacknowledged":1');
  });
});
