/* Deliveries to the explorer's HTTP server, which answers with errors until the change is over. The backlog is their retries. */
import type { Consumer } from '../../../support/uniform-clients/client.ts';
import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { confirmSubscription } from '../../clients/aws.ts';
import type { Scene } from '../scene.ts';
import type { Entry } from '../sender.ts';
import { main, side, type Subject } from './subject.ts';

/** The clock moves on by this much while no request comes, so that a retry is soon due. */
const RETRY_STEP_MS = 20_000;

interface Caller {
  readonly entry: Entry;
  /** The path in the admin API of the resource that changes. */
  readonly path: string;
  readonly unwrap?: (body: Buffer) => Buffer;
}

function calling(build: (scene: Scene, url: string) => Promise<Caller>): Subject {
  return {
    queues: ['sqs'],
    hasStates: false,
    needsClock: true,
    async build(scene, kind) {
      const { world, name } = scene;
      const { webhooks } = world;
      const sides = [await side(scene, kind)];
      const queue = await main(scene, kind);
      const url = `http://${await webhooks.address()}/${name}`;
      webhooks.failures.set(name, Infinity);
      const { entry, path, unwrap = (body) => body } = await build(scene, url);
      let taken = 0;
      const consumer: Consumer = {
        async take() {
          const requests = (webhooks.requests.get(name) ?? []).slice(taken);
          taken += requests.length;
          if (requests.length === 0) await world.broker.advance(RETRY_STEP_MS);
          return requests.map(({ body }) => ({ body: unwrap(body), attributes: {} }));
        },
        ack: () => Promise.resolve(),
        release: () => Promise.reject(new Error('A request cannot be released')),
      };
      return {
        entry,
        queue,
        sides,
        apply: (changes) =>
          scene.update(path, JSON.parse(JSON.stringify(changes).replaceAll('<url>', url)) as object),
        resume: async () => webhooks.failures.delete(name),
        consume: async () => consumer,
      };
    },
  };
}

function snsWebhook(changed: 'topic' | 'subscription'): Subject {
  return calling(async (scene, url) => {
    const { name } = scene;
    const topic = await scene.create('sns-topic', { name });
    const subscription = await scene.create('sns-subscription', { topic: name, url });
    await confirmSubscription(scene.world, { name, from: name });
    return { entry: { protocol: sns, address: name }, path: { topic, subscription }[changed] };
  });
}

export const WEBHOOK_SUBJECTS: Readonly<Record<string, Subject>> = {
  'sns-webhook': snsWebhook('subscription'),
  'sns-webhook-topic': snsWebhook('topic'),
  'eventbridge-destination': calling(async (scene, url) => {
    const { name } = scene;
    const auth = { apiKey: { name: 'key', value: 'secret' } };
    const path = await scene.create('eventbridge-destination', { name, url, auth });
    await scene.create('eventbridge-bus', { name });
    const targets = [{ id: 'webhook', apiDestination: name }];
    await scene.create('eventbridge-rule', { name, bus: name, pattern: { source: ['rig'] }, targets });
    return { entry: { protocol: eventBridge, address: name }, path };
  }),
  'pubsub-push': calling(async (scene, url) => {
    const { name } = scene;
    await scene.create('pubsub-topic', { name });
    const subscription = {
      name: `${name}-push`,
      topic: name,
      ackDeadlineSeconds: 600,
      pushConfig: { pushEndpoint: url },
    };
    const unwrap = (body: Buffer): Buffer =>
      body.includes('"message"')
        ? Buffer.from(JSON.parse(body.toString()).message.data as string, 'base64')
        : body;
    return {
      entry: { protocol: pubSub, address: name },
      path: await scene.create('pubsub-subscription', subscription),
      unwrap,
    };
  }),
};
