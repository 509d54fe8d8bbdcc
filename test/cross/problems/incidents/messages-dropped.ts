import { amqp } from '../../../rig/clients/amqp.js';
import type { Protocol } from '../../../rig/clients/client.js';
import { kafka } from '../../../rig/clients/kafka.js';
import { mqtt } from '../../../rig/clients/mqtt.js';
import { native } from '../../../rig/clients/native.js';
import { pubSub, subscriptionOf } from '../../../rig/clients/pubsub.js';
import { serviceBus } from '../../../rig/clients/service-bus.js';
import { sqs } from '../../../rig/clients/sqs.js';
import { bodies, type Scene } from '../scene.js';
import { saying, LONG_LEASE, open, finish, type Incident, type Cause, type Row } from './incident.js';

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

export const MESSAGES_DROPPED: Row = {
  native: { 'a time to live': expiring(native) },
  aws: { 'the retention': sqsRetention },
  gcp: { 'the retention': pubSubRetention },
  amqp: { 'a length limit': overflowing },
  kafka: { 'the retention': overtaken },
  'service-bus': { 'a time to live': expiring(serviceBus) },
  mqtt: { 'an expiry interval': expiring(mqtt) },
};
