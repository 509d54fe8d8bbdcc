/* Ways on which a client meets the limit: a sender, or a relay that acknowledges a message once its copy is confirmed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { amqp, decode, type AmqpDelivery } from '../../../support/uniform-clients/amqp.ts';
import type { Consumer, Delivery } from '../../../support/uniform-clients/client.ts';
import { mqtt, persistent } from '../../../support/uniform-clients/mqtt.ts';
import { Inbox, Lifetime } from '../../../support/uniform-clients/parts.ts';
import { KEY_ATTRIBUTE, PROTOCOLS, QUEUE_KINDS, RABBITMQ_CLIENTS, type Queue } from '../queues.ts';
import type { Scene } from '../scene.ts';
import { isRefusal } from '../sender.ts';
import { createSource, createTargets, type Order, type Path, type Way } from './way.ts';

const RELAY_PREFETCH = 10;
const RETRY_MS = 10;
const MQTT_SERVER_BUSY = 0x89;
const AMQP_QUEUES = ['classic', 'quorum'];

/** One connection that reads the source and sends to the target. */
interface Relay extends Pick<Consumer, 'take' | 'ack'> {
  send(delivery: Delivery): Promise<void>;
}

/** The rig's client would publish on another channel than it consumes on. */
async function relayOnOneChannel(scene: Scene, source: Queue, target: Queue): Promise<Relay> {
  const client = await scene.connect(amqp);
  const { publisher: channel } = client;
  const lifetime = new Lifetime();
  const inbox = new Inbox<AmqpDelivery>(lifetime);
  channel.on('close', lifetime.cut);
  await channel.prefetch(RELAY_PREFETCH);
  await channel.consume(source.name, (raw) => raw && inbox.add(decode(raw)));
  return {
    take: inbox.take,
    send: ({ body }) => client.send(target.address, [{ body }]),
    async ack(deliveries: readonly AmqpDelivery[]) {
      for (const { raw } of deliveries) channel.ack(raw);
    },
  };
}

async function relayInOneSession(scene: Scene, source: Queue, target: Queue): Promise<Relay> {
  const session = await (await scene.connect(mqtt)).open(persistent(source.name, RELAY_PREFETCH));
  return {
    take: session.inbox.take,
    send: ({ body }) => session.publish(target.address, { body }),
    ack: (deliveries) => session.ack(deliveries as never),
  };
}

async function openRelay(scene: Scene, via: string, source: Queue, target: Queue): Promise<Relay> {
  if (via === 'amqp') return relayOnOneChannel(scene, source, target);
  if (via === 'mqtt') return relayInOneSession(scene, source, target);
  const client = await scene.connect(PROTOCOLS[via]!);
  const consumer = await client.consume(source.source, { prefetch: RELAY_PREFETCH });
  return {
    take: (max, waitMs) => consumer.take(max, waitMs),
    ack: (deliveries) => consumer.ack(deliveries),
    send: ({ body, attributes }) =>
      client.send(target.address, [{ body, key: attributes[KEY_ATTRIBUTE] as string }]),
  };
}

/** Returns when a refusal has ended its connection, which STOMP's does. */
async function passOn(scene: Scene, relay: Relay, endsAtRefusal: boolean): Promise<void> {
  const isSent = (delivery: Delivery): Promise<boolean> =>
    relay.send(delivery).then(
      () => true,
      (error: unknown) => {
        if (!isRefusal(error)) throw error;
        return sleep(RETRY_MS, false);
      },
    );
  while (!scene.isOver)
    for (const delivery of await relay.take(RELAY_PREFETCH, RETRY_MS)) {
      while (!(await isSent(delivery))) if (endsAtRefusal) return;
      await relay.ack([delivery]);
    }
}

async function relay(order: Order, via: string): Promise<Path> {
  const { scene } = order;
  const targets = await createTargets(order);
  // A quorum queue would count each of STOMP's connections towards its delivery limit.
  const source = await createSource(order, order.into === 'quorum' ? 'classic' : order.into);
  const keepRelaying = async (): Promise<void> => {
    while (!scene.isOver)
      await passOn(scene, await openRelay(scene, via, source, targets[0]!), via === 'stomp').catch(
        (error: unknown) => {
          // An MQTT application resumes its session, and the ledger shows what is then repeated.
          if ((error as { code?: unknown }).code !== MQTT_SERVER_BUSY) throw error;
        },
      );
  };
  return { entry: source, targets, start: async () => scene.inBackground(keepRelaying) };
}

async function direct(order: Order, via?: string): Promise<Path> {
  const targets = await createTargets(order);
  const { protocol, address } = targets[0]!;
  return { entry: { protocol: via === undefined ? protocol : PROTOCOLS[via]!, address }, targets };
}

export const CLIENT_WAYS: Readonly<Record<string, Way>> = {
  'amqp-sender': {
    into: [...AMQP_QUEUES, 'amqp-groups'],
    from: RABBITMQ_CLIENTS,
    limits: ['quota', 'full', 'alarm'],
    build: (order) => direct(order, order.from),
  },
  sender: {
    into: ['sqs', 'sqs-fifo', 'servicebus', 'servicebus-sessions', 'native'],
    build: (order) => direct(order),
  },
  'amqp-relay': {
    into: AMQP_QUEUES,
    from: RABBITMQ_CLIENTS,
    limits: ['quota', 'full', 'alarm'],
    staging: 'optional',
    build: (order) => relay(order, order.from),
  },
  relay: {
    into: ['mqtt', 'servicebus', 'sqs-fifo', 'pubsub-ordered', 'native'],
    staging: 'optional',
    build: (order) => relay(order, QUEUE_KINDS[order.into]!.clients[0]!),
  },
};
