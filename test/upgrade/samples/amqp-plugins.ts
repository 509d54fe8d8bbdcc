import { expect, vi } from 'vitest';
import { amqp10Driver } from '../../connector-rules/drivers/amqp10.ts';
import { stompDriver } from '../../connector-rules/drivers/stomp.ts';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { createResource } from '../http.ts';

const SHOVEL = {
  'src-uri': 'amqp://',
  'src-queue': 'stomp-in',
  'dest-uri': 'amqp://',
  'dest-queue': 'stomp-out',
};
const PATHS = [
  { driver: amqp10Driver, from: 'version-1', to: 'version-1' },
  { driver: stompDriver, from: SHOVEL['src-queue'], to: SHOVEL['dest-queue'] },
];

async function send(portOf: PortOf, body: string): Promise<void> {
  for (const { driver, from } of PATHS) {
    const client = await driver.connect({ port: portOf(driver.listener) });
    if (body === 'before') await client.create(from);
    await client.send(from, body, 'red');
    await client.close();
  }
}

/** Messages of AMQP 1.0, and messages of STOMP that a shovel moves. */
export class AmqpPluginsSample implements Carried {
  readonly name = 'AMQP 1.0, STOMP and a shovel';

  async fill(portOf: PortOf): Promise<void> {
    await send(portOf, 'before');
    await createResource(portOf, 'amqp-shovel', { name: 'stomp', value: SHOVEL });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return send(portOf, 'after');
  }

  async takeRest(portOf: PortOf): Promise<void> {
    for (const { driver, to } of PATHS) {
      const client = await driver.connect({ port: portOf(driver.listener) });
      for (const body of ['before', 'after']) {
        const message = await vi.waitUntil(() => client.receive(to), 30_000);
        expect(message).toMatchObject({ body, attributes: { colour: 'red' } });
        await message.ack();
      }
      await client.close();
    }
  }
}
