import { expect } from 'vitest';
import type { ConfigOverrides } from '../../../../../src/app/read-config.ts';
import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { kafka } from '../../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { bodies } from '../scene.ts';
import { saying, type Cause, type Row } from './incident.ts';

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

/** Has the right to write that the others lack. */
const WRITER = { user: 'admin', token: 'any' };
const QUOTA_BYTES = 1_000;

/** Each has a quota and a resource of its own, whose names are in the broker's settings. */
const STORED = { native, sqs, pubSub, amqp, kafka, serviceBus, mqtt };

function overQuota(key: keyof typeof STORED, kind: string): Cause {
  return async (scene) => {
    const protocol: Protocol = STORED[key];
    const name = `full-${key.toLowerCase()}`;
    scene.lookAt(name);
    const owner = await scene.connect(protocol, WRITER);
    await owner.create(name);
    await owner.send(name, [{ body: 'x'.repeat(QUOTA_BYTES) }]);
    const sentence = `the storage quota '${key}' has been used up .* such as those for '.*${name}'`;
    return {
      expected: { resource: { kind }, message: saying(new RegExp(sentence)) },
      meanwhile: async () =>
        expect((await scene.connect(protocol, WRITER)).send(name, bodies(1))).rejects.toThrow(),
      repair: () => owner.remove(name).then(() => scene.step()),
    };
  };
}

function fullQueue(overflow: string): Cause {
  return async (scene) => {
    const client = await scene.connect(amqp, WRITER);
    const deadLetters = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'refused' };
    await client.channel.assertQueue('refused');
    await client.channel.assertQueue(scene.name, {
      arguments: { 'x-max-length': 1, 'x-overflow': overflow, ...deadLetters },
    });
    await client.send(scene.name, bodies(1));
    const message = saying(/full,? and has refused (new|4) messages, last those of '.*admin.*'/);
    return {
      ...(overflow === 'reject-publish' && { isUrgent: true }),
      expected: { resource: { kind: 'amqp-queue', name: scene.name }, message, waiting: 1 },
      meanwhile: async () =>
        expect((await scene.connect(amqp, WRITER)).send(scene.name, bodies(1))).rejects.toThrow(),
      async repair() {
        await client.channel.purgeQueue(scene.name);
        await client.channel.purgeQueue('refused');
      },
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
  { ClientID: '.*', ...EVERY_KIND, Channel: '.*full-.*', Write: true },
];

export const ONLY_ADMIN_SENDS: ConfigOverrides = {
  authorization: { enable: true, policyData: JSON.stringify(ONLY_ADMIN_WRITES) },
  quotas: {
    storage: Object.keys(STORED).map((name) => ({
      name,
      channels: [`*full-${name.toLowerCase()}*`],
      bytes: QUOTA_BYTES,
    })),
  },
};

export const SENDERS_REFUSED: Row = {
  native: {
    'no right': refused(native, 'native-queue'),
    'a storage quota': overQuota('native', 'native-queue'),
  },
  aws: { 'no right': refused(sqs, 'sqs-queue'), 'a storage quota': overQuota('sqs', 'sqs-queue') },
  gcp: {
    'no right': refused(pubSub, 'pubsub-topic'),
    'a storage quota': overQuota('pubSub', 'pubsub-topic'),
  },
  amqp: {
    'no right': refused(amqp, 'amqp-queue'),
    'a storage quota': overQuota('amqp', 'amqp-queue'),
    'a full queue': fullQueue('reject-publish'),
    'a full queue that dead-letters': fullQueue('reject-publish-dlx'),
  },
  kafka: { 'no right': refused(kafka, 'kafka-topic'), 'a storage quota': overQuota('kafka', 'kafka-topic') },
  'service-bus': {
    'no right': refused(serviceBus, 'servicebus-queue'),
    'a storage quota': overQuota('serviceBus', 'servicebus-queue'),
  },
  mqtt: { 'no right': refused(mqtt, undefined), 'a storage quota': overQuota('mqtt', 'mqtt-session') },
};
