import { ChangeMessageVisibilityCommand, type Message } from '@aws-sdk/client-sqs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { bodies, pass, Queues, startAwsServer, type AwsServer } from './aws-server.ts';

const FIFO = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };

let clock: ManualClock;
let server: AwsServer;
let queues: Queues;
/** One group's three messages, in their last allowed delivery. */
let held: readonly Message[];
beforeEach(async () => {
  clock = new ManualClock();
  server = await startAwsServer({ clock });
  queues = new Queues(server);
  await queues.create(FIFO, 'dead');
  const deadLetterTargetArn = 'arn:aws:sqs:kubemq:000000000000:dead.fifo';
  await queues.create(
    { ...FIFO, RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 }) },
    'q',
  );
  for (const body of '123') await queues.send('q.fifo', body, { MessageGroupId: 'g' });
  held = await queues.receive('q.fifo', { VisibilityTimeout: 1 });
});
afterEach(() => server.stop());

async function hide(index: number, VisibilityTimeout: number): Promise<void> {
  const { ReceiptHandle } = held[index]!;
  await server.sqs.send(
    new ChangeMessageVisibilityCommand({ QueueUrl: 'q.fifo', ReceiptHandle, VisibilityTimeout }),
  );
}

const letters = async () => bodies(await queues.receive('dead.fifo', { WaitTimeSeconds: 20 }));

it('a group keeps its order when its messages are requeued in reverse', async () => {
  for (const index of [2, 1, 0]) await hide(index, 0);
  expect(await letters()).toEqual(['1', '2', '3']);
});

it('a group keeps its order when its first message expires last', async () => {
  await hide(0, 3);
  await pass(clock, 4000);
  expect(await letters()).toEqual(['1', '2', '3']);
});

it('a message that waited for the rest of its batch is not delivered again once the rest is deleted', async () => {
  await hide(1, 0);
  for (const index of [0, 2]) await queues.delete('q.fifo', held[index]!);
  await queues.send('q.fifo', '4', { MessageGroupId: 'g' });
  expect(bodies(await queues.receive('q.fifo'))).toEqual(['4']);
  expect(await letters()).toEqual(['2']);
});
