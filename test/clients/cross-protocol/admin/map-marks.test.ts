// What the map, `polymq topology` and `polymq problems` say of links that carry nothing, and of dead letters without a source.
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { useServer } from '../../../support/broker/server.ts';
import { arnOf, AUTHENTICATION, SCHEDULE, scheduleTarget, SOON, startHook, User } from '../../teams/teams.ts';

const server = useServer({ config: { authentication: AUTHENTICATION } });
const root = new User(server);
const cli = async (...words: string[]) =>
  (await runCli(server(), [...words, '--token', 'root~root-secret'])).out;
const map = (search: string) => root.api<Json<'Topology'>>(`GET topology?search=${search}`);
const nodeOf = async (name: string) =>
  (await map(name)).nodes.find((node) => node.name === name && node.role === 'queue');
const codesOf = async (kind: string, id: string) =>
  (await root.api<Json<'ResourceDetail'>>(`GET resources/${kind}/${encodeURIComponent(id)}`)).problems.map(
    ({ code }) => code,
  );
const topic = (name: string): string => `projects/p/topics/${name}`;

async function amqpChannel() {
  const connection = await connect(`amqp://root:root-secret@127.0.0.1:${server().address('amqp').port}`);
  onTestFinished(() => connection.close());
  return connection.createConfirmChannel();
}

describe('a source whose dead letters have no queue', () => {
  it('is flagged in AMQP before a message is lost, and until the binding is back', async () => {
    const channel = await amqpChannel();
    await channel.assertExchange('dlx', 'direct');
    await channel.assertQueue('work', { deadLetterExchange: 'dlx', deadLetterRoutingKey: 'failed' });
    await channel.assertQueue('parked');
    await channel.bindQueue('parked', 'dlx', 'other');
    const sentence =
      "Its dead letters have no queue to go to: the exchange 'dlx' routes their key 'failed' to no queue.";
    expect(await codesOf('amqp-queue', '%2F/work')).toEqual(['no-dead-letter-queue']);
    expect(await cli('topology', 'work')).toContain(sentence);
    expect(await cli('problems')).toContain(sentence);

    await channel.bindQueue('parked', 'dlx', 'failed');
    expect(await cli('topology', 'parked', '--depth', '2')).toContain('<- dead letters of AMQP queue work');
    const limited = await root.add('limited', { read: ['amqp.default.work', 'amqp.default.dlx'] });
    expect(await limited.api('GET problems')).toMatchObject({ problems: [] });
  });

  it('is flagged in Pub/Sub, as is a subscription whose topics were deleted', async () => {
    for (const name of ['jobs', 'failed']) await root.pubsub(`PUT topics/${name}`, {});
    await root.pubsub('PUT subscriptions/runner', {
      topic: topic('jobs'),
      deadLetterPolicy: { deadLetterTopic: topic('failed') },
    });
    const codes = () => codesOf('pubsub-subscription', 'runner');
    expect(await codes()).toEqual(['no-dead-letter-queue']);
    await root.pubsub('PUT subscriptions/keeper', { topic: topic('failed') });
    expect(await codes()).toEqual([]);
    await root.pubsub('DELETE topics/failed');
    expect(await codes()).toEqual(['missing-target']);
    expect(await codesOf('pubsub-subscription', 'keeper')).toEqual(['missing-source']);
    const { nodes } = await root.api<Json<'Topology'>>(
      'GET topology?paths=true&focus=pubsub-subscription:runner',
    );
    expect(nodes.map(({ name, missing }) => [name, missing]).sort()).toEqual([
      ['_deleted-topic_', true],
      ['jobs', undefined],
      ['runner', undefined],
    ]);
  });

  it('is flagged in Service Bus', async () => {
    await root.api('POST resources/servicebus-topic', { name: 'sink' });
    await root.api('POST resources/servicebus-queue', {
      name: 'bills',
      forwardDeadLetteredMessagesTo: 'sink',
    });
    expect(await codesOf('servicebus-queue', 'bills')).toEqual(['no-dead-letter-queue']);
    await root.api('POST resources/servicebus-subscription', { topic: 'sink', name: 'all' });
    expect(await codesOf('servicebus-queue', 'bills')).toEqual([]);
  });
});

describe('dead letters stay listed when their source is deleted', () => {
  const expectListed = async (name: string): Promise<void> => {
    expect(await nodeOf(name)).toMatchObject({
      deadLetterSources: { ids: [], total: 0 },
      problems: [{ code: 'dead-letters' }],
    });
  };

  it('in SQS', async () => {
    await root.sqs.createQueue({ QueueName: 'gone-dlq' });
    const RedrivePolicy = JSON.stringify({
      deadLetterTargetArn: arnOf('sqs', 'gone-dlq'),
      maxReceiveCount: 1,
    });
    const { QueueUrl } = await root.sqs.createQueue({ QueueName: 'gone', Attributes: { RedrivePolicy } });
    await root.sqs.sendMessage({ QueueUrl, MessageBody: 'x' });
    expect((await nodeOf('gone'))?.deadLetterSources).toBeUndefined();
    await expect
      .poll(async () => {
        await root.sqs.receiveMessage({ QueueUrl, VisibilityTimeout: 0 });
        return root.depthOf('gone-dlq');
      }, SOON)
      .toBe(1);
    await root.sqs.deleteQueue({ QueueUrl });
    await expectListed('gone-dlq');
  });

  it('in AMQP', async () => {
    const channel = await amqpChannel();
    await channel.assertQueue('left-dlq');
    await channel.assertQueue('left', {
      deadLetterExchange: '',
      deadLetterRoutingKey: 'left-dlq',
      messageTtl: 0,
    });
    channel.sendToQueue('left', Buffer.from('x'));
    await expect.poll(async () => (await channel.checkQueue('left-dlq')).messageCount, SOON).toBe(1);
    await channel.deleteQueue('left');
    await expectListed('left-dlq');
  });
});

describe('the map', () => {
  it('marks the links that carry nothing', async () => {
    await root.sqs.createQueue({ QueueName: 'off-queue' });
    await root.sqs.createQueue({ QueueName: 'off-source' });
    const Arn = arnOf('sqs', 'off-queue');
    await root.pubsub('PUT topics/off-topic', {});
    await root.pubsub('PUT subscriptions/off-sub', { topic: topic('off-topic') });
    await root.pubsub('POST subscriptions/off-sub:detach', {});
    await root.events.putRule({ Name: 'off-rule', EventPattern: '{"source":["a"]}', State: 'DISABLED' });
    await root.events.putTargets({ Rule: 'off-rule', Targets: [{ Id: '1', Arn }] });
    await root.scheduler.createSchedule({
      ...SCHEDULE,
      Name: 'off-schedule',
      State: 'DISABLED',
      Target: scheduleTarget(Arn),
    });
    const { TopicArn } = await root.sns.createTopic({ Name: 'off-sns' });
    const hook = await startHook();
    await root.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: hook.url });
    await root.api('POST resources/route', { from: 'sqs.off-source', to: 'sqs.off-queue', paused: true });
    const { edges } = await map('off-');
    expect(edges.map(({ from, inactive }) => `${from.split(':')[0]} ${inactive}`).sort()).toEqual([
      'eventbridge-bus disabled',
      'eventbridge-rule disabled',
      'pubsub-topic detached',
      'scheduler-schedule disabled',
      'sns-topic unconfirmed',
      'sqs-queue paused',
    ]);
    expect(await cli('topology', 'off-')).toContain(
      '-> Pub/Sub subscription off-sub [subscription] (detached)',
    );
  });

  it('follows a key from one exchange to the next', async () => {
    const channel = await amqpChannel();
    for (const name of ['first', 'second']) await channel.assertExchange(name, 'direct');
    await channel.bindExchange('second', 'first', 'red');
    for (const name of ['red', 'blue']) {
      await channel.assertQueue(name);
      await channel.bindQueue(name, 'second', name);
    }
    const { nodes } = await root.api<Json<'Topology'>>(
      'GET topology?paths=true&focus=amqp-exchange:%252F/first',
    );
    expect(nodes.map(({ name }) => name)).toEqual(['first', 'second', 'red']);
  });

  it('and `resources list` tell bindings and virtual hosts apart', async () => {
    for (const vhost of ['/', 'us']) await root.api('POST resources/amqp-queue', { name: 'listed', vhost });
    for (const routingKey of ['a', 'b'])
      await root.api('POST resources/amqp-binding', {
        source: 'amq.direct',
        destination: 'listed',
        routingKey,
      });
    const list = await cli('resources', 'list', 'listed');
    for (const name of ['amq.direct to listed with a', 'amq.direct to listed with b', 'listed in us'])
      expect(list).toContain(name);
  });

  it('names virtual hosts, and a deleted exchange as its clients did', async () => {
    for (const vhost of ['/', 'eu'])
      await root.api('POST resources/amqp-exchange', { name: 'shop', vhost, type: 'fanout' });
    expect(await cli('topology', 'shop')).toMatch(/^AMQP exchange shop in eu$/m);
    await root.sqs.createQueue({ QueueName: 'from-shop' });
    await root.api('POST resources/route', { from: 'amqp.default.shop', to: 'sqs.from-shop' });
    await (await amqpChannel()).deleteExchange('shop');
    expect((await map('shop')).nodes.filter(({ missing }) => missing)).toMatchObject([
      { kind: 'amqp-exchange', name: 'shop' },
    ]);
  });
});
