import { serviceBus } from '../../../test/support/uniform-clients/service-bus.ts';
import type { Load } from '../load.ts';
import { addQueue, addTemporaryQueues, queueOf, WAIT_MS, withFields } from '../queues.ts';

const SESSIONS = 'service-bus-sessions';

/** A queue with abandoned and dead-lettered messages, and sessions that are used once. */
export async function addServiceBus(load: Load): Promise<void> {
  const client = await addQueue(load, serviceBus, {
    name: 'service-bus',
    perSecond: 10,
    batch: 10,
    role: 'rejects',
  });
  await addTemporaryQueues(load, serviceBus, 'service-bus');

  const flow = load.flow(SESSIONS);
  const queue = queueOf(SESSIONS);
  await client.create(queue, { settings: { requiresSession: true } });
  load.every(SESSIONS, 4, async (turn) => {
    const session = `session-${turn}`;
    await flow.send(1, (messages) => client.send(queue, withFields(messages, { key: session })));
    const consumer = await client.consume(queue, { session, prefetch: 0 });
    await flow.settle(consumer, await consumer.take(1, WAIT_MS), 'accepts');
    await consumer.receiver.close();
  });
}
