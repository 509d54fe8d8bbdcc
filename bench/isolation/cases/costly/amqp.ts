import { setTimeout as sleep } from 'node:timers/promises';
import type { ConfirmChannel, Options } from 'amqplib';
import { amqp } from '../../../../test/support/uniform-clients/amqp.ts';
import { frame } from '../../../../test/support/protocol-helpers/raw-stomp.ts';
import { callHttp } from '../../../client/call-http.ts';
import type { Scene } from '../../case.ts';
import { callStomp, inParallel, open, openStomp, times } from '../../clients.ts';
import { costly } from './costly.ts';

const BODY = Buffer.from('m');
const UNCONFIRMED_MAX = 5000;
const POLL_MS = 50;

async function openChannel(scene: Scene): Promise<ConfirmChannel> {
  return (await open(scene, amqp)).publisher;
}

export async function declareQueue(
  scene: Scene,
  queue: string,
  options?: Options.AssertQueue,
): Promise<ConfirmChannel> {
  const channel = await openChannel(scene);
  await channel.assertQueue(queue, options);
  scene.defer(() => channel.deleteQueue(queue));
  return channel;
}

export async function fill(
  channel: ConfirmChannel,
  queue: string,
  count: number,
  options?: Options.Publish,
): Promise<void> {
  for (let sent = 1; sent <= count; sent++) {
    channel.sendToQueue(queue, BODY, { persistent: true, ...options });
    if (sent % UNCONFIRMED_MAX === 0 || sent === count) await channel.waitForConfirms();
  }
}

async function untilLength(channel: ConfirmChannel, queue: string, count: number): Promise<void> {
  while ((await channel.checkQueue(queue)).messageCount !== count) await sleep(POLL_MS);
}

/** Binds exclusive queues to `amq.topic`. They all go when their connection closes. */
async function bindQueues(scene: Scene, count: number, keyOf: (index: number) => string): Promise<void> {
  const { connection } = await open(scene, amqp);
  await inParallel(count, 50, async (index) => {
    const channel = await connection.createChannel();
    const { queue } = await channel.assertQueue('', { exclusive: true, durable: false });
    await channel.bindQueue(queue, 'amq.topic', keyOf(index));
    await channel.close();
  });
}

export const COSTLY_AMQP = costly('amqp', {
  async 'fan-out'(scene) {
    await bindQueues(scene, scene.size(5000, 20), () => 'wide');
    const channel = await openChannel(scene);
    await scene.step('publish');
    times(50, () => channel.publish('amq.topic', 'wide', BODY, { persistent: true }));
    await channel.waitForConfirms();
    for (const list of ['queues', 'bindings', 'definitions']) {
      await scene.step(`list ${list}`);
      await callHttp(scene.port('amqp-management'), 'GET', `/api/${list}`);
    }
  },
  async wildcards(scene) {
    const wordsOf = (index: number): string[] =>
      times(40, (bit) => ((index >> (bit % 10)) & 1 ? '#.a' : '#.a.a'));
    await bindQueues(scene, scene.size(200, 3), (index) => `${wordsOf(index).join('.')}.b`);
    const channel = await openChannel(scene);
    await scene.step('publish');
    times(50, (index) => channel.publish('amq.topic', `${'a.'.repeat(120)}${index}`, BODY));
    await channel.waitForConfirms();
  },
  async tables(scene) {
    const headers = Object.fromEntries(times(6000, (index) => [`h${index}`, true]));
    const channels = await Promise.all(times(scene.size(20, 1), () => openChannel(scene)));
    for (const channel of channels)
      times(scene.size(20, 2), () => channel.publish('amq.headers', '', BODY, { headers }));
    await Promise.all(channels.map((channel) => channel.waitForConfirms()));
  },
  async groups(scene) {
    const count = scene.size(300_000, 1000);
    const channel = await declareQueue(scene, 'grouped');
    await fill(channel, 'grouped', count, { headers: { tenant: 'flood' } });
    for (const definition of [{ 'group-mode': 'fair', 'group-header': 'tenant' }, { 'max-length': count }]) {
      await scene.step(`policy ${Object.keys(definition).join()}`);
      const policy = { pattern: '^grouped$', definition };
      await callHttp(scene.port('amqp-management'), 'PUT', '/api/policies/%2F/grouped', policy);
      await channel.get('grouped', { noAck: true });
      await sleep(scene.size(2000, 0));
    }
    await callHttp(scene.port('amqp-management'), 'DELETE', '/api/policies/%2F/grouped');
  },
  async consumers(scene) {
    const count = scene.size(100_000, 1000);
    const channel = await declareQueue(scene, 'crowded');
    const { connection } = await amqp.connect(scene);
    await inParallel(count / 1000, 100, async () => {
      const consuming = await connection.createChannel();
      await inParallel(scene.size(100, 10), 1, () => consuming.consume('crowded', () => undefined));
    });
    await scene.step('deliver');
    await fill(channel, 'crowded', count);
    await untilLength(channel, 'crowded', 0);
    await scene.step('requeue');
    await connection.close();
    await untilLength(channel, 'crowded', count);
  },
  async 'dead-letters'(scene) {
    const count = scene.size(50_000, 100);
    await declareQueue(scene, 'trimmed-dead');
    const channel = await declareQueue(scene, 'trimmed', {
      deadLetterExchange: '',
      deadLetterRoutingKey: 'trimmed-dead',
    });
    await fill(channel, 'trimmed', count);
    await scene.step('lower the length limit');
    const policy = { pattern: '^trimmed$', definition: { 'max-length': 1 } };
    await callHttp(scene.port('amqp-management'), 'PUT', '/api/policies/%2F/trimmed', policy);
    await fill(channel, 'trimmed', 1);
    await untilLength(channel, 'trimmed-dead', count);
  },
  async expiry(scene) {
    const channel = await declareQueue(scene, 'expiring');
    const end = Date.now() + scene.size(12_000, 50);
    await inParallel(scene.size(300, 1), 1, () =>
      fill(channel, 'expiring', 1000, { expiration: Math.max(1, end - Date.now()) }),
    );
    await scene.step('expire');
    await untilLength(channel, 'expiring', 0);
  },
});

export const COSTLY_STOMP = costly('stomp', {
  async transaction(scene) {
    await declareQueue(scene, 'committed');
    const client = await openStomp(scene);
    scene.defer(() => client.socket.destroy());
    await callStomp(client, 'BEGIN', ['transaction:t']);
    client.socket.write(
      frame('SEND', ['destination:/amq/queue/committed', 'transaction:t', 'persistent:true'], 'm').repeat(
        scene.size(10_000, 100),
      ),
    );
    await callStomp(client, 'COMMIT', ['transaction:t']);
  },
  async pipelined(scene) {
    const frames = frame('BEGIN', ['transaction:t']) + frame('ABORT', ['transaction:t']);
    await scene.repeat(scene.size(20, 1), async () => {
      const client = await openStomp(scene);
      client.socket.write(frames.repeat(scene.size(20_000, 1000)));
      await callStomp(client, 'DISCONNECT', []);
    });
  },
});
