import { arnOf } from '../../../test/support/uniform-clients/aws.ts';
import { eventBridge } from '../../../test/support/uniform-clients/eventbridge.ts';
import { sns } from '../../../test/support/uniform-clients/sns.ts';
import { sqs, sqsFifo } from '../../../test/support/uniform-clients/sqs.ts';
import type { Load } from '../load.ts';
import { addQueue, addTemporaryQueues, queueOf, withFields } from '../queues.ts';

/** A FIFO message group gets this many batches and is never used again, like the group of an order. */
const BATCHES_PER_GROUP = 4;

export async function addAws(load: Load): Promise<void> {
  await addQueue(load, sqs, { name: 'sqs', perSecond: 20, batch: 10, role: 'rejects' });
  await addQueue(load, sqsFifo, {
    name: 'fifo',
    perSecond: 10,
    batch: 5,
    role: 'retries',
    send: (client, queue, messages, turn) =>
      client.send(queue, withFields(messages, { key: `group-${Math.floor(turn / BATCHES_PER_GROUP)}` })),
  });
  await addQueue(load, sns, { name: 'sns', perSecond: 20, batch: 1, role: 'retries' });
  await addTemporaryQueues(load, sqs, 'sqs');
}

export async function addEventBridge(load: Load): Promise<void> {
  const { events } = await addQueue(load, eventBridge, {
    name: 'eventbridge',
    perSecond: 10,
    batch: 10,
    role: 'retries',
  });
  const Targets = [{ Id: 'queue', Arn: arnOf('sqs', queueOf('eventbridge')) }];
  const useRule = async (Name: string): Promise<void> => {
    await events.putRule({ Name, EventPattern: JSON.stringify({ source: [Name] }) });
    await events.putTargets({ Rule: Name, Targets });
    await events.removeTargets({ Rule: Name, Ids: ['queue'] });
    await events.deleteRule({ Name });
  };
  // The first rule stores the default bus, and the broker refuses other rules meanwhile.
  await useRule('soak');
  load.every('temporary EventBridge rule', 0.5, (turn) => useRule(`soak-${turn}`));
}
