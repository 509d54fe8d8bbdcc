import { GetTopicAttributesCommand, ListSubscriptionsByTopicCommand } from '@aws-sdk/client-sns';
import { describe, expect, it, onTestFinished } from 'vitest';
import { silentLog, type Log } from '../../../../src/base/log.ts';
import { confirm, Hook } from '../../aws/sns-rig.ts';
import { startServer, urlOf, useServer } from '../../../support/broker/server.ts';
import { AwsUser, pubSubClients, redriveTo } from './clients.ts';

const EU = 'eu-west-1:000000000000';

describe('the region of the request in ARNs', () => {
  const server = useServer({
    connectors: ['aws'],
    config: {
      connectors: {
        aws: {
          requestRegion: true,
          webhookAllow: '127.0.0.1',
          queues: [{ name: 'work', deadLetter: { queue: 'dead', maxReceiveCount: 1 } }, { name: 'dead' }],
          topics: [{ name: 'news', subscriptions: [{ queue: 'work' }] }],
        },
      },
    },
  });

  it("shows declared resources, their links and their messages in the caller's region", async () => {
    const eu = new AwsUser(server(), 'eu-west-1');
    const TopicArn = await eu.topics.create({}, 'news');
    expect(TopicArn).toBe(`arn:aws:sns:${EU}:news`);
    expect(await eu.attributesOf('work')).toMatchObject({
      QueueArn: `arn:aws:sqs:${EU}:work`,
      ...redriveTo(`arn:aws:sqs:${EU}:dead`),
    });
    const { Attributes } = await eu.sns.send(new GetTopicAttributesCommand({ TopicArn }));
    expect(Attributes?.['Policy']).toContain(TopicArn);
    const SubscriptionArn = await eu.topics.subscribe(TopicArn, `arn:aws:sqs:${EU}:work`);
    const { Subscriptions } = await eu.sns.send(new ListSubscriptionsByTopicCommand({ TopicArn }));
    expect(Subscriptions).toMatchObject([{ SubscriptionArn, TopicArn, Endpoint: `arn:aws:sqs:${EU}:work` }]);

    await eu.topics.publish(TopicArn, 'hi');
    const message = await eu.reject('work');
    expect(JSON.parse(message?.Body ?? '')).toMatchObject({
      TopicArn,
      UnsubscribeURL: expect.stringContaining(SubscriptionArn) as string,
    });
    await eu.queues.receive('work');
    const [letter] = await eu.queues.receive('dead', { WaitTimeSeconds: 20 });
    expect(letter?.Attributes?.DeadLetterQueueSourceArn).toBe(`arn:aws:sqs:${EU}:work`);
  });

  it('returns the ARNs that a client wrote unchanged', async () => {
    const eu = new AwsUser(server(), 'eu-west-1');
    const Endpoint = 'arn:aws:sqs:us-east-2:000000000000:dead';
    const arn = await eu.topics.subscribe(await eu.topics.create(), Endpoint);
    expect(await eu.topics.attributesOf(arn)).toMatchObject({ Endpoint, SubscriptionArn: arn });
  });

  it("gives HTTP deliveries the subscriber's region, whoever publishes", async () => {
    const hook = await Hook.start();
    onTestFinished(() => hook.stop());
    const eu = new AwsUser(server(), 'eu-west-1');
    const TopicArn = await eu.topics.create({}, 'hooked');
    const subscription = await eu.topics.subscribe(TopicArn, hook.url);
    await confirm(hook);
    await new AwsUser(server(), 'us-east-2').topics.publish(TopicArn, 'hi');
    const [handshake, delivery] = [await hook.post(1), await hook.post(2)];
    expect(JSON.parse(handshake.body)).toMatchObject({ TopicArn });
    expect(JSON.parse(delivery.body)).toMatchObject({ TopicArn });
    expect(delivery.headers).toMatchObject({
      'x-amz-sns-topic-arn': TopicArn,
      'x-amz-sns-subscription-arn': subscription,
    });
  });

  it.each([
    ['presigned', 'X-Amz-Credential=test/20260101/ap-south-1/sns/aws4_request', 'ap-south-1'],
    ['unsigned', '', 'kubemq'],
    ['malformed', 'X-Amz-Credential=test/20260101/a:b/sns/aws4_request', 'kubemq'],
  ])('finds the region of a request that is %s', async (_kind, query, region) => {
    const answer = await fetch(`${urlOf(server(), 'aws')}/?Action=CreateTopic&Name=news&${query}`, {
      method: 'POST',
    });
    expect(await answer.text()).toContain(`arn:aws:sns:${region}:000000000000:news`);
  });
});

describe('with namespaces off', () => {
  async function startWatched() {
    const hints: string[] = [];
    const log: Log = {
      ...silentLog,
      warn(message) {
        if (message.includes('NAMESPACES_ENABLE')) hints.push(message);
      },
      child: () => log,
    };
    const config = {
      store: { engine: 'memory' },
      connectors: { pubSub: { topics: [{ name: 'declared' }] } },
    } as const;
    const running = await startServer({ alone: true, connectors: ['aws', 'gcp'], log, config });
    onTestFinished(() => running.stop());
    return { running, hints };
  }

  it('logs one hint when two regions or accounts use one name', async () => {
    const { running, hints } = await startWatched();
    const url = await new AwsUser(running, 'us-east-1').queues.create({}, 'orders');
    await new AwsUser(running, 'us-east-1', 'another-key').queues.create({}, 'orders');
    await new AwsUser(running, 'eu-west-1').queues.create({}, 'other');
    expect(hints).toEqual([]);
    expect(await new AwsUser(running, 'eu-west-1').queues.create({}, 'orders')).toBe(url);
    expect(await new AwsUser(running, 'us-east-1', '111122223333').queues.create({}, 'orders')).toBe(url);
    expect(hints).toEqual([expect.stringMatching(/us-east-1 .* eu-west-1 share the SQS queue 'orders'/)]);
  });

  it('logs one hint when two projects use one name', async () => {
    const { running, hints } = await startWatched();
    const { publisher } = pubSubClients(running);
    await publisher.getTopic({ topic: 'projects/a/topics/declared' });
    await publisher.createTopic({ name: 'projects/a/topics/orders' });
    expect(hints).toEqual([]);
    await expect(publisher.createTopic({ name: 'projects/b/topics/orders' })).rejects.toThrow(
      'ALREADY_EXISTS',
    );
    await publisher.getTopic({ topic: 'projects/c/topics/orders' });
    expect(hints).toEqual([
      expect.stringMatching(/project a .* project b share the Pub\/Sub topic 'orders'/),
      expect.stringContaining('(pubsub-other-project)'),
    ]);
  });
});
