import { expect } from 'vitest';
import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { mqtt } from '../../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { bodies } from '../scene.ts';
import { saying, LONG_LEASE, open, failingOn, type Cause, type Row } from './incident.ts';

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
      expected: { messageId, message: saying(/has kept coming back.* 11 times/) },
      meanwhile,
      repair: succeed,
    };
  };
}

export const REDELIVERY_LOOP: Row = {
  native: { 'a nack': looping(native) },
  aws: { 'a visibility timeout of 0': looping(sqs) },
  gcp: { 'a nack': looping(pubSub) },
  amqp: { 'a requeue': looping(amqp) },
  kafka: "A share group always has a delivery limit, and a consumer group's loop blocks its partition.",
  'service-bus': 'Every entity has a MaxDeliveryCount.',
  mqtt: { 'a client that disconnects': looping(mqtt) },
};
