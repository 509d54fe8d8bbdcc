/* The ways in which a message can be under way to an AMQP queue. */
import type { Message, Options } from 'amqplib';
import { amqp, type AmqpClient } from '../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Protocol } from '../../support/uniform-clients/client.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import type { History } from '../../support/history/history.ts';
import type { Way } from '../race-script.ts';
import type { World } from '../world/world.ts';
import { sendRecorded } from './accounts.ts';

const SHORT_DELAY_MS = 2;
/** Long enough to confirm a message and bind its exchange, as a rule. */
const LATE_DELAY_MS = 40;

export interface Scene {
  readonly world: World;
  readonly history: History;
  /** The exchange that leads to the queue, or '' if publishes name it. */
  readonly exchange: string;
  /** Both declare something that is deleted at the end. */
  declareQueue(way: Way, args?: object): Promise<string>;
  declareExchange(way: Way, type: string, args: object): Promise<string>;
}

/** Sends one message towards this queue, and resolves when the broker has answered. */
export type Send = (queue: string) => Promise<void>;

/** A returned message counts as delivered. */
async function connect({ world, history }: Scene): Promise<AmqpClient> {
  const client = await world.connect(amqp);
  for (const channel of [client.channel, client.publisher])
    channel.on('return', ({ content }: Message) => history.consume({ body: content }));
  return client;
}

function publish(
  { publisher }: AmqpClient,
  [exchange, key]: readonly [string, string],
  body: Buffer | string,
  options: Options.Publish = {},
): Promise<void> {
  return new Promise((resolve, reject) => {
    publisher.publish(exchange, key, Buffer.from(body), { persistent: true, ...options }, (error) =>
      error ? reject(error as Error) : resolve(),
    );
  });
}

async function publishing(scene: Scene, headers: object): Promise<Send> {
  const client = await connect(scene);
  return (queue) =>
    sendRecorded(scene.history, 1, ([message]) =>
      publish(client, [scene.exchange, queue], message!.body, { mandatory: true, headers }),
    );
}

async function sending({ world, history, exchange }: Scene, protocol: Protocol): Promise<Send> {
  const client = await world.connect(protocol);
  return () => sendRecorded(history, 1, (messages) => client.send(`/exchanges/${exchange}`, messages));
}

/** With an acknowledgement, the commit belongs to the partition of another queue. */
async function committing(scene: Scene, hasAck: boolean): Promise<Send> {
  const client = await connect(scene);
  const source = hasAck ? await scene.declareQueue('commit-with-ack') : undefined;
  const transaction = await client.begin();
  return (queue) =>
    sendRecorded(scene.history, 1, async ([message]) => {
      const body = Buffer.from(message!.body);
      if (source !== undefined) {
        await publish(client, ['', source], body);
        client.channel.ack((await client.channel.get(source)) as Message);
      }
      client.channel.publish(scene.exchange, queue, body, { persistent: true, mandatory: true });
      await transaction.commit();
    });
}

async function routedLate(scene: Scene): Promise<Send> {
  const { history, exchange } = scene;
  const client = await connect(scene);
  const delaying = await scene.declareExchange('routed-late', 'x-delayed-message', {
    'x-delayed-type': 'direct',
  });
  return async () => {
    const number = history.send();
    const key = String(number);
    const dueAt = performance.now() + LATE_DELAY_MS;
    await publish(client, [delaying, key], history.bodyOf(number), { headers: { 'x-delay': LATE_DELAY_MS } });
    await client.channel.bindExchange(exchange, delaying, key);
    // One whose delay has ended without a binding is rightly dropped. The broker's clock has whole milliseconds.
    if (performance.now() < dueAt - 2) history.confirm(number);
  };
}

async function deadLettering(scene: Scene, way: Way, args: object, requeues?: boolean): Promise<Send> {
  const client = await connect(scene);
  const source = await scene.declareQueue(way, { 'x-dead-letter-exchange': scene.exchange, ...args });
  if (requeues !== undefined)
    await client.channel.consume(source, (raw) => raw && client.channel.reject(raw, requeues));
  return () =>
    sendRecorded(scene.history, 1, ([message]) =>
      publish(client, ['', source], message!.body).catch((error: unknown) => {
        // Such a queue refuses the message and passes it on.
        if (way !== 'reject-publish-dlx' || !String(error).includes('nacked')) throw error;
      }),
    );
}

const QUORUM = { 'x-queue-type': 'quorum' };
const AT_LEAST_ONCE = {
  ...QUORUM,
  'x-overflow': 'reject-publish',
  'x-dead-letter-strategy': 'at-least-once',
};

export const WAYS: Readonly<Record<Way, (scene: Scene, way: Way) => Promise<Send>>> = {
  publish: (scene) => publishing(scene, {}),
  delayed: (scene) => publishing(scene, { 'x-delay': SHORT_DELAY_MS }),
  commit: (scene) => committing(scene, false),
  'commit-with-ack': (scene) => committing(scene, true),
  amqp10: (scene) => sending(scene, amqp10),
  stomp: (scene) => sending(scene, stomp),
  'routed-late': routedLate,
  rejected: (scene, way) => deadLettering(scene, way, {}, false),
  expired: (scene, way) => deadLettering(scene, way, { 'x-message-ttl': 1 }),
  'delivery-limit': (scene, way) => deadLettering(scene, way, { ...QUORUM, 'x-delivery-limit': 0 }, true),
  'drop-head': (scene, way) => deadLettering(scene, way, { 'x-max-length': 0 }),
  'reject-publish-dlx': (scene, way) => deadLettering(scene, way, { 'x-max-length': 0, 'x-overflow': way }),
  'at-least-once': (scene, way) => deadLettering(scene, way, { ...AT_LEAST_ONCE, 'x-message-ttl': 0 }),
};
