import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { take, withChannel } from './amqp-channel.ts';

const QUEUE = 'by-customer';

/** An ordered queue in which each customer has a backlog, and one message was in flight (store format 17). */
export class MessageGroupsSample implements Carried {
  readonly name = 'message groups';

  fill(portOf: PortOf): Promise<void> {
    return withChannel(portOf, async (channel) => {
      const groups = { 'x-group-mode': 'ordered', 'x-group-header': 'customer' };
      await channel.assertQueue(QUEUE, { arguments: groups });
      for (const body of ['ann 1', 'ann 2', 'ann 3', 'bob 1']) {
        const headers = { customer: body.slice(0, 3) };
        channel.sendToQueue(QUEUE, Buffer.from(body), { persistent: true, headers });
      }
      await channel.waitForConfirms();
      await take(channel, QUEUE, 'ann 1');
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return withChannel(portOf, async (channel) => {
      const first = await take(channel, QUEUE, 'ann 1');
      channel.ack(await take(channel, QUEUE, 'bob 1'));
      expect(await channel.get(QUEUE)).toBe(false);
      channel.ack(first);
    });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return withChannel(portOf, async (channel) => {
      const second = await take(channel, QUEUE, 'ann 2');
      expect(await channel.get(QUEUE)).toBe(false);
      channel.ack(second);
      await take(channel, QUEUE, 'ann 3');
    });
  }
}
