import { startBroker } from '../../connector-rules/support/brokers.ts';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Scheduler } from '@aws-sdk/client-scheduler';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { CatalogLeader } from '../../../src/cluster/catalog/catalog-leader.ts';
import { ClusterNode } from '../../../src/cluster/node.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import { at, schedule } from '../../clients/scheduler/rig.ts';
import { arnOf, openAws } from '../../support/uniform-clients/aws.ts';
import type { Protocol } from '../../support/uniform-clients/client.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sns, snsFifo } from '../../support/uniform-clients/sns.ts';
import { sqs, sqsFifo } from '../../support/uniform-clients/sqs.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced, partitionsOf } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const PATIENT = { timeout: 60_000, interval: 50 };
const FUNCTION = 'arn:aws:lambda:us-east-1:000000000000:function:work';
const ROLE = 'arn:aws:iam::000000000000:role/r';

type World = Awaited<ReturnType<typeof openWorld>>;
/** Creates its resources, and returns the traffic, which resolves when `body` has arrived. */
type Path = (world: World, name: string) => Promise<(body: string) => Promise<unknown>>;

/** Records the bodies of requests, and how many were open at once on the function's path. */
async function startEndpoint() {
  const seen = { bodies: [] as string[], open: 0, openMax: 0 };
  const server = createServer((request, response) => {
    const weight = Number(request.url === '/work');
    seen.openMax = Math.max(seen.openMax, (seen.open += weight));
    void text(request).then((body) =>
      setTimeout(() => {
        seen.open -= weight;
        seen.bodies.push(body);
        response.end('{}');
      }, 100 * weight),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => server.close().closeAllConnections());
  return { seen, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

function openWorld(node: RunningBroker, { seen, url }: Awaited<ReturnType<typeof startEndpoint>>) {
  const endpoint = { port: (listener: string) => node.address(listener).port };
  const aws = openAws(endpoint);
  onTestFinished(() => aws.cut());
  const api = new AdminApi(node);
  const stored = async (queue: string) =>
    (await node.broker.peek(channelName(queue), 100)).map(({ message }) =>
      Buffer.from(message.body).toString(),
    );
  return {
    node,
    endpoint,
    api,
    url,
    sqs: new SQS({ ...aws.config, useQueueUrlAsEndpoint: false }),
    sns: new SNS(aws.config),
    scheduler: new Scheduler(aws.config),
    events: new EventBridge(aws.config),
    publish: (kind: string, id: string, body: string) =>
      api.call('POST', `${pathOf(kind, id)}/publish`, { body }),
    posted: (part: string) => vi.waitUntil(() => seen.bodies.find((one) => one.includes(part)), PATIENT),
    queued: (queue: string, part: string) =>
      vi.waitUntil(async () => (await stored(queue)).some((one) => one.includes(part)), PATIENT),
  };
}

/** A new client repeats the creation, as applications do when they start. Then it sends, receives and acknowledges. */
const roundTrip =
  (protocol: Protocol): Path =>
  async ({ endpoint }, name) => {
    const connect = async () => {
      const client = await protocol.connect(endpoint);
      onTestFinished(() => client.cut());
      await client.create(name).catch((error: unknown) => expect(String(error)).toContain('already exists'));
      return client;
    };
    await (await connect()).close();
    return async (body) => {
      const client = await connect();
      await client.send(name, [{ body, id: body, ...(name.includes('fifo') && { key: 'k' }) }]);
      const consumer = await client.consume(name);
      await vi.waitUntil(async () => {
        const taken = await consumer.take(10, 1_000);
        if (taken.length > 0) await consumer.ack(taken);
        return taken.some((one) => one.body.toString() === body);
      }, PATIENT);
      await client.close();
    };
  };

const routeFrom =
  (kind: string, prefix: string): Path =>
  async ({ api, publish, queued }, name) => {
    const { id } = await api.create(kind, { name });
    await api.create('native-queue', { name: `${name}-out` });
    await api.create('route', { from: prefix + name, to: `${name}-out` });
    return (body) => publish(kind, id, JSON.stringify({ body })).then(() => queued(`${name}-out`, body));
  };

async function ruleTo({ events }: World, name: string, Arn: string, more = {}) {
  await events.createEventBus({ Name: name });
  await events.putRule({ EventBusName: name, Name: name, EventPattern: '{"source":["s"]}' });
  await events.putTargets({ EventBusName: name, Rule: name, Targets: [{ Id: 't', Arn, ...more }] });
  return (body: string) =>
    events.putEvents({
      Entries: [{ EventBusName: name, Source: 's', DetailType: 't', Detail: JSON.stringify({ body }) }],
    });
}

const PATHS: Readonly<Record<string, Path>> = {
  ...Object.fromEntries(
    [sqs, sqsFifo, sns, snsFifo, eventBridge, pubSub, serviceBus, native, eventsStore].map((one) => [
      one.name.toLowerCase().replaceAll(' ', '-'),
      roundTrip(one),
    ]),
  ),
  'route-queue': routeFrom('sqs-queue', 'sqs.'),
  'route-sns': routeFrom('sns-topic', 'sns.'),
  'route-bus': routeFrom('eventbridge-bus', 'eventbridge.'),
  'route-pubsub': routeFrom('pubsub-topic', 'gcp.'),
  'route-service-bus': routeFrom('servicebus-topic', 'servicebus.'),
  'route-kafka': routeFrom('kafka-topic', 'kafka.'),
  async 'routes-to-fifo'({ api, sns, publish, queued }, name) {
    const Attributes = { FifoTopic: 'true', ArchivePolicy: '{"MessageRetentionPeriod":1}' };
    const { TopicArn } = await sns.createTopic({ Name: `${name}.fifo`, Attributes });
    await api.create('sqs-queue', { name });
    await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', name) });
    // Some of them are on another node than the topic.
    const sources = [1, 2, 3, 4].map((i) => `${name}-${i}`);
    for (const from of sources) {
      await api.create('native-queue', { name: from });
      await api.create('route', { from, to: `sns.${name}.fifo`, key: 'k' });
    }
    return async (body) => {
      for (const from of sources) await publish('native-queue', from, body + from);
      for (const from of sources) await queued(`sqs.${name}`, body + from);
    };
  },
  async reads({ sqs, sns }, name) {
    await sqs.createQueue({ QueueName: name });
    const { TopicArn } = await sns.createTopic({ Name: name });
    return async () => {
      const { QueueUrl } = await sqs.getQueueUrl({ QueueName: name });
      await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] });
      await sqs.listMessageMoveTasks({ SourceArn: arnOf('sqs', name) });
      await sns.getTopicAttributes({ TopicArn });
    };
  },
  async webhook({ sns, url, posted }, name) {
    const { TopicArn } = await sns.createTopic({ Name: name });
    await sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: url });
    const { Token } = JSON.parse(await posted('SubscriptionConfirmation'));
    await sns.confirmSubscription({ TopicArn, Token });
    return (body) => sns.publish({ TopicArn, Message: body }).then(() => posted(body));
  },
  async trigger({ sqs, posted }, name) {
    const { QueueUrl } = await sqs.createQueue({ QueueName: name });
    return (body) => sqs.sendMessage({ QueueUrl, MessageBody: body }).then(() => posted(body));
  },
  async 'sns-function'({ sns, posted }, name) {
    const { TopicArn } = await sns.createTopic({ Name: name });
    await sns.subscribe({ TopicArn, Protocol: 'lambda', Endpoint: FUNCTION });
    return (body) => sns.publish({ TopicArn, Message: body }).then(() => posted(body));
  },
  async 'rule-function-archive'(world, name) {
    const put = await ruleTo(world, name, FUNCTION);
    const { Arn } = await world.events.describeEventBus({ Name: name });
    await world.events.createArchive({ ArchiveName: name, EventSourceArn: Arn });
    const count = async () => (await world.events.describeArchive({ ArchiveName: name })).EventCount!;
    return async (body) => {
      const before = await count();
      await put(body);
      await world.posted(body);
      expect(await count()).toBe(before + 1);
    };
  },
  async 'api-destination'(world, Name) {
    const { ConnectionArn } = await world.events.createConnection({
      Name,
      AuthorizationType: 'API_KEY',
      AuthParameters: { ApiKeyAuthParameters: { ApiKeyName: 'k', ApiKeyValue: 'v' } },
    });
    const destination = { Name, ConnectionArn, HttpMethod: 'POST', InvocationEndpoint: world.url } as const;
    const { ApiDestinationArn } = await world.events.createApiDestination(destination);
    const put = await ruleTo(world, Name, ApiDestinationArn!, { RoleArn: ROLE });
    return (body) => put(body).then(() => world.posted(body));
  },
  async deduplication({ sns, sqs, api }, name) {
    const { TopicArn } = await sns.createTopic({ Name: `${name}.fifo`, Attributes: { FifoTopic: 'true' } });
    await api.create('sqs-queue', { name });
    await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', name) });
    return async (Message) => {
      const publish = () =>
        sns.publish({ TopicArn, Message, MessageGroupId: 'g', MessageDeduplicationId: Message });
      await Promise.all([publish(), publish()]);
      const receive = {
        QueueUrl: name,
        MaxNumberOfMessages: 10,
        VisibilityTimeout: 600,
        WaitTimeSeconds: 20,
      };
      expect((await sqs.receiveMessage(receive)).Messages).toHaveLength(1);
    };
  },
  async 'move-task'({ sqs, node }, name) {
    const SourceArn = arnOf('sqs', name);
    await sqs.createQueue({ QueueName: name });
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: SourceArn, maxReceiveCount: 1 });
    await sqs.createQueue({ QueueName: `${name}-out`, Attributes: { RedrivePolicy } });
    await node.broker.send(
      Array.from({ length: 900 }, () => ({ channel: channelName(`sqs.${name}`), body: Buffer.from('m') })),
      { form: 'send' },
    );
    await sqs.startMessageMoveTask({
      SourceArn,
      DestinationArn: `${SourceArn}-out`,
      MaxNumberOfMessagesPerSecond: 2,
    });
    const moved = async () =>
      (await sqs.listMessageMoveTasks({ SourceArn })).Results![0]!.ApproximateNumberOfMessagesMoved!;
    // It saves its count every second.
    return async () => {
      const before = await moved();
      await vi.waitUntil(async () => (await moved()) > before + 3, PATIENT);
    };
  },
  async push({ api, url, publish, posted }, name) {
    const { id } = await api.create('pubsub-topic', { name });
    await api.create('pubsub-subscription', { name, topic: name, pushConfig: { pushEndpoint: url } });
    return (body) => publish('pubsub-topic', id, body).then(() => posted(btoa(body)));
  },
  async 'last-use'({ api, publish }, name) {
    const ids: string[] = [];
    for (const round of [1, 2, 3])
      ids.push(
        (await api.create('servicebus-topic', { name: `${name}-${round}`, autoDeleteOnIdle: 'PT1H' })).id,
      );
    return (body) => publish('servicebus-topic', ids.pop()!, body);
  },
  async forwarding({ api, publish, queued }, name) {
    await api.create('servicebus-queue', { name: `${name}-out` });
    const { id } = await api.create('servicebus-queue', { name, forwardTo: `${name}-out` });
    return (body) => publish('servicebus-queue', id, body).then(() => queued(`servicebus.${name}-out`, body));
  },
};

async function replayPages({ events }: World, pages: number): Promise<void> {
  const { EventBusArn: Arn } = await events.createEventBus({ Name: 'past' });
  const { ArchiveArn } = await events.createArchive({ ArchiveName: 'past', EventSourceArn: Arn });
  const Entries = Array.from({ length: 10 }, () => ({
    EventBusName: 'past',
    Source: 's',
    DetailType: 't',
    Detail: '{}',
  }));
  await Promise.all(Array.from({ length: 10 * pages }, () => events.putEvents({ Entries })));
  const ReplayName = 'again';
  await events.startReplay({
    ReplayName,
    EventSourceArn: ArchiveArn,
    EventStartTime: new Date(1_000),
    EventEndTime: new Date(),
    Destination: { Arn },
  });
  await vi.waitUntil(
    async () => (await events.describeReplay({ ReplayName })).State === 'COMPLETED',
    PATIENT,
  );
}

/** From now on, no node can open the controller partition. */
function keepControllerClosed(): void {
  const open = Reflect.get(ClusterNode.prototype, 'open');
  vi.spyOn(ClusterNode.prototype, 'open').mockImplementation(async function (this: ClusterNode, request) {
    const broker = await open.call(this, request);
    if (request.partition !== CONTROLLER) return broker;
    await broker.close();
    throw new BrokerError('unavailable', 'The checkpoint cannot be read');
  });
}

describe.skipIf(natsMissing !== undefined)('the paths of messages in a cluster', () => {
  it('write nothing to the catalog, and work without the controller', async () => {
    const nats = await startNats();
    const folder = temporaryFolder();
    onTestFinished(async () => {
      vi.restoreAllMocks();
      await nats.stop();
      folder.remove();
    });
    const endpoint = await startEndpoint();
    const file = join(folder.path, 'polymq.json');
    const functions = [{ name: 'work', url: `${endpoint.url}/work`, reservedConcurrentExecutions: 1 }];
    writeFileSync(file, JSON.stringify({ functions, triggers: [{ queue: 'trigger', function: 'work' }] }));
    const environment = {
      POLYMQ_CONFIG: file,
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '4',
      NATS_LEASE_MS: '10000',
    };
    const controller = await startBroker(environment);
    keepControllerClosed();
    const others = [await startBroker(environment), await startBroker(environment)];
    await balanced([controller, ...others]);
    const world = openWorld(others[0]!, endpoint);
    const traffic = new Map<string, (body: string) => Promise<unknown>>();
    for (const [name, path] of Object.entries(PATHS)) traffic.set(name, await path(world, name));
    const failuresIn = async (round: string) => {
      const failures: string[] = [];
      await Promise.all(
        Array.from(traffic, ([name, run]) =>
          run(`${round}-${name}.`).catch((error: unknown) => failures.push(`${name}: ${String(error)}`)),
        ),
      );
      return failures;
    };
    expect(await failuresIn('first')).toEqual([]);

    const changes = vi.spyOn(CatalogLeader.prototype, 'change');
    expect(await failuresIn('counted')).toEqual([]);
    expect.soft(changes.mock.calls.flat(2)).toEqual([]);
    expect.soft(endpoint.seen.openMax).toBe(1);

    changes.mockClear();
    await replayPages(world, 3);
    const states = changes.mock.calls.flat(2).filter((one) => 'key' in one && one.key === 'again');
    expect
      .soft(states)
      .toMatchObject(['STARTING', 'RUNNING', 'COMPLETED'].map((state) => ({ value: { state } })));

    // On all but a very slow machine, it is due when the controller has gone.
    await world.sqs.createQueue({ QueueName: 'jobs' });
    await world.scheduler.createSchedule(schedule('due', at(Date.now() + 4_000)));
    for (const { placement } of others) await placement.confirmed();
    await controller.stop();
    await balanced(others);
    expect(await failuresIn('alone')).toEqual([]);
    await world.queued('sqs.jobs', 'due');
    expect(others[0]!.broker.registry.count('aws.schedule-progress')).toBe(0);
    expect(others.flatMap(partitionsOf)).not.toContain(CONTROLLER);
  }, 300_000);
});
