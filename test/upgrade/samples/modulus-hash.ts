import type { ConfirmChannel } from 'amqplib';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { withChannel } from './amqp-channel.ts';

const EXCHANGE = 'shards';
const QUEUES = ['shard-a', 'shard-b', 'shard-c'];
const KEYS = Array.from({ length: 12 }, (_, i) => `key-${i}`);

async function publish(channel: ConfirmChannel): Promise<void> {
  for (const key of KEYS) channel.publish(EXCHANGE, key, Buffer.from(key), { persistent: true });
  await channel.waitForConfirms();
}

/** An `x-modulus-hash` exchange, which must give each key the queue that the release gave it (store format 18). */
export class ModulusHashSample implements Carried {
  readonly name = 'a modulus hash exchange';

  fill(portOf: PortOf): Promise<void> {
    return withChannel(portOf, async (channel) => {
      await channel.assertExchange(EXCHANGE, 'x-modulus-hash', { durable: true });
      for (const queue of QUEUES) {
        await channel.assertQueue(queue);
        await channel.bindQueue(queue, EXCHANGE, '');
      }
      await publish(channel);
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return withChannel(portOf, publish);
  }

  takeRest(portOf: PortOf): Promise<void> {
    return withChannel(portOf, async (channel) => {
      const all: string[] = [];
      for (const queue of QUEUES) {
        const keys: string[] = [];
        for (let message; (message = await channel.get(queue, { noAck: true }));)
          keys.push(String(message.content));
        const distinct = [...new Set(keys)];
        expect(keys).toEqual([...distinct, ...distinct]);
        all.push(...distinct);
      }
      expect(all.toSorted()).toEqual(KEYS.toSorted());
    });
  }
}
