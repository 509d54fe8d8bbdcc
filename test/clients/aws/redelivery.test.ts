import { ChangeMessageVisibilityCommand, DeleteQueueCommand, type Message } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { bodies, pass, Queues, startAwsServer, type AwsServer } from './aws-server.ts';
import { queueArn } from './sns-rig.ts';

const FIFO = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };

const clock = new ManualClock();
let server: AwsServer;
let queues: Queues;
beforeAll(async () => {
  // A late delete finds a dead letter only within one partition.
  server = await startAwsServer({ clock, alone: true });
  queues = new Queues(server);
});
afterAll(() => server.stop());

async function hide(
  QueueUrl: string,
  message: Message | undefined,
  VisibilityTimeout: number,
): Promise<void> {
  const ReceiptHandle = message?.ReceiptHandle;
  await server.sqs.send(new ChangeMessageVisibilityCommand({ QueueUrl, ReceiptHandle, VisibilityTimeout }));
}

describe('a FIFO group with a batch in flight', () => {
  async function batchOfThree(): Promise<{ url: string; held: readonly Message[] }> {
    const url = await queues.create(FIFO);
    for (const body of '1234') await queues.send(url, body, { MessageGroupId: 'g' });
    return { url, held: await queues.receive(url, { MaxNumberOfMessages: 3, VisibilityTimeout: 1 }) };
  }

  it('delivers its first message again when that is made visible, and no later one', async () => {
    const { url, held } = await batchOfThree();
    const waiting = queues.receive(url, { WaitTimeSeconds: 20 });
    await hide(url, held[2], 0);
    await hide(url, held[0], 0);
    const again = await waiting;
    expect(bodies(again)).toEqual(['1']);
    await hide(url, held[1], 0);
    expect(await queues.receive(url)).toEqual([]);
    await queues.delete(url, again[0]!);
    expect(bodies(await queues.receive(url))).toEqual(['2', '3', '4']);
  });

  it.each([
    [0, []],
    [1, ['1']],
    [2, ['1', '2']],
  ])('delivers only the expired messages before the extended one at index %i', async (index, expected) => {
    const { url, held } = await batchOfThree();
    await hide(url, held[index], 60);
    await pass(clock, 2_000);
    expect(bodies(await queues.receive(url))).toEqual(expected);
  });

  it('delivers a visible message when the one before it is deleted', async () => {
    const { url, held } = await batchOfThree();
    await hide(url, held[1], 0);
    await queues.delete(url, held[0]!);
    expect(bodies(await queues.receive(url))).toEqual(['2']);
  });
});

it.each([0, 1])(
  'FIFO groups return in their order after a visibility timeout of %i s',
  async (VisibilityTimeout) => {
    const url = await queues.create(FIFO);
    for (const body of ['a1', 'b1', 'c1', 'a2']) await queues.send(url, body, { MessageGroupId: body[0] });
    expect(bodies(await queues.receive(url, { VisibilityTimeout }))).toEqual(['a1', 'a2', 'b1', 'c1']);
    await pass(clock, 2_000);
    expect(bodies(await queues.receive(url))).toEqual(['a1', 'a2', 'b1', 'c1']);
  },
);

it('a long poll fails when its queue is deleted', async () => {
  const QueueUrl = await queues.create();
  const polling = queues.receive(QueueUrl, { WaitTimeSeconds: 20 }).catch((error: unknown) => error);
  await queues.receive(QueueUrl);
  await server.sqs.send(new DeleteQueueCommand({ QueueUrl }));
  expect(await polling).toMatchObject({ name: 'QueueDoesNotExist' });
});

describe('after the last allowed delivery', () => {
  const redrive = (target: string, maxReceiveCount: number) => ({
    RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn(target), maxReceiveCount }),
  });
  const nameOf = (url: string): string => url.slice(url.lastIndexOf('/') + 1);

  async function withOneMessage(maxReceiveCount: number, deadAttributes = {}) {
    const dead = await queues.create(deadAttributes);
    const source = await queues.create(redrive(nameOf(dead), maxReceiveCount));
    await queues.send(source, 'm');
    return { source, dead };
  }

  it.each([0, 1])(
    'a delete after a visibility timeout of %i s leaves no dead letter',
    async (VisibilityTimeout) => {
      const { source, dead } = await withOneMessage(2);
      await queues.receive(source, { VisibilityTimeout: 0 });
      const [message] = await queues.receive(source, { VisibilityTimeout });
      await pass(clock, 2_000);
      await queues.delete(source, message!);
      expect([await queues.receive(source), await queues.receive(dead)]).toEqual([[], []]);
    },
  );

  it('a late delete leaves a dead letter that has been received from its new queue', async () => {
    const { source, dead } = await withOneMessage(1);
    const [message] = await queues.receive(source, { VisibilityTimeout: 0 });
    await queues.receive(dead, { VisibilityTimeout: 0, WaitTimeSeconds: 20 });
    await queues.delete(source, message!);
    expect(bodies(await queues.receive(dead))).toEqual(['m']);
  });

  it('ApproximateReceiveCount continues through a chain of queues, each of which allows its own deliveries', async () => {
    const last = await queues.create();
    const { source, dead } = await withOneMessage(3, redrive(nameOf(last), 2));
    const counts: unknown[] = [];
    for (const url of [source, source, source, dead, dead, last]) {
      const [message] = await queues.receive(url, { VisibilityTimeout: 0, WaitTimeSeconds: 20 });
      counts.push(message?.Attributes?.ApproximateReceiveCount);
    }
    expect(counts).toEqual(['1', '2', '3', '4', '5', '6']);
  });
});
