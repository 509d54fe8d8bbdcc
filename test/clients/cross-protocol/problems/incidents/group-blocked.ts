import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sqsFifo } from '../../../../support/uniform-clients/sqs.ts';
import { bodies, take } from '../scene.ts';
import { saying, LONG_LEASE, open, finish, failingOn, type Cause, type Row } from './incident.ts';

function failingInGroup(protocol: Protocol, options: object = {}, session?: string): Cause {
  return async (scene) => {
    const { sender, receiver, channel } = await open(scene, protocol, { ...LONG_LEASE, ...options });
    await sender.send(
      scene.name,
      [0, 1, 2].map((i) => ({ body: 'order', key: 'Ann/B%', id: `id-${i}` })),
    );
    const consumer = await receiver.consume(scene.name, { prefetch: 0, ...{ session } });
    const { meanwhile, first, succeed } = await failingOn(consumer, 1, 2);
    return {
      channel,
      expected: { groupId: 'Ann/B%', messageId: first.id, waiting: 2, action: 'move-message' },
      meanwhile,
      repair: () => succeed().then(() => finish(consumer, 2)),
    };
  };
}

const holdingInGroup: Cause = async (scene) => {
  const { name } = scene;
  const [sender, receiver, other] = [
    await scene.connect(amqp),
    await scene.connect(amqp),
    await scene.connect(amqp),
  ];
  await sender.channel.assertQueue(name, {
    arguments: { 'x-group-mode': 'ordered', 'x-group-header': 'customer' },
  });
  const order = (customer: string, id: string) => ({ body: 'order', id, attributes: { customer } });
  await sender.send(name, [order('ann', 'a1'), order('ann', 'a2'), order('ann', 'a3')]);
  await take(await receiver.consume(name, { prefetch: 1 }), 1);
  const healthy = await other.consume(name, { prefetch: 1 });
  return {
    channel: amqp.channelOf(name),
    expected: { groupId: 'ann', messageId: 'a1', waiting: 2 },
    meanwhile: () => sender.send(name, [order('bob', 'b')]).then(() => finish(healthy, 1)),
    async repair() {
      const [problem] = await scene.problems();
      await scene.api.call('DELETE', `connections/${problem!.connection!.id}`);
      await finish(healthy, 3);
    },
  };
};

const SESSIONS = { settings: { requiresSession: true } };

const keepingSession: Cause = async (scene) => {
  const { sender, receiver } = await open(scene, serviceBus, { leaseMs: 60_000, ...SESSIONS });
  await sender.send(scene.name, bodies(2, { key: 'cart' }));
  const consumer = await receiver.consume(scene.name, { prefetch: 0, session: 'cart' });
  return {
    expected: {
      groupId: 'cart',
      waiting: 2,
      message: saying(/session 'cart' .* keeps its lock and takes no message/),
      connection: { id: saying(/^service-?bus/) },
    },
    meanwhile: () =>
      (consumer.receiver as unknown as { renewSessionLock(): Promise<Date> }).renewSessionLock(),
    repair: () => finish(consumer, 2),
  };
};

export const GROUP_BLOCKED: Row = {
  native: 'Its queues have no ordered groups.',
  aws: { 'a FIFO message fails': failingInGroup(sqsFifo) },
  gcp: { 'an ordered message fails': failingInGroup(pubSub, { isOrdered: true }) },
  amqp: { 'one of two consumers hangs': holdingInGroup },
  kafka: 'Its unit of order is the partition.',
  'service-bus': {
    "a session's message fails": failingInGroup(serviceBus, SESSIONS, 'Ann/B%'),
    'a session is locked and not read': keepingSession,
  },
  mqtt: 'A session has no groups. One that acknowledges nothing is a stalled consumer.',
};
