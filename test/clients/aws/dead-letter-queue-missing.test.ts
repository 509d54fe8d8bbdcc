import { CreateTopicCommand, PublishCommand, SubscribeCommand } from '@aws-sdk/client-sns';
import { ChangeMessageVisibilityCommand, DeleteQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { bodies, CREDENTIALS, pass, Queues, startAwsServer } from './aws-server.ts';

const arnOf = (queue: string): string => `arn:aws:sqs:kubemq:000000000000:${queue}`;
const redriveTo = (queue: string) => ({
  RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arnOf(queue), maxReceiveCount: 1 }),
});
/** In a cluster, some of them are in another partition than their dead-letter queue. */
const SOURCES = ['a', 'b', 'c', 'd'];

async function start(config = {}) {
  const clock = new ManualClock();
  const server = await startAwsServer({ clock, config });
  onTestFinished(() => server.stop());
  return { ...server, clock, queues: new Queues(server) };
}

/** Receives what is there and makes it visible again. Returns each body with its receive count. */
async function fail(sqs: SQSClient, QueueUrl: string): Promise<string[]> {
  const messages = await new Queues({ sqs }).receive(QueueUrl);
  for (const { ReceiptHandle } of messages)
    await sqs.send(new ChangeMessageVisibilityCommand({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 }));
  return messages.map(({ Body, Attributes }) => `${Body} ${Attributes?.ApproximateReceiveCount}`);
}

describe.each([
  ['standard', '', {}, {}],
  ['FIFO', '.fifo', { FifoQueue: 'true', ContentBasedDeduplication: 'true' }, { MessageGroupId: 'g' }],
])('a %s queue whose dead-letter queue', (_, suffix, type, group) => {
  const dead = `dead${suffix}`;
  const sources = SOURCES.map((name) => name + suffix);

  async function fill(queues: Queues): Promise<void> {
    for (const name of SOURCES) {
      await queues.create({ ...type, ...redriveTo(dead) }, name);
      await queues.send(name + suffix, name + suffix, group);
    }
  }

  async function fillAndDelete(sqs: SQSClient): Promise<void> {
    const queues = new Queues({ sqs });
    await queues.create(type, 'dead');
    await fill(queues);
    await sqs.send(new DeleteQueueCommand({ QueueUrl: dead }));
  }

  it('was deleted keeps delivering a message that is released or times out', async () => {
    const { sqs, queues, clock, broker } = await start();
    await fillAndDelete(sqs);
    for (const source of sources) {
      expect(await fail(sqs, source)).toEqual([`${source} 1`]);
      expect(bodies(await queues.receive(source, { VisibilityTimeout: 1 }))).toEqual([source]);
    }
    await pass(clock, 2_000);
    for (const source of sources) await expect.poll(() => fail(sqs, source)).toEqual([`${source} 3`]);
    expect(broker.queues('sqs.').toSorted()).toEqual(sources.map((source) => `sqs.${source}`));
  });

  it('is created again dead-letters the messages that stayed', async () => {
    const { sqs, queues, clock } = await start();
    await fillAndDelete(sqs);
    for (const source of sources) await fail(sqs, source);
    await pass(clock, 61_000);
    await queues.create(type, 'dead');
    for (const source of sources) expect(await fail(sqs, source)).toEqual([]);
    await expect
      .poll(async () => bodies(await queues.receive(dead, { VisibilityTimeout: 0 })).toSorted())
      .toEqual(sources);
    for (const source of sources) expect(await fail(sqs, source)).toEqual([]);
  });

  it('does not exist yet keeps delivering', async () => {
    const { sqs, queues } = await start({ lenient: true });
    await fill(queues);
    for (const count of [1, 2])
      for (const source of sources) expect(await fail(sqs, source)).toEqual([`${source} ${count}`]);
  });

  it('was deleted keeps delivering after a restart', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    for (const count of [1, 2, 3]) {
      const running = await startServer({ connectors: ['aws'], folder: folder.path });
      const endpoint = urlOf(running, 'aws');
      const sqs = new SQSClient({ endpoint, region: 'us-east-1', credentials: { ...CREDENTIALS } });
      try {
        if (count === 1) await fillAndDelete(sqs);
        for (const source of sources) expect(await fail(sqs, source)).toEqual([`${source} ${count}`]);
      } finally {
        sqs.destroy();
        await running.stop();
      }
    }
  });
});

it("keeps a message whose dead-letter queue is an alias of another protocol's deleted queue", async () => {
  const { sqs, queues, broker } = await start();
  const channel = channelName('parked');
  await broker.change([
    { do: 'create-queue', channel },
    { do: 'set-alias', alias: channelName('sqs.dead'), channel },
  ]);
  await queues.create({}, 'dead');
  await queues.send(await queues.create(redriveTo('dead'), 'a'), 'kept');
  await broker.change([{ do: 'delete-queue', channel }]);
  for (const count of [1, 2]) expect(await fail(sqs, 'a')).toEqual([`kept ${count}`]);
  expect(broker.queues('')).toEqual(['sqs.a']);
});

it("does not bring back an SNS subscription's deleted dead-letter queue", async () => {
  const { sqs, sns, queues, broker } = await start();
  for (const name of ['target', 'dead']) await queues.create({}, name);
  const { TopicArn } = await sns.send(new CreateTopicCommand({ Name: 'topic' }));
  const Attributes = { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arnOf('dead') }) };
  await sns.send(new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('target'), Attributes }));
  for (const QueueUrl of ['target', 'dead']) await sqs.send(new DeleteQueueCommand({ QueueUrl }));
  await sns.send(new PublishCommand({ TopicArn, Message: 'dropped' }));
  expect(broker.queues('sqs.')).toEqual([]);
});
