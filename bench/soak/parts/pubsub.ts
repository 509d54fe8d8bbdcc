import { status } from '@grpc/grpc-js';
import type { Client, Consumer } from '../../../test/support/uniform-clients/client.ts';
import { pubSub } from '../../../test/support/uniform-clients/pubsub.ts';
import type { Load } from '../load.ts';
import { addQueue, addTemporaryQueues } from '../queues.ts';

const STREAM = { prefetch: 1000, leaseMs: 60_000 };

export async function addPubSub(load: Load): Promise<void> {
  await addQueue(load, pubSub, { name: 'pubsub', perSecond: 25, batch: 20, role: 'retries', consume });
  await addTemporaryQueues(load, pubSub, 'pubsub');
}

/** The broker ends a StreamingPull every 30 minutes, and expects the client to open another. */
async function consume(client: Client, queue: string): Promise<Consumer> {
  let stream = await client.consume(queue, STREAM);
  return {
    ...stream,
    take: (max, waitMs) =>
      stream.take(max, waitMs).catch(async (error: unknown) => {
        const rest = stream.untaken?.() ?? [];
        stream = await client.consume(queue, STREAM);
        if ((error as { code?: status }).code !== status.UNAVAILABLE) throw error;
        return rest;
      }),
  };
}
