/* What differs between the versions of RabbitMQ for a consumer that stays connected. It follows the version of the script's broker. */
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { startIdleConsumer } from '../clients/amqp.ts';
import { isSince } from '../model/rabbitmq.ts';
import { MINUTE_MS } from '../script.ts';
import { messages, refuses, type Conversation, type Talk } from './talk.ts';

const QUORUM = { 'x-queue-type': 'quorum' };

async function queueWith(t: Talk, suffix: string, given: object): Promise<string> {
  await t.define('amqp-queue', { name: t.name + suffix, arguments: given });
  return t.name + suffix;
}

/** The classic queue's timeout is the earlier one, so it has passed when the quorum queue's has. */
async function timeouts(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const classic = await queueWith(t, '-classic', {});
  const quorum = await queueWith(t, '-quorum', QUORUM);
  for (const queue of [classic, quorum]) await client.send(queue, messages('held'));
  const first = await startIdleConsumer(t.world, classic, 1);
  await t.world.until('the delivery', () => first.deliveries.length > 0);
  const second = await startIdleConsumer(t.world, quorum, 20);
  await t.world.until("the quorum queue's consumer timeout", () => second.isCancelled);
  const returned = isSince(t.world.model, 4.3) ? '' : 'held';
  await t.drains('The classic queue', await client.consume(classic, { prefetch: 0 }), returned);
}

async function deleteIfEmpty(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const queue = `${t.name}-held`;
  await client.channel.assertQueue(queue);
  await client.send(queue, messages('held'));
  await t.gets('The consumer', await client.consume(queue, { prefetch: 0 }), 'held');
  const deletion = (await t.world.connect(amqp)).channel.deleteQueue(queue, { ifEmpty: true });
  if (isSince(t.world.model, 3.13)) await deletion;
  else await refuses('if-empty with an unacknowledged message', deletion, /406/);
  await client.channel.deleteQueue(queue);
}

async function deliveryTime(t: Talk): Promise<void> {
  const queue = await queueWith(t, '-timed', QUORUM);
  const client = await t.world.connect(amqp);
  const time = { '!': 'long', value: t.world.broker.now() + 5 * MINUTE_MS };
  await client.send(queue, [
    { body: 'timed', attributes: { 'x-opt-delivery-time': time } },
    { body: 'plain' },
  ]);
  const consumer = await client.consume(queue, { prefetch: 0 });
  const isDelayed = isSince(t.world.model, 4.4);
  await t.drains('Before the delivery time', consumer, isDelayed ? 'plain' : 'timed plain');
  await t.advance(10);
  await t.drains('After the delivery time', consumer, isDelayed ? 'timed' : '');
}

async function versionedConsumers(t: Talk): Promise<void> {
  await timeouts(t);
  await deleteIfEmpty(t);
  await deliveryTime(t);
}

export const VERSIONS: readonly Conversation[] = [versionedConsumers];
