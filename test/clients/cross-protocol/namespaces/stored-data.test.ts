import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../../src/app/start.ts';
import { configFrom } from '../../../../src/app/read-config.ts';
import { exportStore, importStore } from '../../../../src/app/store/stopped-store.ts';
import { SystemClock } from '../../../../src/base/clock.ts';
import { SystemIds } from '../../../../src/base/ids.ts';
import { silentLog } from '../../../../src/base/log.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { ResourceClient } from '../../../support/protocol-helpers/resources.ts';
import { startServer } from '../../../support/broker/server.ts';
import { AwsUser, pubSubClients } from './clients.ts';

const topic = 'projects/app/topics/orders';
const subscription = 'projects/app/subscriptions/work';

function newFolder(): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  return folder.path;
}

async function start(folder: string, enable: boolean): Promise<RunningBroker> {
  const config = { namespaces: { enable }, shutdown: { graceMs: 0 } };
  const running = await startServer({ alone: true, connectors: ['aws', 'gcp'], folder, config });
  onTestFinished(() => running.stop());
  return running;
}

/** Subscribes an SQS queue and a Pub/Sub subscription to topics. Returns the SNS topic's ARN. */
async function createAll(running: RunningBroker, region: string, queueRegion: string): Promise<string> {
  const aws = new AwsUser(running, region);
  const arn = await aws.topics.create({}, 'orders');
  await aws.queues.create({}, 'work');
  await aws.topics.subscribe(arn, `arn:aws:sqs:${queueRegion}:000000000000:work`, {
    RawMessageDelivery: 'true',
  });
  const { publisher, subscriber } = pubSubClients(running);
  await publisher.createTopic({ name: topic });
  await subscriber.createSubscription({ name: subscription, topic });
  return arn;
}

async function expectDelivery(running: RunningBroker, region: string, arn: string): Promise<void> {
  const aws = new AwsUser(running, region);
  await aws.topics.publish(arn, 'hi');
  expect(await aws.bodies('work')).toEqual(['hi']);
  const { publisher, subscriber } = pubSubClients(running);
  await publisher.publish({ topic, messages: [{ data: Buffer.from('hi') }] });
  const [{ receivedMessages }] = await subscriber.pull({ subscription, maxMessages: 10 });
  expect(receivedMessages).toHaveLength(1);
  expect((await publisher.listTopicSubscriptions({ topic }))[0]).toEqual([subscription]);
  expect((await publisher.listTopics({ project: 'projects/app' }))[0]).toMatchObject([{ name: topic }]);
}

it('keeps resources and their links when namespaces are turned on', async () => {
  const folder = newFolder();
  const before = await start(folder, false);
  const arn = await createAll(before, 'us-east-1', 'ap-south-1');
  await before.stop();
  const after = await start(folder, true);
  await expectDelivery(after, 'us-east-1', arn);
  expect((await pubSubClients(after).publisher.listTopics({ project: 'projects/other' }))[0]).toEqual([]);
});

it('carries namespaces through an export and an import', async () => {
  const folder = newFolder();
  const [source, target, file] = [join(folder, 'a'), join(folder, 'b'), join(folder, 'export')];
  const before = await start(source, true);
  const arn = await createAll(before, 'eu-west-1', 'eu-west-1');
  await before.stop();
  const parts = (path: string) => ({
    config: configFrom({ store: { path } }),
    clock: new SystemClock(),
    ids: new SystemIds(),
    log: silentLog,
  });
  await exportStore(parts(source), file);
  await importStore(parts(target), file);
  await expectDelivery(await start(target, true), 'eu-west-1', arn);
});

it('never takes a default resource for its namesake after namespaces are turned off', async () => {
  const folder = newFolder();
  const before = await start(folder, true);
  await createAll(before, 'eu-west-1', 'eu-west-1');
  await before.stop();
  const after = await start(folder, false);
  const aws = new AwsUser(after, 'eu-west-1');
  expect(await aws.list()).toEqual([]);
  const arn = await createAll(after, 'eu-west-1', 'eu-west-1');
  const resources = await ResourceClient.of(after);
  await resources.delete('sqs-queue', '@000000000000/eu-west-1/work');
  await resources.delete('sns-topic', '@000000000000/eu-west-1/orders');
  await expect(resources.delete('pubsub-topic', '@app/orders')).rejects.toThrow('NAMESPACES_ENABLE');
  await expectDelivery(after, 'eu-west-1', arn);
});
