// A healthy and a broken application of the clouds' libraries, with their default settings.
import { ServiceBusClient } from '@azure/service-bus';
import { Consumer } from 'sqs-consumer';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectClients } from '../../gcp/clients.ts';
import { pubSub, subscriptionOf } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import {
  countOf,
  expectFailingOnAll,
  expectHarmless,
  expectHealthy,
  orders,
  PATIENTLY,
  type QueueOfApplication,
} from './applications.ts';
import { useScenes, type Scene } from './scene.ts';

const newScene = useScenes();

function handle(body: string): void {
  if (body === 'fail') throw new Error('The handler has failed');
}

async function startAws(scene: Scene): Promise<QueueOfApplication> {
  const sender = await scene.connect(sqs);
  await sender.sqs.createQueue({ QueueName: scene.name });
  const consumer = Consumer.create({
    sqs: (await scene.connect(sqs)).sqs,
    queueUrl: sender.urlOf(scene.name),
    async handleMessage(message) {
      handle(message.Body!);
      return message;
    },
  });
  consumer.on('processing_error', () => undefined).on('error', () => undefined);
  consumer.start();
  onTestFinished(() => consumer.stop({ abort: true }));
  return { scene, sender, channel: sqs.channelOf(scene.name) };
}

async function startGoogle(scene: Scene): Promise<QueueOfApplication> {
  const sender = await scene.connect(pubSub);
  await sender.create(scene.name);
  const clients = connectClients(scene.port(pubSub.listener));
  const subscription = clients.pubsub.subscription(subscriptionOf(scene.name));
  subscription.on('message', (message) => (String(message.data) === 'fail' ? message.nack() : message.ack()));
  onTestFinished(() => subscription.close().then(() => clients.close()));
  const { channelOf } = pubSub;
  return { scene, sender, channel: channelOf(scene.name) };
}

async function startAzure(scene: Scene): Promise<QueueOfApplication> {
  const sender = await scene.connect(serviceBus);
  await sender.admin.createQueue(scene.name);
  const client = new ServiceBusClient(
    `Endpoint=sb://127.0.0.1:${scene.port(serviceBus.listener)};SharedAccessKeyName=a;SharedAccessKey=b;UseDevelopmentEmulator=true`,
  );
  client.createReceiver(scene.name).subscribe({
    processMessage: async ({ body }) => handle(String(body)),
    processError: async () => undefined,
  });
  onTestFinished(() => client.close());
  return { scene, sender, channel: serviceBus.channelOf(scene.name) };
}

describe.each([
  ['the AWS SDK', startAws],
  ["Google's subscriber", startGoogle],
])('%s', (_, start) => {
  it('is no problem while it works', async () => expectHealthy(await start(newScene())));

  it('is one problem when it fails on every message', async () =>
    expectFailingOnAll(await start(newScene())));
});

describe("Azure's receiver", () => {
  it('is no problem while it works', async () => expectHealthy(await startAzure(newScene())));

  it('shows by its dead letters when it fails on every message', async () => {
    const queue = await startAzure(newScene());
    await queue.sender.send(queue.scene.name, orders('fail', 2));
    await expect.poll(() => countOf(queue, 'deadLettered'), PATIENTLY).toBe(2);
    const problems = await queue.scene.step();
    expect(problems).toMatchObject([{ code: expect.stringMatching(/^dead-letters/) }]);
    expectHarmless(problems);
  });
});
