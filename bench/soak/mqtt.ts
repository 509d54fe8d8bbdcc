import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import { bodyText } from '../client/body.js';
import type { Load } from './load.js';

const FLOWS = [
  { name: 'mqtt', qos: 1, batch: 10 },
  { name: 'mqtt-qos2', qos: 2, batch: 2 },
] as const;
const SESSION_SECONDS = 3600;
const ABANDONED_SESSION_SECONDS = 10;

function open(load: Load, port: number, options: IClientOptions = {}): Promise<MqttClient> {
  return connectAsync(`mqtt://127.0.0.1:${port}`, {
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...options,
  }).then((client) => client.on('error', (error) => load.fail('MQTT connection', error)));
}

/** QoS 1 and 2 to persistent sessions, and devices that set and clear a retained message and leave a session to expire. */
export async function addMqtt(load: Load, port: number): Promise<void> {
  const publisher = await open(load, port);
  for (const { name, qos, batch } of FLOWS) {
    const flow = load.flow(name);
    const properties = { sessionExpiryInterval: SESSION_SECONDS };
    const subscriber = await open(load, port, { clientId: name, clean: false, properties });
    subscriber.on('message', (_topic, body) => flow.receive(body));
    await subscriber.subscribeAsync(`${name}/+`, { qos });
    // Topics do not repeat, as when they hold an id.
    load.every(name, 20, (turn) =>
      flow.send(batch, (bodies) =>
        Promise.all(bodies.map((body) => publisher.publishAsync(`${name}/${turn}`, body, { qos }))),
      ),
    );
  }

  load.every('short-lived MQTT connection', 2, async (turn) => {
    const topic = `devices/${turn}`;
    const properties = { sessionExpiryInterval: ABANDONED_SESSION_SECONDS };
    const device = await open(load, port, { clientId: `device-${turn}`, clean: false, properties });
    await device.publishAsync(topic, bodyText(), { qos: 1, retain: true });
    await device.subscribeAsync(topic, { qos: 1 });
    await device.publishAsync(topic, '', { qos: 1, retain: true });
    await device.endAsync();
  });
}

/** Returns a function that publishes with QoS 1 and resolves when the broker has acknowledged the message. */
export async function mqttPublisher(
  load: Load,
  port: number,
): Promise<(topic: string, body: string) => Promise<unknown>> {
  const client = await open(load, port);
  return (topic, body) => client.publishAsync(topic, body, { qos: 1 });
}
