import { Ledger } from '../client/ledger.js';
import { SqsConnection } from '../client/sqs.js';
import { phase, type Load } from './job.js';
import { receiveAndDelete, sqsQueue } from './sqs-drain.js';
import { BATCH_MAX, first, sendAll, sqsSenders } from './sqs.js';

/** Two for each partition of a default cluster. */
const QUEUES = 30;
/** Connections of each queue that send, and as many that receive. */
const EACH = 4;
/** Senders wait while so many messages are sent and not received. */
const AHEAD_MAX = 5_000;

/**
 * Concurrent SQS sends, receives and deletes in batches of ten on many queues. Each queue's connections go to the nodes
 * round-robin, as behind a plain load balancer. With two nodes, half of the requests reach the node that does not lead
 * their queue.
 */
export const sqsSpread: Load = async ({ job, label }) => {
  const ports = job.ports ?? [job.port];
  const ledger = new Ledger();
  const open = (): Promise<SqsConnection[]> =>
    Promise.all(
      Array.from({ length: EACH }, (_, i) => SqsConnection.open(ports[i % ports.length] as number)),
    );
  const lanes = await Promise.all(
    Array.from({ length: QUEUES }, async (_, i) => {
      const [senders, receivers] = [await open(), await open()];
      return { senders, receivers, queue: await sqsQueue(first(senders), `bench-${label}-${String(i)}`) };
    }),
  );
  let isOver = false;
  const receiving = lanes.flatMap(({ receivers, queue }) =>
    receivers.map(async (connection) => {
      while (!isOver) await receiveAndDelete({ connection, queue, ledger, waitSeconds: 1 });
    }),
  );
  const received = Promise.all(receiving);
  // An error is thrown at the next pause, or at the end.
  received.catch(() => undefined);
  const pause = (): Promise<unknown> =>
    Promise.race([received, new Promise((resolve) => setTimeout(resolve, 2))]);
  const run = await phase('send, receive and delete at once', job, async () => {
    const end = performance.now() + job.seconds * 1000;
    const hasRoom = (): boolean => ledger.sent - ledger.received < AHEAD_MAX;
    const senders = lanes.flatMap((lane) =>
      lane.senders.flatMap((one) => sqsSenders([one], lane.queue, BATCH_MAX, ledger)),
    );
    await Promise.all(
      senders.map(async (sender) => {
        while (performance.now() < end) {
          if (hasRoom()) await sendAll(sender, () => hasRoom() && performance.now() < end);
          else await pause();
        }
      }),
    );
    const drainEnd = performance.now() + job.drainSecondsMax * 1000;
    while (!ledger.complete && performance.now() < drainEnd) await pause();
    return ledger.received;
  });
  isOver = true;
  await received;
  for (const { senders, receivers, queue } of lanes) {
    await first(senders).call('DeleteQueue', { QueueUrl: queue.url });
    for (const connection of [...senders, ...receivers]) connection.close();
  }
  return { phases: [run], counts: ledger.counts(), drained: ledger.complete };
};
