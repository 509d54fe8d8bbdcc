/* How a real client of each connector causes each problem, or why it cannot. */
import { expect } from 'vitest';
import type { CONNECTORS } from '../../../src/app/connector-list.js';
import type { ConfigOverrides } from '../../../src/app/index.js';
import type { WatchedCode } from '../../../src/ops/problems/findings.js';
import { amqp } from '../../rig/clients/amqp.js';
import { amqp10 } from '../../rig/clients/amqp10.js';
import type { Client, Consumer, Delivery, Protocol } from '../../rig/clients/client.js';
import { kafka } from '../../rig/clients/kafka.js';
import { mqtt } from '../../rig/clients/mqtt.js';
import { native } from '../../rig/clients/native.js';
import { pubSub, subscriptionOf } from '../../rig/clients/pubsub.js';
import { serviceBus } from '../../rig/clients/service-bus.js';
import { sqs, sqsFifo } from '../../rig/clients/sqs.js';
import { stomp } from '../../rig/clients/stomp.js';
import { bodies, LEASE_MS, take, type Scene } from './scene.js';

export interface Incident {
  /** What the problem must say. */
  readonly expected: object;
  /** The queue from which the problem's connection must be taking messages. */
  readonly channel?: string;
  /** What the clients do before each step of the clock. */
  readonly meanwhile?: () => Promise<unknown>;
  repair(): Promise<unknown>;
}

type Cause = (scene: Scene) => Promise<Incident>;

/** The ways to cause a problem, by their titles, or the reason why the connector cannot have it. */
type Cell = Readonly<Record<string, Cause>> | string;

const saying = (pattern: RegExp): unknown => expect.stringMatching(pattern);
const LONG_LEASE = { leaseMs: 300_000 };

/** The sender has a connection of its own, so that naming it would be wrong. */
async function open<C extends Client>(scene: Scene, protocol: Protocol<C>, options: object) {
  const sender = await scene.connect(protocol);
  await sender.create(scene.name, options);
  return { sender, receiver: await scene.connect(protocol), channel: protocol.channelOf(scene.name) };
}

async function finish(consumer: Consumer, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await consumer.ack(await take(consumer, 1));
}

function hanging(protocol: Protocol): Cause {
  return async (scene) => {
    const { sender, receiver, channel } = await open(scene, protocol, {});
    await sender.send(scene.name, bodies(5));
    const consumer = await receiver.consume(scene.name, { prefetch: 2 });
    const held = await take(consumer, 2);
    return {
      channel,
      expected: {
        waiting: 3,
        action: 'close-connection',
        message: saying(/has held 2 messages and settled none/),
      },
      repair: () => consumer.ack(held).then(() => finish(consumer, 3)),
    };
  };
}

/** A consumer that gives back what it has and takes it again, before each step. */
async function failingOn(consumer: Consumer, count: number, times: number) {
  let held: Delivery[] = await take(consumer, count);
  const meanwhile = async (): Promise<void> => {
    await consumer.release(held);
    held = await take(consumer, count);
  };
  for (let i = 1; i < times; i++) await meanwhile();
  return { meanwhile, first: held[0]!, succeed: () => consumer.ack(held) };
}

function failingOnAll(protocol: Protocol): Cause {
  return async (scene) => {
    const { sender, receiver, channel } = await open(scene, protocol, LONG_LEASE);
    await sender.send(scene.name, bodies(2));
    const { meanwhile, succeed } = await failingOn(await receiver.consume(scene.name, { prefetch: 0 }), 2, 2);
    return {
      channel,
      expected: { message: saying(/none was acknowledged, with 2 in flight/) },
      meanwhile,
      repair: succeed,
    };
  };
}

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
    expected: { groupId: 'ann', messageId: 'a1', waiting: 2, action: 'close-connection' },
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

function looping(protocol: Protocol): Cause {
  return async (scene) => {
    const { sender, receiver, channel } = await open(scene, protocol, LONG_LEASE);
    await sender.send(scene.name, bodies(1, { id: 'poison' }));
    const { meanwhile, first, succeed } = await failingOn(
      await receiver.consume(scene.name, { prefetch: 0 }),
      1,
      7,
    );
    const messageId = protocol === mqtt ? expect.any(String) : first.id;
    return {
      channel,
      expected: { messageId, message: saying(/No delivery limit .* 11 times/) },
      meanwhile,
      repair: succeed,
    };
  };
}

function slow(protocol: Protocol, consuming: object = { prefetch: 0 }): Cause {
  return async (scene) => {
    const { sender, receiver } = await open(scene, protocol, LONG_LEASE);
    await sender.send(scene.name, bodies(1));
    const consumer = await receiver.consume(scene.name, { ...consuming, ...{ group: scene.name } });
    await finish(consumer, 1);
    return {
      expected: {
        message: saying(/The backlog of 2[34] messages grows by 11 a minute, while they finish 2\./),
      },
      meanwhile: () => sender.send(scene.name, bodies(7)).then(() => finish(consumer, 1)),
      repair: () => finish(consumer, 24),
    };
  };
}

const notCommitting: Cause = async (scene) => {
  const { sender, receiver } = await open(scene, kafka, {});
  await sender.send(scene.name, bodies(4));
  const consumer = await receiver.consume(scene.name, { group: scene.name });
  const records = await take(consumer, 4);
  await consumer.ack(records.slice(0, 1));
  return {
    expected: {
      waiting: 3,
      action: 'reset-offsets',
      message: saying(/partition 0 of .* at offset 1,.* at 127\.0\.0\.1/),
    },
    repair: () => consumer.ack(records),
  };
};

/** Its locks end, but no other member is there to take the records. */
const silentShareMember: Cause = async (scene) => {
  const { sender } = await open(scene, kafka, {});
  await sender.send(scene.name, bodies(3));
  const member = await scene.shareMember('silent-app', { 'share.record.lock.duration.ms': `${LEASE_MS}` });
  expect(await member.fetch()).toBe('0-2#1');
  return {
    expected: { consumer: 'silent-app', waiting: 3, message: saying(/offset 0,.*has not finished/) },
    repair: () => member.fetch().then(() => member.ack(0, 2, 'accept')),
  };
};

/** The other member finishes all that the window allows, and then gets nothing. */
const holdingShareMember: Cause = async (scene) => {
  const { sender } = await open(scene, kafka, {});
  const settings = { 'share.record.lock.duration.ms': '3600000', 'share.partition.max.record.locks': '100' };
  const holder = await scene.shareMember('holding-app', settings);
  const other = await scene.shareMember('healthy-app', settings);
  await sender.send(scene.name, bodies(1));
  expect(await holder.fetch()).toBe('0-0#1');
  await sender.send(scene.name, bodies(99));
  expect([await other.fetch(), await other.ack(1, 99, 'accept')]).toEqual(['1-99#1', 'NONE']);
  await sender.send(scene.name, bodies(5));
  expect(await other.fetch()).toBe('');
  return {
    expected: { consumer: 'holding-app', waiting: 6, message: saying(/offset 0,.*holds that record/) },
    repair: () =>
      holder
        .ack(0, 0, 'accept')
        .then(() => other.fetch())
        .then(() => other.ack(100, 104, 'accept')),
  };
};

/** A drop is reported at once, so `drop` runs before the last step. The problem goes when no further one follows. */
function dropping(scene: Scene, sentence: RegExp, drop: () => Promise<unknown>): Incident {
  let steps = 0;
  return {
    expected: { message: saying(sentence) },
    meanwhile: async () => ++steps === 4 && drop(),
    repair: () => scene.steps(2),
  };
}

function expiring(protocol: Protocol): Cause {
  return async (scene) => {
    const { sender, receiver } = await open(scene, protocol, LONG_LEASE);
    await sender.send(scene.name, bodies(3));
    const consumer = await receiver.consume(scene.name, { prefetch: 0 });
    const incident = dropping(scene, /2 messages for the reason 'expired'/, async () => {
      await sender.send(scene.name, bodies(2, { ttlMs: 10_000 }));
      await finish(consumer, 1);
    });
    return { ...incident, repair: () => finish(consumer, 2).then(() => scene.steps(2)) };
  };
}

const sqsRetention: Cause = async (scene) => {
  const { sender } = await open(scene, sqs, {});
  await sender.sqs.setQueueAttributes({
    QueueUrl: sender.urlOf(scene.name),
    Attributes: { MessageRetentionPeriod: '60' },
  });
  return dropping(scene, /2 messages for the reason 'retention'/, () =>
    sender.send(scene.name, bodies(2)).then(() => scene.jump(60_000)),
  );
};

const pubSubRetention: Cause = async (scene) => {
  const { sender } = await open(scene, pubSub, {});
  await sender.subscriber.updateSubscription({
    subscription: { name: subscriptionOf(scene.name), messageRetentionDuration: { seconds: 600 } },
    updateMask: { paths: ['message_retention_duration'] },
  });
  return dropping(scene, /2 messages for the reason 'retention'/, () =>
    sender.send(scene.name, bodies(2)).then(() => scene.jump(600_000)),
  );
};

const overflowing: Cause = async (scene) => {
  const sender = await scene.connect(amqp);
  await sender.channel.assertQueue(scene.name, { arguments: { 'x-max-length': 1 } });
  const incident = dropping(scene, /2 messages for the reason 'overflow'/, () =>
    sender.send(scene.name, bodies(3)),
  );
  return { ...incident, repair: () => sender.channel.purgeQueue(scene.name).then(() => scene.steps(2)) };
};

const overtaken: Cause = async (scene) => {
  const { sender, receiver } = await open(scene, kafka, { configs: { 'retention.ms': '60000' } });
  await sender.send(scene.name, bodies(1));
  await finish(await receiver.consume(scene.name, { group: scene.name }), 1);
  return dropping(scene, /3 records were deleted from partition 0/, () =>
    sender.send(scene.name, bodies(3)).then(() => scene.jump(600_000)),
  );
};

function refused(protocol: Protocol, kind: string | undefined): Cause {
  return async (scene) => {
    if (kind !== undefined) await scene.api.create(kind, { name: scene.name });
    return {
      expected: {
        message: saying(new RegExp(`sends to '.*(${scene.name}|amq.default).* last those of '.+'`)),
      },
      meanwhile: async () =>
        expect((await scene.connect(protocol)).send(scene.name, bodies(1))).rejects.toThrow(),
      repair: () => scene.step(),
    };
  };
}

const EVERY_KIND = {
  Channel: '.*',
  Queues: true,
  EventsStore: true,
  Events: true,
  Commands: true,
  Queries: true,
};
const ONLY_ADMIN_WRITES = [
  { ClientID: 'admin', ...EVERY_KIND, Read: true, Write: true },
  { ClientID: '.*', ...EVERY_KIND, Read: true },
];

/** The settings that the incidents of a problem need. */
export const SETTINGS: Partial<Record<WatchedCode, ConfigOverrides>> = {
  'senders-refused': { authorization: { enable: true, policyData: JSON.stringify(ONLY_ADMIN_WRITES) } },
};

const NO_PARTITIONS = 'Its consumers keep no offsets in partitions.';

export const INCIDENTS: Record<WatchedCode, Record<(typeof CONNECTORS)[number]['name'], Cell>> = {
  'consumer-stalled': {
    native: { 'a stream hangs': hanging(native) },
    aws: { 'a poller fails on all': failingOnAll(sqs) },
    gcp: { 'a puller fails on all': failingOnAll(pubSub) },
    amqp: { '0-9-1 hangs': hanging(amqp), '1.0 hangs': hanging(amqp10), 'STOMP hangs': hanging(stomp) },
    kafka: 'A member that finishes nothing blocks its partitions, and is reported for them.',
    'service-bus': { 'a receiver fails on all': failingOnAll(serviceBus) },
    mqtt: { 'a session hangs': hanging(mqtt) },
  },
  'group-blocked': {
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
  },
  'partition-blocked': {
    native: NO_PARTITIONS,
    aws: NO_PARTITIONS,
    gcp: NO_PARTITIONS,
    amqp: NO_PARTITIONS,
    kafka: {
      'a member does not commit': notCommitting,
      "a share group's only member hangs": silentShareMember,
      "a share group's member holds the window's first record": holdingShareMember,
    },
    'service-bus': NO_PARTITIONS,
    mqtt: NO_PARTITIONS,
  },
  'redelivery-loop': {
    native: { 'a nack': looping(native) },
    aws: { 'a visibility timeout of 0': looping(sqs) },
    gcp: { 'a nack': looping(pubSub) },
    amqp: { 'a requeue': looping(amqp) },
    kafka: "A share group always has a delivery limit, and a consumer group's loop blocks its partition.",
    'service-bus': 'Every entity has a MaxDeliveryCount.',
    mqtt: { 'a client that disconnects': looping(mqtt) },
  },
  'falling-behind': {
    native: { 'a slow stream': slow(native) },
    aws: { 'a slow poller': slow(sqs) },
    gcp: { 'a slow puller': slow(pubSub) },
    amqp: { 'a slow consumer': slow(amqp) },
    kafka: { 'a slow member': slow(kafka) },
    'service-bus': { 'a slow receiver': slow(serviceBus) },
    mqtt: { 'a slow session': slow(mqtt) },
  },
  'messages-dropped': {
    native: { 'a time to live': expiring(native) },
    aws: { 'the retention': sqsRetention },
    gcp: { 'the retention': pubSubRetention },
    amqp: { 'a length limit': overflowing },
    kafka: { 'the retention': overtaken },
    'service-bus': { 'a time to live': expiring(serviceBus) },
    mqtt: { 'an expiry interval': expiring(mqtt) },
  },
  'senders-refused': {
    native: { 'no right': refused(native, 'native-queue') },
    aws: { 'no right': refused(sqs, 'sqs-queue') },
    gcp: { 'no right': refused(pubSub, 'pubsub-topic') },
    amqp: { 'no right': refused(amqp, 'amqp-queue') },
    kafka: { 'no right': refused(kafka, 'kafka-topic') },
    'service-bus': { 'no right': refused(serviceBus, 'servicebus-queue') },
    mqtt: { 'no right': refused(mqtt, undefined) },
  },
};
