import type { ConfirmChannel } from 'amqplib';
import { expect } from 'vitest';
import { until } from '../../support/harness/patience.ts';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask } from '../http.ts';
import { take, withChannel } from './amqp-channel.ts';

const EXCHANGE = 'spread';
const DEAD = 'spread-dead';
/** Classic and quorum queues. They go to the partitions with the fewest queues, which leaves out the controller. */
const QUEUES = Array.from({ length: 12 }, (_, i) => ({
  name: `spread-${i}`,
  arguments: {
    'x-queue-type': i % 2 === 0 ? 'classic' : 'quorum',
    'x-dead-letter-exchange': '',
    'x-dead-letter-routing-key': DEAD,
  },
}));

async function publish(channel: ConfirmChannel, ...bodies: string[]): Promise<void> {
  for (const body of bodies) channel.publish(EXCHANGE, '', Buffer.from(body), { persistent: true });
  await channel.waitForConfirms();
}

async function expectCount(channel: ConfirmChannel, queue: string, count: number): Promise<void> {
  await until(
    `${count} messages in ${queue}`,
    async () => (await channel.checkQueue(queue)).messageCount === count,
  );
}

function partitionsOf(portOf: PortOf): Promise<number[]> {
  return Promise.all(
    QUEUES.map(async ({ name }) => {
      const status = await ask(portOf, ['api', `GET /api/v1/cluster?channel=amqp.default.${name}`]);
      return (status as { channel: { partition: number } }).channel.partition;
    }),
  );
}

/** AMQP queues in several partitions of a cluster, with one exchange and one dead-letter queue between them. */
export class SpreadQueuesSample implements Carried {
  readonly name = 'spread AMQP queues';
  partitions: number[] = [];

  async fill(portOf: PortOf): Promise<void> {
    await withChannel(portOf, async (channel) => {
      await channel.assertExchange(EXCHANGE, 'fanout', { durable: true });
      await channel.assertQueue(DEAD);
      for (const queue of QUEUES) {
        await channel.assertQueue(queue.name, { arguments: queue.arguments });
        await channel.bindQueue(queue.name, EXCHANGE, '');
      }
      await publish(channel, 'acknowledged', 'rejected', 'held', 'waiting');
      for (const { name } of QUEUES) {
        await expectCount(channel, name, 4);
        channel.ack(await take(channel, name, 'acknowledged'));
        channel.reject(await take(channel, name, 'rejected'), false);
        await take(channel, name, 'held');
      }
    });
    this.partitions = await partitionsOf(portOf);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    expect(new Set(this.partitions)).toEqual(new Set([1, 2]));
    expect(await partitionsOf(portOf)).toEqual(this.partitions);
    await withChannel(portOf, async (channel) => {
      await expectCount(channel, DEAD, QUEUES.length);
      for (const { name } of QUEUES) {
        await expectCount(channel, name, 2);
        const held = await take(channel, name, 'held');
        expect(held.fields.redelivered).toBe(true);
        channel.reject(held, false);
      }
      await publish(channel, 'later');
      await expectCount(channel, DEAD, 2 * QUEUES.length);
    });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return withChannel(portOf, async (channel) => {
      for (const queue of QUEUES) {
        await channel.assertQueue(queue.name, { arguments: queue.arguments });
        await expectCount(channel, queue.name, 2);
        for (const body of ['waiting', 'later']) channel.ack(await take(channel, queue.name, body));
      }
      const deaths: string[] = [];
      for (let dead; (dead = await channel.get(DEAD, { noAck: true }));)
        deaths.push(`${String(dead.content)} in ${dead.properties.headers?.['x-first-death-queue']}`);
      const expected = QUEUES.flatMap(({ name }) => [`rejected in ${name}`, `held in ${name}`]);
      expect(deaths.toSorted()).toEqual(expected.toSorted());
    });
  }
}
