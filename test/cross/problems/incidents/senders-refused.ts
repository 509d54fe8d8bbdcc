import { expect } from 'vitest';
import type { ConfigOverrides } from '../../../../src/app/index.js';
import { amqp } from '../../../rig/clients/amqp.js';
import type { Protocol } from '../../../rig/clients/client.js';
import { kafka } from '../../../rig/clients/kafka.js';
import { mqtt } from '../../../rig/clients/mqtt.js';
import { native } from '../../../rig/clients/native.js';
import { pubSub } from '../../../rig/clients/pubsub.js';
import { serviceBus } from '../../../rig/clients/service-bus.js';
import { sqs } from '../../../rig/clients/sqs.js';
import { bodies } from '../scene.js';
import { saying, type Cause, type Row } from './incident.js';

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

export const ONLY_ADMIN_SENDS: ConfigOverrides = {
  authorization: { enable: true, policyData: JSON.stringify(ONLY_ADMIN_WRITES) },
};

export const SENDERS_REFUSED: Row = {
  native: { 'no right': refused(native, 'native-queue') },
  aws: { 'no right': refused(sqs, 'sqs-queue') },
  gcp: { 'no right': refused(pubSub, 'pubsub-topic') },
  amqp: { 'no right': refused(amqp, 'amqp-queue') },
  kafka: { 'no right': refused(kafka, 'kafka-topic') },
  'service-bus': { 'no right': refused(serviceBus, 'servicebus-queue') },
  mqtt: { 'no right': refused(mqtt, undefined) },
};
