import {
  DeleteTopicCommand,
  GetTopicAttributesCommand,
  ListSubscriptionsCommand,
  ListTopicsCommand,
} from '@aws-sdk/client-sns';
import {
  DeleteQueueCommand,
  GetQueueUrlCommand,
  ListDeadLetterSourceQueuesCommand,
  ListMessageMoveTasksCommand,
  StartMessageMoveTaskCommand,
} from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { confirm, Hook } from '../../aws/sns-rig.ts';
import { listResources } from '../../../support/protocol-helpers/resources.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { AwsUser, redriveTo } from './clients.ts';

const ACCOUNT = '111122223333';

describe('AWS accounts and regions as namespaces', () => {
  const server = useServer({
    connectors: ['aws'],
    config: {
      namespaces: { enable: true },
      aliases: [{ alias: 'sqs.@000000000000/sa-east-1/aliased', channel: 'shared' }],
      connectors: {
        aws: {
          webhookAllow: '127.0.0.1',
          queues: [
            { name: 'inbox', region: 'ca-central-1', deadLetter: { queue: 'dead', maxReceiveCount: 1 } },
            { name: 'dead', region: 'ca-central-1' },
          ],
          topics: [{ name: 'news', region: 'ca-central-1', subscriptions: [{ queue: 'inbox' }] }],
        },
      },
    },
  });
  const user = (region: string, accessKey?: string): AwsUser => new AwsUser(server(), region, accessKey);
  const three = () => [user('us-east-1'), user('eu-west-1'), user('us-east-1', ACCOUNT)] as const;

  it('keeps queues of one name apart, and the default one on its plain channel', async () => {
    const users = three();
    const urls = await Promise.all(
      users.map((one, i) => one.queues.create({ VisibilityTimeout: `6${i}` }, 'orders')),
    );
    expect(urls.map((url) => new URL(url).pathname)).toEqual([
      '/000000000000/orders',
      '/eu-west-1.000000000000/orders',
      `/${ACCOUNT}/orders`,
    ]);
    for (const [i, one] of users.entries()) {
      expect(await one.list('orders')).toEqual([urls[i]]);
      await one.queues.send('orders', `for ${i}`);
    }
    const [us] = users;
    expect(await Promise.all(urls.map((url) => us.bodies(url)))).toEqual([['for 0'], ['for 1'], ['for 2']]);
    expect(await Promise.all(urls.map((url) => us.arnOf(url)))).toEqual([
      'arn:aws:sqs:us-east-1:000000000000:orders',
      'arn:aws:sqs:eu-west-1:000000000000:orders',
      `arn:aws:sqs:us-east-1:${ACCOUNT}:orders`,
    ]);
    expect((await us.list()).filter((url) => url.endsWith('/orders'))).toEqual([urls[0]]);
    const listed = (await listResources(server(), 'sqs-queue')).filter(({ id }) => id.endsWith('orders'));
    expect(listed.map(({ channel }) => channel)).toEqual([
      'sqs.@000000000000/eu-west-1/orders',
      `sqs.@${ACCOUNT}/us-east-1/orders`,
      'sqs.orders',
    ]);
  });

  it("finds a queue by its owner, and by a URL without a region in the caller's region first", async () => {
    const [us, eu, other] = three();
    const owned = await other.queues.create({}, 'found');
    const byOwner = new GetQueueUrlCommand({ QueueName: 'found', QueueOwnerAWSAccountId: ACCOUNT });
    expect((await us.sqs.send(byOwner)).QueueUrl).toBe(owned);
    await expect(us.sqs.send(new GetQueueUrlCommand({ QueueName: 'found' }))).rejects.toThrow(
      'does not exist',
    );
    const plain = await us.queues.create({}, 'found');
    expect(await eu.arnOf(plain)).toContain(':us-east-1:');
    await eu.queues.create({}, 'found');
    expect(await eu.arnOf(plain)).toContain(':eu-west-1:');
    expect(await us.arnOf(plain.replace('/0000', '/queue/eu-west-1/0000'))).toContain(':eu-west-1:');
  });

  it('dead-letters and redrives FIFO messages within a namespace, and refuses a target outside it', async () => {
    const [us, eu] = three();
    const fifo = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
    const foreign = await us.queues.create(fifo, 'letters');
    const dead = await eu.queues.create(fifo, 'letters');
    const SourceArn = await eu.arnOf(dead);
    await expect(
      eu.queues.create({ ...fifo, ...redriveTo(await us.arnOf(foreign)) }, 'jobs'),
    ).rejects.toThrow('same account and region');
    const jobs = await eu.queues.create({ ...fifo, ...redriveTo(SourceArn) }, 'jobs');
    const sourcesOf = async (QueueUrl: string) =>
      (await us.sqs.send(new ListDeadLetterSourceQueuesCommand({ QueueUrl }))).queueUrls;
    expect([await sourcesOf(dead), await sourcesOf(foreign)]).toEqual([[jobs], []]);

    await eu.queues.send(jobs, 'job', { MessageGroupId: 'a/b' });
    await eu.reject(jobs);
    await eu.queues.receive(jobs);
    const letter = await eu.reject(dead);
    expect(letter?.Attributes).toMatchObject({
      MessageGroupId: 'a/b',
      DeadLetterQueueSourceArn: await eu.arnOf(jobs),
    });
    await eu.sqs.send(new StartMessageMoveTaskCommand({ SourceArn }));
    expect(await eu.bodies(jobs)).toEqual(['job']);
    const tasksOf = async (arn: string) =>
      (await us.sqs.send(new ListMessageMoveTasksCommand({ SourceArn: arn }))).Results ?? [];
    expect(await tasksOf(SourceArn)).toMatchObject([{ SourceArn }]);
    expect(await tasksOf(await us.arnOf(foreign))).toEqual([]);
  });

  it('delivers from a topic to queues of one name in other accounts and regions', async () => {
    const owner = user('eu-north-1', '444455556666');
    const TopicArn = await owner.topics.create({}, 'events');
    const users = three();
    const namesake = await users[0].topics.create({}, 'events');
    const urls = await Promise.all(users.map((one) => one.queues.create({}, 'copies')));
    for (const url of urls) await owner.topics.subscribe(TopicArn, await owner.arnOf(url));
    await users[0].topics.publish(namesake, 'elsewhere');
    await users[0].sns.send(new DeleteTopicCommand({ TopicArn: namesake }));
    await expect(users[0].topics.publish(TopicArn, 'other region')).rejects.toThrow(
      'Invalid parameter: TopicArn',
    );
    const otherRegion = user('eu-north-1');
    await otherRegion.topics.publish(TopicArn, 'hi');
    for (const url of urls) {
      const bodies = await users[0].bodies(url);
      expect(bodies.map((body) => JSON.parse(body) as unknown)).toMatchObject([{ TopicArn, Message: 'hi' }]);
    }
    expect((await owner.sns.send(new ListTopicsCommand())).Topics).toEqual([{ TopicArn }]);
    expect((await owner.sns.send(new ListSubscriptionsCommand())).Subscriptions).toHaveLength(3);
    expect((await users[0].sns.send(new ListTopicsCommand())).Topics).toEqual([]);
    expect((await users[0].sns.send(new ListSubscriptionsCommand())).Subscriptions).toEqual([]);
    const { Attributes } = await otherRegion.sns.send(new GetTopicAttributesCommand({ TopicArn }));
    expect(Attributes).toMatchObject({ TopicArn, Owner: '444455556666' });
  });

  it("sends what cannot be delivered to the subscription's own dead-letter queue", async () => {
    const eu = user('eu-west-2');
    const [gone, dead] = [await eu.queues.create({}, 'gone'), await eu.queues.create({}, 'undelivered')];
    const topic = await eu.topics.create();
    const subscription = await eu.topics.subscribe(topic, await eu.arnOf(gone), {
      RawMessageDelivery: 'true',
    });
    await eu.topics.set(
      subscription,
      'RedrivePolicy',
      JSON.stringify({ deadLetterTargetArn: await eu.arnOf(dead) }),
    );
    await eu.sqs.send(new DeleteQueueCommand({ QueueUrl: gone }));
    await eu.topics.publish(topic, 'lost');
    expect(await eu.bodies(dead)).toEqual(['lost']);
  });

  it('confirms an HTTP subscription of another account through its unsigned link', async () => {
    const hook = await Hook.start();
    onTestFinished(() => hook.stop());
    const other = user('eu-west-3', ACCOUNT);
    const TopicArn = await other.topics.create();
    await other.topics.subscribe(TopicArn, hook.url);
    await confirm(hook);
    await other.topics.publish(TopicArn, 'hi');
    expect(JSON.parse((await hook.post(2)).body)).toMatchObject({ TopicArn, Message: 'hi' });
  });

  it('creates declared resources in the region that they name', async () => {
    const canada = user('ca-central-1');
    await canada.topics.publish('arn:aws:sns:ca-central-1:000000000000:news', 'hi');
    expect(await canada.bodies('inbox')).toHaveLength(1);
    expect(await canada.attributesOf('inbox')).toMatchObject(redriveTo(await canada.arnOf('dead')));
    expect(await user('us-east-1').list('inbox')).toEqual([]);
  });

  it('shares an aliased queue of a namespace with the admin API', async () => {
    const brazil = user('sa-east-1');
    await brazil.queues.send(await brazil.queues.create({}, 'aliased'), 'hi');
    for (const channel of ['shared', 'sqs.@000000000000/sa-east-1/aliased']) {
      const answer = await fetch(`${urlOf(server(), 'api')}/api/v1/queues/${encodeURIComponent(channel)}`);
      expect(await answer.json()).toMatchObject({ ready: 1 });
    }
  });

  it('reports a 12-digit access key as the account of the caller', async () => {
    const query = `Action=GetCallerIdentity&X-Amz-Credential=${ACCOUNT}/20260101/us-east-1/sts/aws4_request`;
    const answer = await fetch(`${urlOf(server(), 'aws')}/?${query}`, { method: 'POST' });
    expect(await answer.text()).toContain(`<Account>${ACCOUNT}</Account>`);
  });
});

describe('access rules with namespaces', () => {
  const rule = (ClientID: string, Channel: string) => ({
    ClientID,
    Channel,
    Queues: true,
    Read: true,
    Write: true,
  });
  const server = useServer({
    connectors: ['aws'],
    config: {
      namespaces: { enable: true },
      authorization: {
        enable: true,
        policyData: JSON.stringify([
          rule('plain', 's[qn]s\\.orders'),
          rule(ACCOUNT, `s[qn]s\\.@${ACCOUNT}/.*`),
        ]),
      },
      connectors: {
        aws: {
          credentials: ['plain', ACCOUNT].map((accessKeyId) => ({ accessKeyId, secretAccessKey: 'secret' })),
        },
      },
    },
  });

  it('checks the resource that a request reaches, in whichever namespace', async () => {
    const plain = new AwsUser(server(), 'us-east-1', 'plain');
    const tenant = new AwsUser(server(), 'us-east-1', ACCOUNT);
    const [plainUrl, tenantUrl] = [
      await plain.queues.create({}, 'orders'),
      await tenant.queues.create({}, 'orders'),
    ];
    const [plainTopic, tenantTopic] = [
      await plain.topics.create({}, 'orders'),
      await tenant.topics.create({}, 'orders'),
    ];
    const plainArn = await plain.arnOf(plainUrl);
    for (const attempt of [
      () => plain.attributesOf(tenantUrl),
      () => plain.sqs.send(new GetQueueUrlCommand({ QueueName: 'orders', QueueOwnerAWSAccountId: ACCOUNT })),
      () => plain.topics.publish(tenantTopic, 'no'),
      () => new AwsUser(server(), 'eu-west-1', 'plain').topics.create({}, 'orders'),
      () => tenant.queues.send(plainUrl, 'no'),
      () => new AwsUser(server(), 'eu-west-1', ACCOUNT).attributesOf(plainUrl),
      () => tenant.topics.publish(plainTopic, 'no'),
      () => tenant.topics.subscribe(tenantTopic, plainArn),
    ])
      await expect(attempt()).rejects.toThrow('is not authorized');
  });
});
