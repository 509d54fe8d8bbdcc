import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../../support/uniform-clients/amqp10.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { mqtt } from '../../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { stomp } from '../../../../support/uniform-clients/stomp.ts';
import { bodies, take } from '../scene.ts';
import { saying, LONG_LEASE, open, finish, failingOn, type Cause, type Row } from './incident.ts';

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
        message: saying(/has held 2 messages and acknowledged none/),
        advice: saying(/A long job needs nothing/),
      },
      repair: () => consumer.ack(held).then(() => finish(consumer, 3)),
    };
  };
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

export const CONSUMER_STALLED: Row = {
  native: { 'a stream hangs': hanging(native) },
  aws: { 'a poller fails on all': failingOnAll(sqs) },
  gcp: { 'a puller fails on all': failingOnAll(pubSub) },
  amqp: { '0-9-1 hangs': hanging(amqp), '1.0 hangs': hanging(amqp10), 'STOMP hangs': hanging(stomp) },
  kafka: 'A member that finishes nothing blocks its partitions, and is reported for them.',
  'service-bus': { 'a receiver fails on all': failingOnAll(serviceBus) },
  mqtt: { 'a session hangs': hanging(mqtt) },
};
