import type { Socket } from 'node:net';
import { connect, type Channel, type Message as AmqpMessage } from 'amqplib';
import type { Received } from '../compare.js';
import { bridgeKey } from '../model/kinds/mqtt.js';
import { kindName } from '../model/model.js';
import { fromBytes, outcomeOf, toBytes, type Message } from '../script.js';
import type { World } from '../world/world.js';
import { defined, fromTable, oneByOne, together, toMs, toTable, toValue, type Client } from './client.js';

const TX_CLASS = 90;
const TX_METHODS = { select: 10, commit: 20, rollback: 30 };

async function open(world: World) {
  const connection = await connect(`amqp://127.0.0.1:${world.broker.port('amqp')}`, { noDelay: true });
  connection.on('error', () => {});
  const cut = () => (connection.connection as unknown as { stream: Socket }).stream.destroy(new Error('cut'));
  world.onClose(cut);
  const channel = (await connection.createChannel()).on('error', () => {});
  return { connection, channel, cut };
}

/** amqplib can encode the methods of transactions, but has no functions for them. */
async function transact(channel: Channel, method: keyof typeof TX_METHODS): Promise<void> {
  const id = (TX_CLASS << 16) + TX_METHODS[method];
  await (channel as unknown as { rpc(id: number, fields: object, answer: number): Promise<unknown> }).rpc(
    id,
    {},
    id + 1,
  );
}

export function amqpAddress(to: string, { key = '' }: Message): [exchange: string, key: string] {
  if (kindName(to) === 'mqtt-topic') return ['amq.topic', bridgeKey(to)];
  return kindName(to) === 'amqp-exchange' ? [to, key] : ['', to];
}

function publish(channel: Channel, to: string, message: Message): void {
  const { id: messageId, contentType, correlationId } = message;
  const headers = defined({ ...toTable(message, toValue), 'x-delay': toMs(message.delayMinutes) });
  const options = defined({
    persistent: true,
    messageId,
    contentType,
    correlationId,
    headers,
    expiration: toMs(message.ttlMinutes),
  });
  channel.publish(...amqpAddress(to, message), toBytes(message.body), options);
}

function decode({ content, fields, properties }: AmqpMessage): Received {
  const { messageId: id, contentType, correlationId, headers } = properties;
  const key = kindName(fields.exchange) === 'amqp-exchange' && {
    key: headers?.['polymq-key'] ?? fields.routingKey,
  };
  return { body: fromBytes(content), id, contentType, correlationId, attributes: fromTable(headers), ...key };
}

export const amqpClient: Client = {
  async send(world, send) {
    const { to, messages, ending } = send;
    if (ending === undefined) {
      const { connection } = await world.shared(open);
      return oneByOne(messages, async (message) => {
        const channel = (await connection.createConfirmChannel()).on('error', () => {});
        publish(channel, to, message);
        await channel.waitForConfirms();
      });
    }
    const { channel, cut } = await open(world);
    await transact(channel, 'select');
    return together(send, async () => {
      for (const message of messages) publish(channel, to, message);
      // Selecting again changes nothing, and shows that the broker has read the messages.
      await transact(channel, ending === 'commit' || ending === 'rollback' ? ending : 'select');
      cut();
    });
  },

  async receive(world, { from, outcomes, count, received }) {
    const { connection, channel, cut } = await open(world);
    const ending = (['commit', 'rollback'] as const).find((one) => outcomes.includes(`ack-${one}`));
    if (ending) await transact(channel, 'select');
    const held: AmqpMessage[] = [];
    const { consumerTag } = await channel.consume(from.name, (message) => {
      if (message === null) return;
      held.push(message);
      received.push(decode(message));
    });
    await world.until('messages', () => received.length >= count);
    await channel.cancel(consumerTag);
    for (const [i, message] of held.entries()) {
      const outcome = outcomeOf(outcomes, received[i]!);
      if (outcome.startsWith('ack')) channel.ack(message);
      if (outcome === 'release' || outcome === 'reject') channel.nack(message, false, outcome === 'release');
    }
    // Settlements have no answer, so a request that has one follows them.
    await (ending ? transact(channel, ending) : channel.checkQueue(from.name));
    if (outcomes.includes('cut')) cut();
    else await connection.close();
  },

  async read(world, { name }) {
    const channel = await (await world.shared(open)).connection.createChannel();
    const received: Received[] = [];
    const { messageCount } = await channel.on('error', () => {}).checkQueue(name);
    await channel.prefetch(10_000);
    await channel.consume(name, (message) => message && received.push(decode(message)), {
      arguments: { 'x-stream-offset': 'first' },
    });
    await world.until(`the messages of ${name}`, () => received.length >= messageCount);
    await channel.close();
    return received;
  },
};
