import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { ChannelModel } from 'amqplib';
import { until } from '../../../test/support/harness/patience.ts';

const HOLD_MS = 500;
const PREFETCH = 50;
/** NATS drops a publish without a word while a stream has no leader. */
const NATS_TIMEOUT_MS = 200;

/** Sends the message with this number, and resolves with whether it was confirmed. */
export type Send = (number: number) => Promise<boolean>;

/** One connection to each of two hosts. */
export interface Clients {
  /** Creates a replicated queue, and consumes it. */
  use(queue: number, received: (number: number) => void): Promise<Send>;
  close(): Promise<unknown>;
}

/** A quorum queue's publisher is on one host, and its consumer on the other. */
export function amqpClients(connections: readonly ChannelModel[]): Clients {
  let isClosed = false;
  return {
    use: async (queue, received) => {
      const name = `jobs-${queue}`;
      const publisher = await connections[queue % 2]!.createConfirmChannel();
      await publisher.assertQueue(name, { arguments: { 'x-queue-type': 'quorum' } });
      const consumer = await connections[(queue + 1) % 2]!.createChannel();
      await consumer.prefetch(PREFETCH);
      await consumer.consume(name, (message) => {
        if (message === null) throw new Error(`The consumer of ${name} was cancelled`);
        received(Number(message.content.toString()));
        setTimeout(() => {
          if (!isClosed) consumer.ack(message);
        }, HOLD_MS);
      });
      return (number) =>
        new Promise((resolve) => {
          const body = Buffer.from(String(number));
          publisher.sendToQueue(name, body, { persistent: true }, (error) => resolve(error === null));
        });
    },
    close: () => {
      isClosed = true;
      return Promise.all(connections.map((connection) => connection.close()));
    },
  };
}

/** A queue is a stream without a consumer, so a message counts as delivered when it is stored. */
export function natsClients(connections: readonly NatsConnection[]): Clients {
  return {
    use: async (queue, received) => {
      const name = `jobs-${queue}`;
      const nc = connections[queue % 2]!;
      const { streams } = await jetstreamManager(nc, { checkAPI: false });
      await until(`the stream ${name}`, () => streams.add({ name, num_replicas: 3 }).catch(() => undefined));
      return async (number) => {
        const options = { retries: 0, timeout: NATS_TIMEOUT_MS };
        const ack = await jetstream(nc)
          .publish(name, String(number), options)
          .catch(() => undefined);
        if (ack !== undefined) received(number);
        return ack !== undefined;
      };
    },
    close: () => Promise.all(connections.map((nc) => nc.close())),
  };
}
