/* Exchanges, shovels, delayed messages and dead letters. */
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { PROTOCOLS, RABBITMQ_CLIENTS, type Queue } from '../queues.ts';
import {
  createSource,
  createTargets,
  DELAY_MS,
  endDelays,
  keepFailing,
  type Order,
  type Path,
  type Way,
} from './way.ts';

export const AMQP_QUEUES = ['classic', 'quorum', 'amqp-groups'];
const DELAYING = { type: 'x-delayed-message', arguments: { 'x-delayed-type': 'fanout' } };
const AT_LEAST_ONCE = { 'x-overflow': 'reject-publish', 'x-dead-letter-strategy': 'at-least-once' };

export async function bind(
  { scene }: Order,
  source: string,
  queues: readonly Queue[],
  routingKey = '',
): Promise<void> {
  for (const { name } of queues)
    await scene.create('amqp-binding', { source, destination: name, routingKey });
}

/** A fanout exchange with its queues. */
export async function createExchange(order: Order): Promise<{ exchange: string; targets: Queue[] }> {
  const exchange = `${order.scene.name}-exchange`;
  const targets = await createTargets(order);
  await order.scene.create('amqp-exchange', { name: exchange, type: 'fanout' });
  await bind(order, exchange, targets);
  return { exchange, targets };
}

/** With `isBoundLate`, the messages wait in the broker's own queue, and are routed when their delay ends. */
async function delayed(order: Order, isBoundLate: boolean): Promise<Path> {
  const exchange = `${order.scene.name}-exchange`;
  const targets = await createTargets(order);
  await order.scene.create('amqp-exchange', { name: exchange, ...DELAYING });
  if (!isBoundLate) await bind(order, exchange, targets);
  const delayMs = isBoundLate ? DELAY_MS : 30;
  return {
    entry: {
      protocol: amqp,
      address: `/exchanges/${exchange}`,
      dress: (message) => ({ ...message, delayMs }),
    },
    targets,
    ...(isBoundLate && { start: () => bind(order, exchange, targets).then(() => endDelays(order)) }),
  };
}

async function deadLetters(order: Order, isHeld: boolean): Promise<Path> {
  const { exchange, targets } = await createExchange(order);
  const isRejected = order.from === 'rejected';
  const source = await createSource(order, isHeld ? 'quorum' : 'classic', {
    'x-dead-letter-exchange': exchange,
    ...(isHeld && AT_LEAST_ONCE),
    ...(!isRejected && { 'x-message-ttl': order.isStaged ? DELAY_MS : 1 }),
  });
  const start = async (): Promise<void> => {
    if (isRejected) await keepFailing(order, source, 'reject');
    else if (order.isStaged) await endDelays(order);
  };
  return { entry: source, targets, start };
}

function shovel(fields: object): Way {
  return {
    into: AMQP_QUEUES,
    from: ['classic', 'quorum'],
    limits: ['quota', 'full', 'alarm'],
    staging: 'optional',
    async build(order) {
      const { scene } = order;
      const targets = await createTargets(order);
      const source = await createSource(order, order.from);
      const ends = { 'src-queue': source.name, 'dest-queue': targets[0]!.name };
      const value = {
        'src-uri': 'amqp://',
        'dest-uri': 'amqp://',
        ...ends,
        ...fields,
        'reconnect-delay': 0.01,
      };
      return {
        entry: source,
        targets,
        start: () => scene.create('amqp-shovel', { name: scene.name, value }),
      };
    },
  };
}

export const AMQP_WAYS: Readonly<Record<string, Way>> = {
  exchange: {
    into: AMQP_QUEUES,
    from: RABBITMQ_CLIENTS,
    fansOut: true,
    async build(order) {
      const { exchange, targets } = await createExchange(order);
      const entry = { protocol: PROTOCOLS[order.from]!, address: `/exchanges/${exchange}` };
      return { entry, targets };
    },
  },
  shovel: shovel({}),
  'stepwise-shovel': shovel({ 'src-prefetch-count': 1 }),
  'delayed-message': { into: AMQP_QUEUES, fansOut: true, build: (order) => delayed(order, false) },
  'delayed-routing': {
    into: AMQP_QUEUES,
    fansOut: true,
    staging: 'required',
    needs: 'clock',
    build: (order) => delayed(order, true),
  },
  'amqp-dead-letters': {
    into: AMQP_QUEUES,
    from: ['rejected', 'expired'],
    staging: 'optional',
    needs: 'clock',
    build: (order) => deadLetters(order, false),
  },
  'held-dead-letters': {
    into: AMQP_QUEUES,
    from: ['rejected', 'expired'],
    limits: ['quota', 'full', 'alarm'],
    staging: 'optional',
    needs: 'clock',
    build: (order) => deadLetters(order, true),
  },
};
