import { connect, connectAsync } from 'mqtt';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';

const VERSION_5 = { protocolVersion: 5, reconnectPeriod: 0 } as const;
const SESSION = {
  ...VERSION_5,
  clientId: 'display',
  clean: false,
  properties: { sessionExpiryInterval: 86_400 },
};
const properties = { contentType: 'text/plain', userProperties: { colour: 'red' } };

const urlOf = (portOf: PortOf): string => `mqtt://127.0.0.1:${portOf('mqtt')}`;

export async function publishMqtt(
  portOf: PortOf,
  topic: string,
  body: string,
  retain = false,
): Promise<void> {
  const client = await connectAsync(urlOf(portOf), VERSION_5);
  await client.publishAsync(topic, body, { qos: 2, retain, properties });
  await client.endAsync();
}

/** An offline session with a subscription and a backlog, and a retained message. */
export class MqttSample implements Carried {
  readonly name = 'MQTT';

  async fill(portOf: PortOf): Promise<void> {
    const client = await connectAsync(urlOf(portOf), SESSION);
    await client.subscribeAsync('rooms/+', { qos: 2 });
    await client.endAsync();
    await publishMqtt(portOf, 'rooms/hall', 'before');
    await publishMqtt(portOf, 'door', 'closed', true);
  }

  takeSome(portOf: PortOf): Promise<void> {
    return publishMqtt(portOf, 'rooms/hall', 'after');
  }

  async takeRest(portOf: PortOf): Promise<void> {
    const received: object[] = [];
    const client = connect(urlOf(portOf), SESSION);
    client.on('message', (_, body, packet) => received.push({ ...packet, body: String(body) }));
    try {
      await expect
        .poll(() => received)
        .toMatchObject(
          ['before', 'after'].map((body) => ({ topic: 'rooms/hall', body, qos: 2, properties })),
        );
      await client.subscribeAsync('door');
      await expect.poll(() => received[2]).toMatchObject({ body: 'closed', retain: true, properties });
    } finally {
      await client.endAsync();
    }
  }
}
