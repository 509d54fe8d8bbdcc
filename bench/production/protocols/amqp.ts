import { publishTemplate } from '../../client/amqp-frames.ts';
import { AmqpConnection, type AmqpHandlers } from '../../client/amqp.ts';
import { bodyText, readSequence, writeSequence } from '../../client/body.ts';
import { USER, type Endpoint, type Protocol } from '../shape.ts';

const PREFETCH = 100;

function open(endpoint: Endpoint, handlers: AmqpHandlers = {}): Promise<AmqpConnection> {
  return AmqpConnection.open({ ...endpoint, user: USER.name, password: USER.password, ...handlers });
}

/** Persistent messages through the default exchange, with a confirm and an acknowledgement for each. */
export const amqp: Protocol = {
  async create(endpoint, names) {
    const connection = await open(endpoint);
    for (const name of names) await connection.declareQueue(name);
    await connection.closeGracefully();
  },

  async publisher(endpoint, name) {
    const { frames, sequenceOffset } = publishTemplate(name, bodyText());
    let waiter: { resolve(): void; reject(error: Error): void } | undefined;
    const connection = await open(endpoint, {
      onConfirm: (_tag, _multiple, ok) =>
        ok ? waiter?.resolve() : waiter?.reject(new Error('a publish was refused')),
      onClose: (reason) => waiter?.reject(new Error(reason)),
    });
    await connection.confirmSelect();
    return {
      publish: (sequence) =>
        new Promise((resolve, reject) => {
          waiter = { resolve, reject };
          writeSequence(frames, sequenceOffset, sequence);
          connection.publish(frames);
        }),
      close: () => connection.closeGracefully(),
    };
  },

  async consumer(endpoint, name, receiver) {
    const connection: AmqpConnection = await open(endpoint, {
      onDelivery: ({ tag, body }) => {
        receiver.receive(readSequence(body, 0));
        connection.ack(tag);
      },
      onClose: (reason) => receiver.fail(new Error(reason)),
    });
    await connection.prefetch(PREFETCH);
    await connection.consume(name);
    return { close: () => connection.closeGracefully() };
  },
};
