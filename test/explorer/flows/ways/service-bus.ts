/* Service Bus's topics and forwarding. */
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import type { Queue } from '../queues.ts';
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

const QUEUES = ['servicebus', 'servicebus-sessions'];
const SUBSCRIPTIONS = ['subscription', 'subscription-sessions'];
/** Room for the bodies of a wide fan-out. */
const LARGE = { maxMessageSizeInKilobytes: 8192 };

/** The queues, or the subscriptions with their topic. */
export async function createEntities(order: Order, fields: object = {}): Promise<Queue[]> {
  if (!SUBSCRIPTIONS.includes(order.into)) return createTargets(order);
  const topic = `${order.scene.name}-topic`;
  await order.scene.create('servicebus-topic', { name: topic, ...LARGE, ...fields });
  return createTargets(order, { topic });
}

async function topic(order: Order, fields?: object): Promise<Path> {
  const targets = await createEntities(order, fields);
  return { entry: targets[0]!, targets };
}

async function forwarding(order: Order, field: string): Promise<Path & { readonly entry: Queue }> {
  const targets = await createEntities(order);
  const source = await createSource(order, order.from, order.from === 'servicebus' ? LARGE : {});
  return {
    entry: source,
    targets,
    start: () => order.scene.update(source.path, { [field]: targets[0]!.address }),
  };
}

export const SERVICE_BUS_WAYS: Readonly<Record<string, Way>> = {
  'servicebus-topic': { into: SUBSCRIPTIONS, fansOut: true, build: (order) => topic(order) },
  // The next three topics confirm a message before they copy it to their subscriptions.
  'deduplicating-topic': {
    into: SUBSCRIPTIONS,
    fansOut: true,
    build: (order) => topic(order, { requiresDuplicateDetection: true }),
  },
  'numbering-topic': {
    into: SUBSCRIPTIONS,
    fansOut: true,
    async build(order) {
      const path = await topic(order);
      const { address, name } = path.targets[0]!;
      const rule = {
        topic: address,
        subscription: name,
        name: 'numbered',
        sqlFilter: 'sys.SequenceNumber < 0',
      };
      await order.scene.create('servicebus-rule', rule);
      return path;
    },
  },
  'scheduled-topic': {
    into: SUBSCRIPTIONS,
    fansOut: true,
    staging: 'required',
    needs: 'clock',
    async build(order) {
      const targets = await createEntities(order);
      const { address } = targets[0]!;
      return {
        entry: { protocol: serviceBus, address, dress: (message) => ({ ...message, delayMs: DELAY_MS }) },
        targets,
        start: () => endDelays(order),
      };
    },
  },
  forwarding: {
    into: QUEUES,
    from: ['servicebus', 'subscription'],
    staging: 'optional',
    build: (order) => forwarding(order, 'forwardTo'),
  },
  'forwarding-to-topic': {
    into: SUBSCRIPTIONS,
    from: ['servicebus', 'subscription'],
    fansOut: true,
    staging: 'optional',
    build: (order) => forwarding(order, 'forwardTo'),
  },
  'forwarded-dead-letters': {
    into: QUEUES,
    from: ['servicebus', 'subscription'],
    staging: 'optional',
    async build(order) {
      const path = await forwarding(order, 'forwardDeadLetteredMessagesTo');
      await keepFailing(order, path.entry, 'reject');
      return path;
    },
  },
};
