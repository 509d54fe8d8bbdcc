/* Routes and an operator's moves, which connect any two protocols. */
import { setTimeout as sleep } from 'node:timers/promises';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import type { Protocol } from '../../../support/uniform-clients/client.ts';
import { HttpError } from '../../world/broker.ts';
import { QUEUE_KINDS, type Queue } from '../queues.ts';
import type { Entry } from '../sender.ts';
import { createExchange } from './amqp.ts';
import { createPubSubTopic, createSnsTopic } from './cloud.ts';
import { createEntities } from './service-bus.ts';
import { createSource, createTargets, type Order, type Path, type Way } from './way.ts';

const KINDS = Object.keys(QUEUE_KINDS).filter((kind) => !kind.endsWith('-single'));
const QUEUES = KINDS.filter((kind) => !QUEUE_KINDS[kind]!.isLog);
const MOVE_RETRY_MS = 10;

interface Source {
  readonly entry: Entry;
  readonly channel: string;
  readonly isOrdered: boolean;
  readonly hasKeys: boolean;
}

/** A route keeps the copies of a topic's messages in a queue of its own. */
const TOPICS: Readonly<Record<string, { protocol: Protocol; prefix: string; definition?: object }>> = {
  'amqp-exchange': { protocol: amqp, prefix: 'amqp.default.', definition: { type: 'fanout' } },
  'sns-topic': { protocol: sns, prefix: 'sns.', definition: {} },
  'pubsub-topic': { protocol: pubSub, prefix: 'gcp.', definition: {} },
  'servicebus-topic': { protocol: serviceBus, prefix: 'servicebus.', definition: {} },
  'mqtt-topic': { protocol: mqtt, prefix: 'mqtt.' },
};

async function createRouteSource(order: Order): Promise<Source> {
  const topic = TOPICS[order.from];
  if (topic === undefined) {
    const queue = await createSource(order, order.from);
    return {
      entry: queue,
      channel: queue.channel,
      isOrdered: queue.kind.isOrdered,
      hasKeys: queue.kind.hasKeys === true,
    };
  }
  const { protocol, prefix, definition } = topic;
  const name = `${order.scene.name}-source`;
  if (definition) await order.scene.create(order.from, { name, ...definition });
  return {
    entry: { protocol, address: protocol === amqp ? `/exchanges/${name}` : name },
    channel: `${prefix}${name}${protocol === mqtt ? '/#' : ''}`,
    isOrdered: protocol !== sns,
    hasKeys: protocol !== mqtt,
  };
}

async function route(order: Order, targets: readonly Queue[], to: string): Promise<Path> {
  const { scene } = order;
  const { entry, channel, isOrdered, hasKeys } = await createRouteSource(order);
  const path = await scene.create('route', {
    name: scene.name,
    from: channel,
    to,
    paused: true,
    key: hasKeys ? undefined : 'k0',
  });
  return { entry, targets, start: () => scene.update(path, { paused: false }), isUnordered: !isOrdered };
}

async function routeToTopic(order: Order): Promise<Path> {
  if (order.into.startsWith('sqs')) {
    const { topic, targets } = await createSnsTopic(order, true);
    return route(order, targets, `sns.${topic}`);
  }
  if (QUEUE_KINDS[order.into]!.canBeBounded) {
    const { exchange, targets } = await createExchange(order);
    return route(order, targets, amqp.channelOf(exchange));
  }
  const topic = `${order.scene.name}-topic`;
  const create = order.into.startsWith('pubsub') ? createPubSubTopic : createEntities;
  const targets = await (order.into === 'mqtt' ? createTargets(order, { topic }) : create(order));
  return route(order, targets, targets[0]!.entrance);
}

/** An operator repeats the command until the source is empty. */
async function moveByHand(order: Order, command: 'move' | 'redrive'): Promise<Path> {
  const { scene } = order;
  const targets = await createTargets(order);
  const source = await createSource(order, order.into);
  const path = `/queues/${encodeURIComponent(source.channel)}/${command}`;
  const request = { to: targets[0]!.channel, ...(command === 'redrive' ? { filter: {} } : { max: 25 }) };
  const repeat = async (): Promise<void> => {
    while (!scene.isOver) {
      await scene.world.broker.api('POST', path, request).catch((error: unknown) => {
        if (!(error instanceof HttpError && /full|memory|quota/i.test(error.message))) throw error;
      });
      await sleep(MOVE_RETRY_MS);
    }
  };
  return { entry: source, targets, start: async () => scene.inBackground(repeat) };
}

const MOVABLE = ['classic', 'quorum', 'sqs', 'sqs-fifo', 'servicebus', 'native'];

export const ROUTE_WAYS: Readonly<Record<string, Way>> = {
  route: {
    into: QUEUES,
    from: [...KINDS, ...Object.keys(TOPICS)],
    limits: ['quota', 'full', 'alarm'],
    staging: 'optional',
    async build(order) {
      const targets = await createTargets(order);
      return route(order, targets, targets[0]!.entrance);
    },
  },
  'route-to-topic': {
    into: ['classic', 'sqs', 'sqs-fifo', 'pubsub-ordered', 'subscription', 'subscription-sessions', 'mqtt'],
    from: ['classic', 'sqs-fifo', 'servicebus', 'kafka', 'native'],
    fansOut: true,
    staging: 'optional',
    build: routeToTopic,
  },
  move: {
    into: MOVABLE,
    limits: ['quota', 'full', 'alarm'],
    staging: 'required',
    build: (order) => moveByHand(order, 'move'),
  },
  redrive: {
    into: MOVABLE,
    limits: ['quota', 'full', 'alarm'],
    staging: 'required',
    build: (order) => moveByHand(order, 'redrive'),
  },
};
