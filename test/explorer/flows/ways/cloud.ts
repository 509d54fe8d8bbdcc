/* The topics, buses, dead letters, redrives and replays of AWS and Pub/Sub. */
import { arnOf } from '../../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { pubSub, subscriptionOf, topicOf } from '../../../support/uniform-clients/pubsub.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { MIB } from '../../model/copy.ts';
import { MINUTE_MS } from '../../script.ts';
import { bearerHeaders } from '../../variations/start.ts';
import type { Queue } from '../queues.ts';
import { createSource, createTargets, keepFailing, type Order, type Path, type Way } from './way.ts';

const SQS_QUEUES = ['sqs', 'sqs-fifo'];
const SUBSCRIPTIONS = ['pubsub', 'pubsub-ordered'];
const TARGETS_PER_RULE = 5;
const RETRY_STEP_MS = 10_000;

const detailOf = (event: Buffer): Buffer => Buffer.from(JSON.parse(event.toString()).detail.text as string);
const messageOf = (notification: Buffer): Buffer =>
  Buffer.from(JSON.parse(notification.toString()).Message as string);

/** A FIFO topic for FIFO queues. */
async function createTopic(
  { scene, into }: Order,
  more: object = {},
): Promise<{ topic: string; path: string }> {
  const isFifo = into === 'sqs-fifo';
  const topic = `${scene.name}-topic${isFifo ? '.fifo' : ''}`;
  const attributes = isFifo
    ? { FifoTopic: true, ContentBasedDeduplication: true, ...more }
    : { MaximumMessageSize: MIB };
  return { topic, path: await scene.create('sns-topic', { name: topic, attributes }) };
}

async function subscribe(
  { scene }: Order,
  topic: string,
  queues: readonly Queue[],
  attributes: object,
): Promise<void> {
  for (const { name } of queues) await scene.create('sns-subscription', { topic, queue: name, attributes });
}

/** An SNS topic with its queues. */
export async function createSnsTopic(
  order: Order,
  isRaw: boolean,
): Promise<{ topic: string; targets: Queue[] }> {
  const targets = await createTargets(order);
  const { topic } = await createTopic(order);
  await subscribe(order, topic, targets, { RawMessageDelivery: isRaw });
  return { topic, targets };
}

async function createBus({ scene }: Order, suffix: string): Promise<string> {
  const name = `${scene.name}-${suffix}`;
  await scene.create('eventbridge-bus', { name });
  return name;
}

async function addRules({ scene }: Order, bus: string, targets: readonly object[]): Promise<void> {
  for (let first = 0; first < targets.length; first += TARGETS_PER_RULE)
    await scene.create('eventbridge-rule', {
      name: `rule${first}`,
      bus,
      pattern: { source: [{ prefix: '' }] },
      targets: targets
        .slice(first, first + TARGETS_PER_RULE)
        .map((target, i) => ({ id: `t${i}`, ...target })),
    });
}

const asTarget = ({ name, kind }: Queue): object => ({
  queue: name,
  messageGroupId: kind.isOrdered ? 'all' : undefined,
});

/** `target` is what the first bus's rule names. */
async function events(order: Order, target: 'queues' | 'bus' | 'topic'): Promise<Path> {
  const bus = await createBus(order, 'bus');
  const direct = { entry: { protocol: eventBridge, address: bus }, unwrap: detailOf };
  // EventBridge promises no order. Each stored delivery is retried by itself, after a pause that doubles.
  const stored = {
    ...direct,
    isUnordered: true,
    hurry: () => order.scene.world.broker.advance(RETRY_STEP_MS),
  };
  if (target === 'topic') {
    const { topic, targets } = await createSnsTopic(order, true);
    await addRules(order, bus, [{ topic }]);
    return { ...stored, targets };
  }
  const targets = await createTargets(order);
  const last = target === 'bus' ? await createBus(order, 'second') : bus;
  await addRules(order, last, targets.map(asTarget));
  if (last === bus) return { ...direct, targets };
  await addRules(order, bus, [{ bus: last }]);
  return { ...stored, targets };
}

async function eventReplay(order: Order): Promise<Path> {
  const { scene } = order;
  const targets = await createTargets(order);
  const bus = await createBus(order, 'bus');
  await scene.create('eventbridge-archive', { name: scene.name, bus });
  const start = async (): Promise<void> => {
    await addRules(order, bus, targets.map(asTarget));
    const client = await scene.connect(eventBridge);
    await client.events.startReplay({
      ReplayName: scene.name,
      EventSourceArn: arnOf('events', `archive/${scene.name}`),
      EventStartTime: new Date(1000),
      EventEndTime: new Date(scene.world.broker.now() + MINUTE_MS),
      Destination: { Arn: arnOf('events', `event-bus/${bus}`) },
    });
    scene.atEnd(() =>
      scene.world.use(eventBridge, ({ events: after }) =>
        scene.world.until('the end of the replay', async () => {
          const { State } = await after.describeReplay({ ReplayName: scene.name });
          return State === 'COMPLETED';
        }),
      ),
    );
  };
  return { entry: { protocol: eventBridge, address: bus }, targets, start, unwrap: detailOf };
}

async function topicReplay(order: Order): Promise<Path> {
  const { scene } = order;
  const targets = await createTargets(order);
  const { topic, path } = await createTopic(order, { ArchivePolicy: { MessageRetentionPeriod: 7 } });
  scene.atEnd(() => scene.update(path, { attributes: { ArchivePolicy: {} } }));
  const start = async (): Promise<void> => {
    const { sns: client } = await scene.connect(sns);
    const TopicArn = arnOf('sns', topic);
    const { Attributes } = await client.getTopicAttributes({ TopicArn });
    const policy = { PointType: 'Timestamp', StartingPoint: Attributes!['BeginningArchiveTime'] };
    await client.subscribe({
      TopicArn,
      Protocol: 'sqs',
      Endpoint: arnOf('sqs', targets[0]!.name),
      Attributes: { RawMessageDelivery: 'true', ReplayPolicy: JSON.stringify(policy) },
    });
  };
  return { entry: { protocol: sns, address: topic }, targets, start };
}

/** A Pub/Sub topic with its subscriptions. */
export async function createPubSubTopic(order: Order, fields: object = {}): Promise<Queue[]> {
  const topic = `${order.scene.name}-topic`;
  await order.scene.create('pubsub-topic', { name: topic, ...fields });
  return createTargets(order, { topic });
}

export const CLOUD_WAYS: Readonly<Record<string, Way>> = {
  sns: {
    into: SQS_QUEUES,
    from: ['raw', 'wrapped'],
    fansOut: true,
    async build(order) {
      const isRaw = order.from === 'raw';
      const { topic, targets } = await createSnsTopic(order, isRaw);
      return { entry: { protocol: sns, address: topic }, targets, ...(!isRaw && { unwrap: messageOf }) };
    },
  },
  eventbridge: { into: SQS_QUEUES, fansOut: true, build: (order) => events(order, 'queues') },
  'eventbridge-to-bus': {
    into: SQS_QUEUES,
    fansOut: true,
    needs: 'clock',
    build: (order) => events(order, 'bus'),
  },
  'eventbridge-to-topic': {
    into: ['sqs'],
    fansOut: true,
    needs: 'clock',
    build: (order) => events(order, 'topic'),
  },
  'eventbridge-replay': { into: SQS_QUEUES, fansOut: true, staging: 'required', build: eventReplay },
  // An alarm refuses the subscription that would begin the replay.
  'sns-replay': { into: ['sqs-fifo'], limits: ['quota'], staging: 'required', build: topicReplay },
  'sqs-dead-letters': {
    into: SQS_QUEUES,
    staging: 'optional',
    async build(order) {
      const targets = await createTargets(order);
      const deadLetter = { queue: targets[0]!.name, maxReceiveCount: 1 };
      const source = await createSource(order, order.into, { deadLetter });
      return { entry: source, targets, start: () => keepFailing(order, source, 'release') };
    },
  },
  'sqs-move-task': {
    into: SQS_QUEUES,
    staging: 'required',
    async build(order) {
      const source = await createSource(order, order.into);
      const fields = { deadLetter: { queue: source.name, maxReceiveCount: 1000 } };
      const targets = await createTargets(order, { fields });
      const start = async (): Promise<unknown> =>
        (await order.scene.connect(sqs)).sqs.startMessageMoveTask({
          SourceArn: arnOf('sqs', source.name),
          DestinationArn: arnOf('sqs', targets[0]!.name),
        });
      return { entry: source, targets, start };
    },
  },
  'pubsub-topic': {
    into: SUBSCRIPTIONS,
    fansOut: true,
    async build(order) {
      const targets = await createPubSubTopic(order);
      return { entry: targets[0]!, targets };
    },
  },
  'pubsub-dead-letters': {
    into: ['pubsub'],
    staging: 'optional',
    async build(order) {
      const targets = await createPubSubTopic(order);
      const deadLetterPolicy = { deadLetterTopic: topicOf(targets[0]!.address), maxDeliveryAttempts: 5 };
      const source = await createSource(order, 'pubsub', { deadLetterPolicy });
      return { entry: source, targets, start: () => keepFailing(order, source, 'release') };
    },
  },
  'pubsub-seek': {
    into: SUBSCRIPTIONS,
    limits: ['quota'],
    staging: 'required',
    async build(order) {
      const { scene } = order;
      const topic = `${scene.name}-topic`;
      await scene.create('pubsub-topic', { name: topic, messageRetentionDuration: '604800s' });
      // The subscription is younger than the messages, so only the seek brings them.
      const targets: Queue[] = [];
      const start = async (): Promise<void> => {
        targets.push(...(await createTargets(order, { topic })));
        const { subscriber } = await scene.connect(pubSub);
        const request = { subscription: subscriptionOf(targets[0]!.name), time: { seconds: 1 } };
        await subscriber.seek(request, { otherArgs: { headers: bearerHeaders(scene.world.broker.login) } });
      };
      return { entry: { protocol: pubSub, address: topic }, targets, start };
    },
  },
};
