// For each kind of worker: how a client defines one that keeps running, and how it removes it.
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Scheduler } from '@aws-sdk/client-scheduler';
import { UnsubscribeCommand } from '@aws-sdk/client-sns';
import { CancelMessageMoveTaskCommand, StartMessageMoveTaskCommand } from '@aws-sdk/client-sqs';
import { expect, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { CREDENTIALS } from '../../clients/aws/aws-server.ts';
import { ACCOUNT, confirm, queueArn, type Hook } from '../../clients/aws/sns-rig.ts';
import { AwsClients } from '../../clients/aws/trigger-rig.ts';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';

/** Returns the function that removes the definition, or undefined if its worker stays. */
type Define = (node: RunningBroker, hook: Hook) => Promise<Remove | undefined>;
export type Remove = (node: RunningBroker) => Promise<unknown>;

const aws = (node: RunningBroker) => new AwsClients(node.address('aws').port);

function sdk<Client extends { destroy(): void }>(
  Client: new (options: object) => Client,
  node: RunningBroker,
): Client {
  const client = new Client({
    endpoint: urlOf(node, 'aws'),
    region: 'us-east-1',
    credentials: { ...CREDENTIALS },
  });
  onTestFinished(() => client.destroy());
  return client;
}

async function resource(
  node: RunningBroker,
  kind: string,
  definition: Record<string, unknown>,
): Promise<Remove> {
  const { id } = await new AdminApi(node).create(kind, definition);
  return (other) => new AdminApi(other).call('DELETE', pathOf(kind, id));
}

async function managed(node: RunningBroker, path: string, body: object): Promise<Remove> {
  const call = async (at: RunningBroker, init: RequestInit) =>
    expect((await fetch(`${urlOf(at, 'amqp-management')}/api/${path}`, init)).ok).toBe(true);
  await call(node, { method: 'PUT', body: JSON.stringify(body) });
  return (other) => call(other, { method: 'DELETE' });
}

/** The settings that the cases need. */
export function settingsFor(hook: Hook): Record<string, string> {
  return {
    TRIGGERS: JSON.stringify([{ queue: 'triggered', url: hook.url }]),
    CONNECTORS_PUB_SUB_PUSH_ALLOW_HTTP: 'true',
    CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
    CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
  };
}

export const CASES: Readonly<Record<string, Define>> = {
  async route(node) {
    for (const name of ['from', 'to']) await resource(node, 'native-queue', { name });
    return resource(node, 'route', { name: 'moving', from: 'from', to: 'to' });
  },
  async 'Pub/Sub subscription'(node, hook) {
    await resource(node, 'pubsub-topic', { name: 'pushed' });
    const pushConfig = { pushEndpoint: hook.url };
    return resource(node, 'pubsub-subscription', { name: 'pushed', topic: 'pushed', pushConfig });
  },
  'Service Bus forwarding': (node) => resource(node, 'servicebus-topic', { name: 'forwarding' }),
  async shovel(node) {
    for (const name of ['from', 'to']) await managed(node, `queues/%2F/${name}`, { durable: true });
    const value = { 'src-uri': 'amqp://', 'src-queue': 'from', 'dest-uri': 'amqp://', 'dest-queue': 'to' };
    return managed(node, 'parameters/shovel/%2F/moving', { value });
  },
  'AMQP delay queue': (node) =>
    managed(node, 'exchanges/%2F/later', {
      type: 'x-delayed-message',
      durable: true,
      arguments: { 'x-delayed-type': 'fanout' },
    }),
  async 'SQS trigger'(node) {
    await aws(node).queues.create({}, 'triggered');
    return undefined;
  },
  async 'SNS confirmation queue'(node, hook) {
    const { topics } = aws(node);
    const next = hook.posts.length + 1;
    await topics.subscribe(await topics.create({}, 'unconfirmed'), hook.url);
    await hook.post(next);
    return undefined;
  },
  async 'SNS subscription'(node, hook) {
    const { topics } = aws(node);
    const next = hook.posts.length + 1;
    const SubscriptionArn = await topics.subscribe(await topics.create({}, 'hooked'), hook.url);
    await confirm(hook, next);
    return (other) => aws(other).sns.send(new UnsubscribeCommand({ SubscriptionArn }));
  },
  async 'replay of SNS subscription'(node) {
    const { topics, queues } = aws(node);
    const ArchivePolicy = '{"MessageRetentionPeriod":"1"}';
    const topic = await topics.create({ FifoTopic: 'true', ArchivePolicy }, 'archived');
    const ReplayPolicy = JSON.stringify({ PointType: 'Timestamp', StartingPoint: new Date().toISOString() });
    await queues.create({ FifoQueue: 'true' }, 'replayed');
    await topics.publish(topic, 'm', { MessageGroupId: 'g', MessageDeduplicationId: 'd' });
    const SubscriptionArn = await topics.subscribe(topic, queueArn('replayed.fifo'), { ReplayPolicy });
    return (other) => aws(other).sns.send(new UnsubscribeCommand({ SubscriptionArn }));
  },
  async 'move task of SQS queue'(node) {
    const { queues, sqs } = aws(node);
    await queues.create({}, 'dead');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('dead'), maxReceiveCount: 1 });
    await queues.create({ RedrivePolicy }, 'redriven');
    // At one message a second, the task outlasts the test.
    await new AdminApi(node).send('sqs.dead', 1_000);
    const task = {
      SourceArn: queueArn('dead'),
      DestinationArn: queueArn('redriven'),
      MaxNumberOfMessagesPerSecond: 1,
    };
    const { TaskHandle } = await sqs.send(new StartMessageMoveTaskCommand(task));
    return (other) => aws(other).sqs.send(new CancelMessageMoveTaskCommand({ TaskHandle }));
  },
  async 'EventBridge replay'(node) {
    const events = sdk(EventBridge, node);
    const { Arn } = await events.describeEventBus({});
    const { ArchiveArn } = await events.createArchive({ ArchiveName: 'kept', EventSourceArn: Arn });
    const times = { EventStartTime: new Date(0), EventEndTime: new Date() };
    await events.startReplay({
      ReplayName: 'again',
      EventSourceArn: ArchiveArn,
      Destination: { Arn },
      ...times,
    });
    return (other) => sdk(EventBridge, other).cancelReplay({ ReplayName: 'again' });
  },
  async 'EventBridge delivery queue'(node) {
    const events = sdk(EventBridge, node);
    await events.createEventBus({ Name: 'orders' });
    await events.putRule({ Name: 'all', EventBusName: 'orders', EventPattern: '{"source":["a"]}' });
    await events.putTargets({
      Rule: 'all',
      EventBusName: 'orders',
      Targets: [{ Id: 't', Arn: queueArn('missing') }],
    });
    await events.putEvents({
      Entries: [{ EventBusName: 'orders', Source: 'a', DetailType: 'b', Detail: '{}' }],
    });
    return undefined;
  },
  async 'Scheduler partition'(node) {
    await sdk(Scheduler, node).createSchedule({
      Name: 'daily',
      ScheduleExpression: 'rate(1 day)',
      FlexibleTimeWindow: { Mode: 'OFF' },
      Target: { Arn: queueArn('missing'), RoleArn: `arn:aws:iam::${ACCOUNT.split(':')[1]}:role/any` },
    });
    return undefined;
  },
};
