import { expect, onTestFinished } from 'vitest';
import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { eventBridge } from '../../../../support/uniform-clients/eventbridge.ts';
import { kafka } from '../../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { MqttConnection } from '../../../../support/uniform-clients/mqtt-connection.ts';
import { sns } from '../../../../support/uniform-clients/sns.ts';
import { metricsOf } from '../../../../support/broker/server.ts';
import { bodies, type Scene } from '../scene.ts';
import { saying, LONG_LEASE, open, finish, type Incident, type Cause, type Row } from './incident.ts';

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
  return dropping(scene, /3 records were deleted from 'scene-/, () =>
    sender.send(scene.name, bodies(3)).then(() => scene.jump(600_000)),
  );
};

function at(kind: string, incident: Incident): Incident {
  return { ...incident, expected: { ...incident.expected, resource: { kind } } };
}

const deletedQueue: Cause = async (scene) => {
  const client = await scene.connect(sns);
  const { TopicArn = '' } = await client.sns.createTopic({ Name: scene.name });
  await client.sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: TopicArn.replace(':sns:', ':sqs:') });
  const sentence =
    /2 messages at 'sns.scene.*', for the reason 'target-missing': the subscribed queue .* does not exist/;
  const incident = dropping(scene, sentence, () => client.send(scene.name, bodies(2)));
  return {
    ...at('sns-topic', incident),
    repair: () => client.sns.deleteTopic({ TopicArn }).then(() => scene.steps(2)),
  };
};

const missingBus: Cause = async (scene) => {
  const client = await scene.connect(eventBridge);
  return dropping(scene, /1 message at '.*scene.*', .* the event bus does not exist/, () =>
    client.put(scene.name, ['{}']),
  );
};

const failingRule: Cause = async (scene) => {
  const client = await scene.connect(serviceBus);
  await client.admin.createTopic(scene.name);
  await client.admin.createSubscription(scene.name, 'some', {
    deadLetteringOnFilterEvaluationExceptions: false,
    defaultRuleOptions: { name: 'ratio', filter: { sqlExpression: 'total * 2 > 1' } },
  });
  const incident = dropping(scene, /1 message at .* 'undeliverable': the rule 'ratio' failed/, () =>
    client.send(scene.name, bodies(1, { attributes: { total: 'no number' } })),
  );
  return at('servicebus-topic', incident);
};

const givenUp: Cause = async (scene) => {
  const { sender } = await open(scene, kafka, {});
  const member = await scene.shareMember('worker', { 'share.delivery.count.limit': '2' });
  const incident = dropping(
    scene,
    /1 message at 'kafka.scene.*', for the reason 'delivery-limit'/,
    async () => {
      await sender.send(scene.name, bodies(1));
      for (let i = 0; i < 2; i++) {
        await member.fetch();
        await member.ack(0, 0, 'release');
      }
    },
  );
  return at('kafka-topic', incident);
};

/** Sends until the buffers of a subscriber that has stopped reading are full. */
async function flood(scene: Scene, send: (body: Buffer) => Promise<unknown>): Promise<void> {
  const dropped = async (): Promise<string | undefined> =>
    /dropped_total\{reason="slow-subscriber"\} (\d+)/.exec(await metricsOf(scene.server))?.[1];
  const before = await dropped();
  const body = Buffer.alloc(500_000);
  while ((await dropped()) === before) for (let i = 0; i < 10; i++) await send(body);
}

const slowDevice: Cause = async (scene) => {
  const sender = await MqttConnection.open(scene, {});
  const slow = await MqttConnection.open(scene, { clientId: scene.name });
  onTestFinished(() => [sender, slow].forEach(({ lifetime }) => lifetime.cut()));
  await slow.mqtt.subscribeAsync('readings', { qos: 0 });
  slow.mqtt.handleMessage = () => undefined;
  const incident = dropping(
    scene,
    /for consumer 'scene.*' at .* 'slow-subscriber': the client reads too slowly/,
    () => flood(scene, (body) => sender.mqtt.publishAsync('readings', body, { qos: 1 })),
  );
  return { ...incident, expected: { ...incident.expected, consumer: scene.name } };
};

const slowListener: Cause = async (scene) => {
  const [sender, slow] = [await scene.connect(native), await scene.connect(native)];
  const Channel = scene.name;
  const subscription = slow.native.subscribe({
    Channel,
    ClientID: 'ticker',
    SubscribeTypeData: 1,
    EventsStoreTypeData: 0,
  });
  await expect
    .poll(() =>
      sender.native.sendEvent({ Channel, Body: Buffer.from('first') }).then(() => subscription.events.length),
    )
    .toBeGreaterThan(0);
  subscription.pause();
  return dropping(scene, /for consumer 'ticker' at 'scene.*', for the reason 'slow-subscriber'/, () =>
    flood(scene, (Body) => sender.native.sendEvent({ Channel, Body })),
  );
};

export const MESSAGES_DROPPED: Row = {
  native: { 'a time to live': expiring(native), 'a slow subscriber of events': slowListener },
  aws: {
    'the retention': sqsRetention,
    "a topic's missing queue": deletedQueue,
    'a missing event bus': missingBus,
  },
  gcp: { 'the retention': pubSubRetention },
  amqp: { 'a length limit': overflowing },
  kafka: { 'the retention': overtaken, "a share group's delivery limit": givenUp },
  'service-bus': { 'a time to live': expiring(serviceBus), "a subscription's failing rule": failingRule },
  mqtt: { 'an expiry interval': expiring(mqtt), 'a slow subscriber at QoS 0': slowDevice },
};
