import { setTimeout as sleep } from 'node:timers/promises';
import { MqttConnection } from '../../../test/support/uniform-clients/mqtt-connection.ts';
import { mqtt } from '../../../test/support/uniform-clients/mqtt.ts';
import { sqs } from '../../../test/support/uniform-clients/sqs.ts';
import { bodyText } from '../../client/body.ts';
import { askHttp } from '../http.ts';
import type { Load } from '../load.ts';
import { addQueue, queueOf, withFields } from '../queues.ts';

const FLOWS = [
  { name: 'mqtt', qos: 1, batch: 10 },
  { name: 'mqtt-qos2', qos: 2, batch: 2 },
] as const;
const ABANDONED_SESSION = { clean: false, properties: { sessionExpiryInterval: 10 } };
/** A route subscribes to its source a moment after its creation. */
const SUBSCRIBE_MS = 1000;

/** QoS 1 and 2 to persistent sessions, and devices that set and clear a retained message and leave a session to expire. */
export async function addMqtt(load: Load): Promise<void> {
  for (const { name, qos, batch } of FLOWS)
    await addQueue(load, mqtt, {
      name,
      perSecond: 20,
      batch,
      role: 'accepts',
      // Topics do not repeat, as when they hold an id.
      send: (client, queue, messages, turn) =>
        client.send(queue, withFields(messages, { qos, key: `${turn}` })),
    });

  load.every('short-lived MQTT connection', 2, async (turn) => {
    const topic = `devices/${turn}`;
    const device = await MqttConnection.open(load.endpoint, {
      clientId: `device-${turn}`,
      ...ABANDONED_SESSION,
    });
    await device.publish(topic, { body: bodyText(), retain: true });
    await device.subscribe(topic);
    await device.publish(topic, { body: '', retain: true });
    await device.ack(device.inbox.untaken());
    await device.close();
  });
}

/** A route from an MQTT filter to an SQS queue. */
export async function addRoute(load: Load): Promise<void> {
  const publisher = await mqtt.connect(load.endpoint);
  await addQueue(load, sqs, {
    name: 'route',
    perSecond: 10,
    batch: 5,
    role: 'retries',
    send: (_client, _queue, messages, turn) => publisher.send(`routed/${turn}`, messages),
  });
  const route = { name: 'soak', from: 'mqtt.routed/+', to: sqs.channelOf(queueOf('route')) };
  await askHttp(load.endpoint, { listener: 'api', path: '/api/v1/resources/route', body: route });
  await sleep(SUBSCRIBE_MS);
}
