import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import rhea, { type Connection, type Delivery, type EventContext } from 'rhea';
import { bodyText } from '../client/body.js';
import type { Load } from './load.js';

/** An address of RabbitMQ's first version, which declares the queue. */
const QUEUE = '/queue/soak-amqp10';
const BATCH = 10;
const CREDIT = 200;

/**
 * When rhea settles two neighbouring deliveries in one turn of the event loop, it can send the first one's outcome for both.
 * An outcome other than `accepted` therefore waits for a turn of its own.
 */
export const ownDisposition = (): Promise<void> => setImmediate();

/** Durable messages through a RabbitMQ address, and short-lived connections to a KubeMQ address. */
export async function addAmqp10(load: Load, port: number): Promise<void> {
  const container = rhea.create_container();
  container.on('error', (error: unknown) => load.fail('AMQP 1.0', error));
  container.on('disconnected', ({ error }: EventContext) => error && load.fail('AMQP 1.0 connection', error));
  const open = async (): Promise<Connection> => {
    const login = { username: 'guest', password: 'guest' };
    const connection = container.connect({ host: '127.0.0.1', port, reconnect: false, ...login });
    await once(connection, 'connection_open');
    return connection;
  };

  const flow = load.flow('amqp10');
  const source = { address: QUEUE, durable: 2 };
  const receiver = (await open()).open_receiver({ source, autoaccept: false, credit_window: CREDIT });
  receiver.on('message', ({ message, delivery }: EventContext) => {
    if (flow.process(String(message?.body)) === 'ack') delivery?.accept();
    else void ownDisposition().then(() => delivery?.release());
  });
  await once(receiver, 'receiver_open');
  const send = await openSender(await open(), source);
  load.every('amqp10', 10, () => flow.send(BATCH, (bodies) => Promise.all(bodies.map(send))));

  load.every('short-lived AMQP 1.0 connection', 1, async (turn) => {
    const connection = await open();
    const address = `events/soak.amqp10.${turn}`;
    await once(connection.open_receiver(address), 'receiver_open');
    await (
      await openSender(connection, { address })
    )(bodyText());
    connection.close();
    await once(connection, 'connection_close');
  });
}

/** Returns a function that sends a message and resolves when the broker has accepted it. */
async function openSender(
  connection: Connection,
  target: { address: string },
): Promise<(body: string) => Promise<void>> {
  const sender = connection.open_sender({ target });
  const unsettled = new Map<Delivery | undefined, (error?: Error) => void>();
  for (const outcome of ['accepted', 'released', 'rejected']) {
    sender.on(outcome, ({ delivery }: EventContext) => {
      unsettled.get(delivery)?.(outcome === 'accepted' ? undefined : new Error(`A message was ${outcome}`));
      unsettled.delete(delivery);
    });
  }
  await once(sender, 'sendable');
  return (body) =>
    new Promise((resolve, reject) => {
      unsettled.set(sender.send({ body, durable: true }), (error) => (error ? reject(error) : resolve()));
    });
}
