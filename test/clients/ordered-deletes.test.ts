import { ChangeMessageVisibilityCommand, DeleteMessageBatchCommand } from '@aws-sdk/client-sqs';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { RunningBroker } from '../../src/app/start.ts';
import { MemoryJournal } from '../../src/journal/memory/index.ts';
import { SdkClients } from '../support/protocol-helpers/sdk-clients.ts';
import { startServer } from '../support/broker/server.ts';
import { PROJECT } from './gcp/clients.ts';

const journal = new MemoryJournal();
let running: RunningBroker;
let clients: SdkClients;

beforeAll(async () => {
  running = await startServer({ connectors: ['aws', 'gcp'], journal });
  clients = new SdkClients(running);
});

afterEach(release);

afterAll(async () => {
  await clients.close();
  await running.stop();
});

function release(): void {
  journal.faults.holdCommits = false;
  journal.commit();
}

/** Runs `remove` while the journal commits nothing, and expects that it neither answers nor lets `receive` see the next message. */
async function expectHeld(remove: () => Promise<unknown>, receive: () => Promise<readonly unknown[]>) {
  journal.faults.holdCommits = true;
  const appends = vi.spyOn(journal, 'append');
  let isAnswered = false;
  const removed = remove().then(() => (isAnswered = true));
  await vi.waitFor(() => expect(appends).toHaveBeenCalled(), 10_000);
  appends.mockRestore();
  expect(await receive()).toEqual([]);
  expect(isAnswered).toBe(false);
  release();
  await removed;
  expect(await receive()).toHaveLength(1);
}

/** A FIFO queue with two messages in one group, of which the first is received. */
async function fifoQueue() {
  const { queues } = clients;
  const url = await queues.create({ FifoQueue: 'true', ContentBasedDeduplication: 'true' });
  for (const body of ['first', 'second']) await queues.send(url, body, { MessageGroupId: 'g' });
  const receive = () => queues.receive(url, { MaxNumberOfMessages: 1 });
  const [first = {}] = await receive();
  return { url, first, receive };
}

describe('deleting from an SQS FIFO queue', () => {
  it('DeleteMessage waits for the disk', async () => {
    const { url, first, receive } = await fifoQueue();
    await expectHeld(() => clients.queues.delete(url, first), receive);
  });

  it('DeleteMessageBatch waits for the disk', async () => {
    const { url, first, receive } = await fifoQueue();
    const input = { QueueUrl: url, Entries: [{ Id: 'a', ReceiptHandle: first.ReceiptHandle }] };
    await expectHeld(() => clients.sqs.send(new DeleteMessageBatchCommand(input)), receive);
  });

  it('does not confirm a deletion that left the message in the queue', async () => {
    const { url, first } = await fifoQueue();
    const input = { QueueUrl: url, ReceiptHandle: first.ReceiptHandle, VisibilityTimeout: 0 };
    await clients.sqs.send(new ChangeMessageVisibilityCommand(input));
    await expect(clients.queues.delete(url, first)).rejects.toThrow('The receipt handle has expired');
  });
});

describe('acknowledging on an ordered Pub/Sub subscription', () => {
  it('holds back the next message of the key until the disk has the acknowledgement', async () => {
    await clients.pubSubTopic('keys', { enableMessageOrdering: true });
    const { publisher, subscriber } = clients.gcp;
    const subscription = `projects/${PROJECT}/subscriptions/keys-inbox`;
    const messages = ['first', 'second'].map((text) => ({ data: Buffer.from(text), orderingKey: 'k' }));
    await publisher.publish({ topic: `projects/${PROJECT}/topics/keys`, messages });
    const [{ receivedMessages }] = await subscriber.pull({ subscription, maxMessages: 1 });
    const ackIds = [receivedMessages?.[0]?.ackId ?? ''];
    await expectHeld(
      () => subscriber.acknowledge({ subscription, ackIds }),
      () => clients.pull('keys'),
    );
  });
});
