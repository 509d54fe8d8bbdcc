import { EventBridge } from '@aws-sdk/client-eventbridge';
import { CreateTopicCommand, SNSClient } from '@aws-sdk/client-sns';
import {
  ChangeMessageVisibilityCommand,
  CreateQueueCommand,
  DeleteQueueCommand,
  GetQueueAttributesCommand,
  ListMessageMoveTasksCommand,
  PurgeQueueCommand,
  ReceiveMessageCommand,
  SQSClient,
  StartMessageMoveTaskCommand,
  type Message,
} from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { OwnPartition } from '../../../src/cluster/partitions/own-partition.ts';
import { ledgerChannel, queueChannel } from '../../../src/connectors/aws/shared/names.ts';
import { Outboxes } from '../../../src/core/outbox/outboxes.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { bodies, CREDENTIALS, Queues, refusal } from '../../clients/aws/aws-server.ts';
import { confirm, Hook, queueArn, Topics } from '../../clients/aws/sns-rig.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const IN_FLIGHT_MAX = 30;
const FIFO = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
const RAW = { RawMessageDelivery: 'true' };
const SOON = { timeout: 10_000 };

/** The AWS SDK clients for one node. */
class Client {
  readonly url: string;
  readonly sqs: SQSClient;
  readonly sns: SNSClient;
  readonly queues: Queues;
  readonly topics: Topics;

  constructor(port: number) {
    this.url = `http://127.0.0.1:${port}`;
    const options = {
      endpoint: this.url,
      region: 'us-east-1',
      credentials: { ...CREDENTIALS },
      maxAttempts: 1,
    };
    this.sqs = new SQSClient({ ...options, useQueueUrlAsEndpoint: false });
    this.sns = new SNSClient(options);
    this.queues = new Queues(this);
    this.topics = new Topics(this);
  }

  /** The numbers of visible and in-flight messages. */
  async counts(QueueUrl: string): Promise<readonly number[]> {
    const { Attributes: all } = await this.sqs.send(
      new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] }),
    );
    return [all?.ApproximateNumberOfMessages, all?.ApproximateNumberOfMessagesNotVisible].map(Number);
  }

  /** Receives and deletes messages until it has `count` of them. */
  async take(url: string, count: number): Promise<readonly Message[]> {
    const taken: Message[] = [];
    while (taken.length < count) {
      const messages = await this.queues.receive(url, { WaitTimeSeconds: 5 });
      if (messages.length === 0) break;
      taken.push(...messages);
      await Promise.all(messages.map((message) => this.queues.delete(url, message)));
    }
    return taken;
  }
}

describe.skipIf(natsMissing !== undefined)('SQS and SNS on two nodes of a cluster with partitions', () => {
  let nats: NatsServers;
  let nodes: ForwardedBroker;
  let one: Client;
  let two: Client;
  const folder = temporaryFolder();

  beforeAll(async () => {
    nats = await startNats();
    const aws = {
      enable: true,
      port: 0,
      credentials: [CREDENTIALS],
      inFlightMax: IN_FLIGHT_MAX,
      recreateWaitSeconds: 0,
      queues: [{ name: 'declared', attributes: {}, tags: {} }],
    };
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      connectors: { aws },
      nats: { replicas: 1 },
    } as const;
    nodes = await startForwarded({ config }, folder.path, nats.url);
    one = new Client(nodes.address('aws').port);
    two = new Client(nodes.third.address('aws').port);
  });
  afterAll(async () => {
    await nodes.stop(0);
    await nats.stop();
    folder.remove();
  });

  it('has what the configuration declares, and URLs that name the node that was asked', async () => {
    expect(await one.counts('declared')).toEqual([0, 0]);
    expect(await one.queues.create({}, 'named')).toBe(`${one.url}/000000000000/named`);
    expect(await two.queues.create({}, 'named')).toBe(`${two.url}/000000000000/named`);
  });

  describe('with a queue that is deleted while its copy is on its way', () => {
    const placeOf = (name: string) => nodes.leader.placement?.partitionOf({ queue: queueChannel(name) });

    /** Two queues in different partitions. The first that an outbox message is about to reach is deleted. */
    async function vanishingQueues(prefix: string): Promise<readonly string[]> {
      const names: string[] = [];
      for (let i = 0; names.length < 2 && i < 50; i++) {
        const name = `${prefix}${i}`;
        await one.queues.create({}, name);
        if (names.every((other) => placeOf(other) !== placeOf(name))) names.push(name);
      }
      // The sender waits for the delivery, however slow this machine is.
      const delivered = Reflect.get(Outboxes.prototype, 'delivered');
      const deleted = Promise.withResolvers<undefined>();
      vi.spyOn(Outboxes.prototype, 'delivered').mockImplementation(function (this: Outboxes, awaited) {
        return deleted.promise.then(() => delivered.call(this, awaited));
      });
      const accept = Reflect.get(OwnPartition.prototype, 'acceptOutboxMessages');
      const left = new Set(names);
      vi.spyOn(OwnPartition.prototype, 'acceptOutboxMessages').mockImplementation(async function (
        this: OwnPartition,
        batch,
      ) {
        const QueueUrl = [...left].find((name) => placeOf(name) === this.number);
        if (QueueUrl !== undefined) {
          left.clear();
          await one.sqs.send(new DeleteQueueCommand({ QueueUrl }));
          deleted.resolve(undefined);
        }
        return accept.call(this, batch);
      });
      return names;
    }

    it("uses the subscription's dead-letter queue", async () => {
      const dead = 'dead-copies';
      await one.queues.create({}, dead);
      const topic = await one.topics.create({}, 'vanishing');
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn(dead) });
      for (const name of await vanishingQueues('subscribed'))
        await one.topics.subscribe(topic, queueArn(name), { ...RAW, RedrivePolicy });
      await one.topics.publish(topic, 'm');
      expect(bodies(await one.take(dead, 1))).toEqual(['m']);
    });

    it("uses the subscription's dead-letter queue in a replay", async () => {
      const dead = 'dead-replays';
      await one.queues.create({}, dead);
      const ArchivePolicy = '{"MessageRetentionPeriod":"1"}';
      const topic = await one.topics.create({ FifoTopic: 'true', ArchivePolicy }, 'replayed');
      const StartingPoint = new Date().toISOString();
      await one.topics.publish(topic, 'm', { MessageGroupId: 'g', MessageDeduplicationId: 'd' });
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn(dead) });
      const ReplayPolicy = JSON.stringify({ PointType: 'Timestamp', StartingPoint });
      const names = await vanishingQueues('replaying');
      const ledger = nodes.leader.placement?.partitionOf({ queue: ledgerChannel('replayed.fifo') });
      const far = names.find((name) => placeOf(name) !== ledger)!;
      await one.topics.subscribe(topic, queueArn(far), { ...RAW, RedrivePolicy, ReplayPolicy });
      expect(bodies(await one.take(dead, 1))).toEqual(['m']);
    });

    it("uses the EventBridge target's dead-letter queue, and archives the event once", async () => {
      const events = new EventBridge({
        endpoint: one.url,
        region: 'us-east-1',
        credentials: { ...CREDENTIALS },
      });
      const dead = 'dead-events';
      await one.queues.create({}, dead);
      const { Arn: EventSourceArn } = await events.describeEventBus({});
      await events.createArchive({ ArchiveName: 'kept', EventSourceArn });
      const log = nodes.broker.logs('').find((name) => name.includes('kept'))!;
      const names = await vanishingQueues('target');
      const Id = names.find((name) => placeOf(name) !== nodes.leader.placement?.partitionOf({ log }))!;
      await events.putRule({ Name: 'all', EventPattern: '{"source":["shop"]}' });
      await events.putTargets({
        Rule: 'all',
        Targets: [{ Id, Arn: queueArn(Id), Input: '1', DeadLetterConfig: { Arn: queueArn(dead) } }],
      });
      await events.putEvents({ Entries: [{ Source: 'shop', DetailType: 't', Detail: '{}' }] });
      expect(await one.take(dead, 1)).toHaveLength(1);
      expect(await nodes.broker.readLog({ channel: log, fromSequence: 1, max: 9 })).toHaveLength(1);
    });
  });

  it('deletes on one node what was received on the other', async () => {
    const url = await one.queues.create({}, 'shared');
    await two.queues.send(url, 'x');
    expect(await one.counts(url)).toEqual([1, 0]);
    const [message = {}] = await one.queues.receive(url);
    expect(await two.counts(url)).toEqual([0, 1]);
    await two.queues.delete(url, message);
    expect(await one.counts(url)).toEqual([0, 0]);
  });

  it('reports the in-flight limit that was reached through the other node', async () => {
    const url = await one.queues.create({}, 'bound');
    await Promise.all(Array.from({ length: IN_FLIGHT_MAX + 1 }, () => one.queues.send(url, 'x')));
    for (let held = 0; held < IN_FLIGHT_MAX; held += 10)
      expect(await one.queues.receive(url)).toHaveLength(10);
    expect((await refusal(two.queues.receive(url))).code).toBe('OverLimit');
  });

  it('repeats a receive attempt through the other node, until one of its messages is changed on any node', async () => {
    const QueueUrl = await one.queues.create(FIFO, 'attempts');
    const attempt = { ReceiveRequestAttemptId: 'first', WaitTimeSeconds: 5 };
    const waiting = one.queues.receive(QueueUrl, attempt);
    await two.queues.send(QueueUrl, 'ä', { MessageGroupId: 'g' });
    const received = await waiting;
    expect(bodies(received)).toEqual(['ä']);
    expect(await two.queues.receive(QueueUrl, attempt)).toEqual(received);
    const ReceiptHandle = received[0]?.ReceiptHandle;
    await one.sqs.send(
      new ChangeMessageVisibilityCommand({ QueueUrl, ReceiptHandle, VisibilityTimeout: 60 }),
    );
    expect((await refusal(two.queues.receive(QueueUrl, attempt))).message).toMatch(/not retryable/);
  });

  it("ends a long poll on the queue's leader when its client disconnects", async () => {
    const url = await one.queues.create(FIFO, 'left');
    const waiters = async (): Promise<number | undefined> => {
      const channel = channelName('sqs.left.fifo');
      await nodes.broker.refresh([channel]);
      return nodes.broker.queueStats(channel)?.waiters;
    };
    const leaving = new AbortController();
    const input = { QueueUrl: url, ReceiveRequestAttemptId: 'gone', WaitTimeSeconds: 20 };
    const poll = refusal(one.sqs.send(new ReceiveMessageCommand(input), { abortSignal: leaving.signal }));
    await expect.poll(waiters, SOON).toBe(1);
    leaving.abort();
    await poll;
    await expect.poll(waiters, SOON).toBe(0);
  });

  it('allows one purge a minute across all nodes, counted afresh for a recreated queue', async () => {
    const QueueUrl = await one.queues.create({}, 'purged');
    await one.queues.send(QueueUrl, 'x');
    await one.sqs.send(new PurgeQueueCommand({ QueueUrl }));
    expect(await two.counts(QueueUrl)).toEqual([0, 0]);
    expect(await refusal(two.sqs.send(new PurgeQueueCommand({ QueueUrl })))).toMatchObject({
      code: 'PurgeQueueInProgress',
      status: 403,
    });
    await one.sqs.send(new DeleteQueueCommand({ QueueUrl }));
    await one.queues.create({}, 'purged');
    await two.sqs.send(new PurgeQueueCommand({ QueueUrl }));
  });

  it('lets one node win when both create the same queue or topic with different attributes', async () => {
    const losers = async (calls: readonly Promise<unknown>[]): Promise<readonly string[]> =>
      (await Promise.allSettled(calls)).flatMap((end) =>
        end.status === 'rejected' ? [(end.reason as Error).name] : [],
      );
    for (const name of ['race1', 'race2', 'race3']) {
      const queues = [one, two].map(({ sqs }, i) =>
        sqs.send(new CreateQueueCommand({ QueueName: name, Attributes: { DelaySeconds: String(i + 1) } })),
      );
      expect(await losers(queues)).toEqual(['QueueNameExists']);
      const topics = [one, two].map(({ sns }, i) =>
        sns.send(new CreateTopicCommand({ Name: name, Attributes: { DisplayName: `of ${i}` } })),
      );
      expect(await losers(topics)).toEqual(['InvalidParameterException']);
    }
  });

  it('fans out to queues of several partitions', async () => {
    const topic = await one.topics.create({}, 'fanned');
    const names = ['fan1', 'fan2', 'fan3', 'fan4'];
    for (const name of names) {
      await one.queues.create({}, name);
      await two.topics.subscribe(topic, queueArn(name), RAW);
    }
    await Promise.all([one.topics.publish(topic, 'one'), two.topics.publish(topic, 'two')]);
    for (const name of names) {
      expect([...bodies(await one.take(name, 2))].sort()).toEqual(['one', 'two']);
      expect(await two.counts(name)).toEqual([0, 0]);
    }
  });

  it('gives all queues of a FIFO topic the same order, and deduplicates across both nodes', async () => {
    const topic = await one.topics.create(
      { FifoTopic: 'true', ContentBasedDeduplication: 'true' },
      'ordered',
    );
    const urls = [await one.queues.create(FIFO, 'ordered1'), await two.queues.create(FIFO, 'ordered2')];
    for (const name of ['ordered1.fifo', 'ordered2.fifo']) await one.topics.subscribe(topic, queueArn(name));
    const texts = Array.from({ length: 15 }, (_, i) => `m${i}`);
    const publish = ({ topics }: Client): Promise<(string | undefined)[][]> =>
      Promise.all(
        texts.map(async (text) => [
          (await topics.publish(topic, text, { MessageGroupId: 'g' })).SequenceNumber,
          text,
        ]),
      );
    const [first, second] = await Promise.all([publish(one), publish(two)]);
    expect(second).toEqual(first);
    for (const url of urls) {
      const seen = (await two.take(url, texts.length)).map(
        ({ Body = '' }) => JSON.parse(Body) as Record<string, string>,
      );
      expect(seen.map((body) => [body['SequenceNumber'], body['Message']])).toEqual([...first].sort());
      expect(await one.counts(url)).toEqual([0, 0]);
    }
  });

  it('replays an archive into a queue of another partition, and then continues with new messages', async () => {
    const ArchivePolicy = '{"MessageRetentionPeriod":"1"}';
    const attributes = { FifoTopic: 'true', ContentBasedDeduplication: 'true', ArchivePolicy };
    const topic = await one.topics.create(attributes, 'archived');
    const ReplayPolicy = JSON.stringify({ PointType: 'Timestamp', StartingPoint: new Date().toISOString() });
    const url = await one.queues.create(FIFO, 'replayed');
    for (const text of ['a', 'b']) await one.topics.publish(topic, text, { MessageGroupId: 'g' });
    const arn = await two.topics.subscribe(topic, queueArn('replayed.fifo'), { ...RAW, ReplayPolicy });
    await two.topics.publish(topic, 'c', { MessageGroupId: 'g' });
    await expect
      .poll(async () => (await one.topics.attributesOf(arn))['ReplayStatus'], SOON)
      .toBe('Completed');
    await one.topics.publish(topic, 'd', { MessageGroupId: 'g' });
    expect(bodies(await two.take(url, 4))).toEqual(['a', 'b', 'c', 'd']);
  });

  it('posts once to an endpoint, signed with a key that every node serves', async () => {
    const hook = await Hook.start();
    try {
      const topic = await one.topics.create({}, 'hooked');
      // Subscribe a queue first, so that the entry is written in its partition and the endpoint's copy has to cross
      // partitions.
      await one.queues.create({}, 'beside');
      await one.topics.subscribe(topic, queueArn('beside'));
      await two.topics.subscribe(topic, `${hook.url}/in`);
      await confirm(hook);
      await Promise.all([one.topics.publish(topic, 'one'), two.topics.publish(topic, 'two')]);
      await hook.post(3);
      await one.topics.publish(topic, 'last');
      await hook.post(4);
      const posts = hook.posts.slice(1).map(({ body }) => JSON.parse(body) as Record<string, string>);
      expect(posts.map((post) => post['Message']).sort()).toEqual(['last', 'one', 'two']);
      const { pathname } = new URL(posts[0]?.['SigningCertURL'] ?? '');
      for (const { url } of [one, two])
        expect(await (await fetch(url + pathname)).text()).toContain('BEGIN CERTIFICATE');
    } finally {
      await hook.stop();
    }
  });

  it('gives a FIFO dead letter its message id as deduplication id, also after a move task', async () => {
    const fifo = { FifoQueue: 'true' };
    const dead = await one.queues.create(fifo, 'dead');
    const SourceArn = queueArn('dead.fifo');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: SourceArn, maxReceiveCount: 1 });
    const url = await two.queues.create({ ...fifo, RedrivePolicy }, 'redriven');
    const { MessageId } = await one.queues.send(url, 'a', {
      MessageGroupId: 'g',
      MessageDeduplicationId: 'own',
    });
    const replaced = [{ Attributes: { MessageDeduplicationId: MessageId } }];
    await two.queues.receive(url, { VisibilityTimeout: 0 });
    await one.queues.receive(url);
    expect(await two.queues.receive(dead, { VisibilityTimeout: 0, WaitTimeSeconds: 20 })).toMatchObject(
      replaced,
    );
    await expect.poll(() => two.counts(dead), SOON).toEqual([1, 0]);
    await one.sqs.send(new StartMessageMoveTaskCommand({ SourceArn }));
    expect(await two.queues.receive(url, { WaitTimeSeconds: 20 })).toMatchObject(replaced);
  });

  it('dead-letters into another partition, and moves the messages back', async () => {
    const dead = await one.queues.create({}, 'dead');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('dead'), maxReceiveCount: 1 });
    const url = await two.queues.create({ RedrivePolicy }, 'redriven');
    for (const text of ['a', 'b', 'c']) await one.queues.send(url, text);
    expect(await two.queues.receive(url, { VisibilityTimeout: 0 })).toHaveLength(3);
    expect(await one.queues.receive(url)).toEqual([]);
    await expect.poll(() => two.counts(dead), SOON).toEqual([3, 0]);
    const SourceArn = queueArn('dead');
    await one.sqs.send(new StartMessageMoveTaskCommand({ SourceArn }));
    await expect
      .poll(async () => (await two.sqs.send(new ListMessageMoveTasksCommand({ SourceArn }))).Results, SOON)
      .toMatchObject([
        { Status: 'COMPLETED', ApproximateNumberOfMessagesToMove: 3, ApproximateNumberOfMessagesMoved: 3 },
      ]);
    expect(bodies(await two.take(url, 3))).toEqual(['a', 'b', 'c']);
    expect(await one.counts(dead)).toEqual([0, 0]);
  });
});
