import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { kafka } from '../../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { bodies } from '../scene.ts';
import { saying, LONG_LEASE, open, finish, type Cause, type Row } from './incident.ts';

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

export const FALLING_BEHIND: Row = {
  native: { 'a slow stream': slow(native) },
  aws: { 'a slow poller': slow(sqs) },
  gcp: { 'a slow puller': slow(pubSub) },
  amqp: { 'a slow consumer': slow(amqp) },
  kafka: { 'a slow member': slow(kafka) },
  'service-bus': { 'a slow receiver': slow(serviceBus) },
  mqtt: { 'a slow session': slow(mqtt) },
};
