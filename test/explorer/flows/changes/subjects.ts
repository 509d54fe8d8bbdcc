/* For each kind of resource that can be changed: a small system in which messages wait in it, or just behind it. */
import type { Message } from '../../../support/uniform-clients/client.ts';
import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { createQueue, type Queue } from '../queues.ts';
import { shareGroup } from './share-group.ts';
import { main, side, type Subject, type System } from './subject.ts';
import { WEBHOOK_SUBJECTS } from './webhooks.ts';

/** The setting belongs to the queue, or to the resource at `pathOf`. */
function ofQueue(queues: readonly string[], sideKind?: string, pathOf = ({ path }: Queue) => path): Subject {
  return {
    queues,
    hasStates: true,
    async build(scene, kind) {
      const sides = [await side(scene, sideKind ?? kind)];
      const queue = await main(scene, kind);
      if (queue.kind.clients[0] === 'servicebus')
        sides.push({ ...queue, kind: sides[0]!.kind, source: `${queue.source}/$DeadLetterQueue` });
      return { entry: queue, queue, sides, apply: (changes) => scene.update(pathOf(queue), changes) };
    },
  };
}

/** `changed` is the kind of the resource to which the setting belongs. */
function behindSns(changed: 'sns-topic' | 'sns-subscription'): Subject {
  return {
    queues: ['sqs', 'sqs-fifo'],
    hasStates: true,
    async build(scene, kind) {
      const sides = [await side(scene, kind)];
      const queue = await main(scene, kind);
      const attributes = kind === 'sqs-fifo' ? { FifoTopic: true } : {};
      const paths = {
        'sns-topic': await scene.create('sns-topic', { name: queue.name, attributes }),
        'sns-subscription': await scene.create('sns-subscription', { topic: queue.name, queue: queue.name }),
      };
      if (kind === 'sqs-fifo')
        scene.atEnd(() => scene.update(paths['sns-topic'], { attributes: { ArchivePolicy: {} } }));
      const entry = { protocol: sns, address: queue.name };
      return { entry, queue, sides, apply: (changes) => scene.update(paths[changed], changes) };
    },
  };
}

const PUB_SUB = ['pubsub', 'pubsub-ordered'];
const SUBSCRIPTIONS = ['subscription', 'subscription-sessions'];

export const SUBJECTS: Readonly<Record<string, Subject>> = {
  'sqs-queue': ofQueue(['sqs', 'sqs-fifo']),
  'sns-topic': behindSns('sns-topic'),
  'sns-subscription': behindSns('sns-subscription'),
  'pubsub-subscription': ofQueue(PUB_SUB, 'pubsub'),
  'pubsub-topic': ofQueue(PUB_SUB, 'pubsub', ({ address }) => `/resources/pubsub-topic/${address}`),
  'servicebus-queue': ofQueue(['servicebus', 'servicebus-sessions'], 'servicebus'),
  'servicebus-subscription': ofQueue(SUBSCRIPTIONS, 'servicebus'),
  'servicebus-topic': ofQueue(
    SUBSCRIPTIONS,
    'servicebus',
    ({ address }) => `/resources/servicebus-topic/${address}`,
  ),
  'kafka-topic': ofQueue(['kafka']),
  'mqtt-session': ofQueue(['mqtt']),
  'kafka-group': shareGroup,
  ...WEBHOOK_SUBJECTS,
  alias: {
    queues: ['native'],
    // A native queue puts a released message at its tail.
    hasStates: false,
    async build(scene, kind) {
      const sides = [await side(scene, kind)];
      const queue = await main(scene, kind);
      const alias = `${scene.name}-alias`;
      const path = await scene.create('alias', { alias, channel: queue.channel });
      return {
        entry: { ...queue, address: alias },
        queue,
        sides,
        apply: (changes) => scene.update(path, changes),
      };
    },
  },
  'servicebus-rule': {
    queues: SUBSCRIPTIONS,
    hasStates: true,
    async build(scene, kind) {
      const sides = [await side(scene, 'servicebus')];
      const queue = await createQueue(scene, kind, {
        name: scene.name,
        fields: { rules: [{ name: 'none', sqlFilter: '1=0' }] },
      });
      const path = await scene.create('servicebus-rule', {
        topic: queue.address,
        subscription: queue.name,
        name: 'all',
        sqlFilter: '1=1',
      });
      const entry = {
        ...queue,
        dress: (message: Message) => ({ ...message, contentType: 'text/plain', subject: 'label' }),
      };
      return { entry, queue, sides, apply: (changes) => scene.update(path, changes) };
    },
  },
  'amqp-policy': {
    queues: ['classic', 'quorum', 'stream'],
    hasStates: true,
    canUnset: true,
    async build(scene, kind) {
      const { broker } = scene.world;
      const sides = [await side(scene, 'classic')];
      const queue = await main(scene, kind);
      const path = `/policies/%2F/${scene.name}`;
      let exists = false;
      const apply: System['apply'] = async ({ definition = {} }) => {
        const isEmpty = JSON.stringify(definition) === '{}';
        if (!isEmpty) await broker.manage('PUT', path, { pattern: `^${queue.name}$`, definition });
        else if (exists) await broker.manage('DELETE', path);
        exists = !isEmpty;
      };
      scene.atEnd(() => apply({}));
      return { entry: queue, queue, sides, apply };
    },
  },
  'eventbridge-rule': {
    queues: ['sqs'],
    hasStates: true,
    async build(scene, kind) {
      const { name } = scene;
      const sides = [await side(scene, kind)];
      const queue = await main(scene, kind);
      await scene.create('eventbridge-bus', { name });
      const rule = { name, bus: name, pattern: { source: ['rig'] }, targets: [{ id: 'queue', queue: name }] };
      const path = await scene.create('eventbridge-rule', rule);
      return {
        entry: { protocol: eventBridge, address: name },
        queue,
        sides,
        apply: (changes) => scene.update(path, changes),
      };
    },
  },
  // The backlog waits in the source of a paused route.
  route: {
    queues: ['classic', 'sqs-fifo', 'pubsub-ordered', 'kafka'],
    hasStates: false,
    async build(scene, kind) {
      const { name } = scene;
      const sides = [await side(scene, 'native')];
      const queue = await main(scene, 'native');
      const source = await createQueue(scene, kind, { name: `${name}-source` });
      const path = await scene.create('route', { name, from: source.channel, to: name, paused: true });
      const apply: System['apply'] = (changes) => scene.update(path, changes);
      return { entry: source, queue, sides, apply, resume: () => apply({ paused: false }) };
    },
  },
  // The backlog waits in the source, because the target is full.
  'amqp-shovel': {
    queues: ['classic', 'quorum'],
    hasStates: false,
    canUnset: true,
    async build(scene, kind) {
      const { name } = scene;
      const sides = [await side(scene, 'classic')];
      const queue = await createQueue(scene, 'classic', { name, isBounded: true });
      const source = await createQueue(scene, kind, { name: `${name}-source` });
      const own = {
        'src-uri': 'amqp://',
        'dest-uri': 'amqp://',
        'src-queue': source.name,
        'dest-queue': name,
        'src-prefetch-count': 1,
      };
      const path = await scene.create('amqp-shovel', { name, value: own });
      const apply: System['apply'] = ({ value }) =>
        scene.update(path, { value: { ...own, ...(value as object) } });
      return { entry: source, queue, sides, apply };
    },
  },
};
