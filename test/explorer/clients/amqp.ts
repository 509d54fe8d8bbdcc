/* AMQP 0-9-1, AMQP 1.0 and STOMP, which reach the same queues and exchanges. */
import rhea from 'rhea';
import { amqp, decode as decodeAmqpMessage, type AmqpDelivery } from '../../support/uniform-clients/amqp.ts';
import type { Peer } from '../../support/uniform-clients/amqp10-peer.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Consumer, Delivery, Client as RigClient } from '../../support/uniform-clients/client.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import { Violation, type Received } from '../compare.ts';
import { bridgeKey } from '../model/kinds/mqtt.ts';
import { kindName } from '../model/model.ts';
import type { Message, Resource } from '../script.ts';
import type { World } from '../world/world.ts';
import { answer, type Client, type Receiving } from './client.ts';
import { decode, encode, fromRheaValue } from './messages.ts';
import { ALL, takeFromLog, translate } from './translate.ts';

const CONSUMER_TIMEOUT_MS = 100;

const ADDRESSES = {
  nameOf(name: string): string {
    if (kindName(name) === 'mqtt-topic') return '/exchanges/amq.topic';
    return kindName(name) === 'amqp-exchange' ? `/exchanges/${name}` : name;
  },
  encode: (message: Message, { name }: Resource) =>
    encode(kindName(name) === 'mqtt-topic' ? { ...message, key: bridgeKey(name) } : message),
};

/** A part of the messages is got one by one, or through the prefetch if nothing is settled while the consumer runs. */
async function consume(
  client: RigClient,
  name: string,
  { from, isPartial, count, outcomes }: Receiving,
): Promise<Consumer> {
  const first = await client.consume(name, {
    prefetch: isPartial ? (outcomes.includes('ack') ? 0 : count) : ALL,
  });
  if (!from.hasOneConsumer || !first.stop) return first;
  // A second consumer must get nothing.
  const second = await client.consume(name, { prefetch: ALL });
  return {
    ...first,
    stop: () => second.stop!().then(() => first.stop!()),
    untaken: () => [...first.untaken!(), ...second.untaken!()],
  };
}

/** Only a message that came through one of the script's exchanges shows its key. */
function decodeAmqp(delivery: Delivery): Received {
  const { fields, properties } = (delivery as AmqpDelivery).raw;
  const key = properties.headers?.['polymq-key'] ?? delivery.key;
  const deaths = properties.headers?.['x-death'];
  const attributes = {
    ...delivery.attributes,
    ...(Array.isArray(deaths) && {
      'x-death': deaths.map(({ queue, reason, count }) => `${queue} ${reason} ${count}`),
    }),
  };
  const deliveryCount = Number(properties.headers?.['x-delivery-count'] ?? 0);
  return {
    ...decode({ ...delivery, attributes, deliveryCount }),
    ...(kindName(fields.exchange) === 'amqp-exchange' && { key }),
  };
}

const plain = translate({ ...ADDRESSES, protocol: amqp, consume, decode: decodeAmqp });

/** Starts a consumer that settles nothing. The consumer timeout runs on real time, so it is short. */
export async function startIdleConsumer(world: World, queue: string, timeoutMs: number) {
  const { channel } = await world.connect(amqp);
  const consumer = { deliveries: [] as Delivery[], isCancelled: false };
  await channel.consume(
    queue,
    (raw) => (raw ? consumer.deliveries.push(decodeAmqpMessage(raw)) : (consumer.isCancelled = true)),
    { arguments: { 'x-consumer-timeout': timeoutMs } },
  );
  return consumer;
}

/** The connection stays open, so only the timeout returns the messages. */
async function overstay(world: World, { from, received }: Receiving): Promise<void> {
  const consumer = await startIdleConsumer(world, from.name, CONSUMER_TIMEOUT_MS);
  await world.until('the consumer timeout', () => consumer.isCancelled);
  received.push(...consumer.deliveries.map(decodeAmqp));
}

export const amqpClient: Client = {
  send: plain.send,
  receive: (world, receiving) =>
    (receiving.outcomes.includes('overstay') ? overstay : plain.receive)(world, receiving),
  read: (world, { name }) =>
    world.use(amqp, async (client) => {
      const { messageCount } = await client.channel.checkQueue(name);
      return (await takeFromLog(world, client, name, messageCount)).map(decodeAmqp);
    }),
};

export async function deleteIfEmpty(world: World, name: string): Promise<void> {
  const result = await world.use(amqp, ({ channel }) => answer(channel.deleteQueue(name, { ifEmpty: true })));
  if (result === true && world.model.has(name))
    throw new Violation('lost', `${name} was deleted as empty, with its messages`);
  if (result !== true && !(world.model.has(name) && result.includes('406')))
    throw new Violation('refused', `${name} was not deleted: ${result}`);
}

export const stompClient = translate({ ...ADDRESSES, protocol: stomp, consume });

export async function selectNothing(peer: Peer, address: string): Promise<Received[]> {
  try {
    const filter = rhea.filter.selector("colour = 'none'");
    // Nothing is settled, so no round trip is needed.
    const consumer = await peer.consume({ address, filter }, 0, () => Promise.resolve());
    return (await consumer.take(ALL, 0)).map((delivery) => decode(delivery));
  } catch (error) {
    if (!/selector|filter/i.test(String(error))) throw error;
    return [];
  }
}

export const amqp10Client: Client = {
  ...translate({ ...ADDRESSES, protocol: amqp10, decode: (delivery) => decode(delivery, fromRheaValue) }),
  select: (world, { name }) => world.use(amqp10, ({ peer }) => selectNothing(peer, `/queues/${name}`)),
};
