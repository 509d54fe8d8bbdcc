import { generate } from 'mqtt-packet';
import { BODY_BYTES, bodyText, readSequence, writeSequence } from '../../client/body.ts';
import { connectMqtt } from '../../client/mqtt.ts';
import { MQTT_ROOT, USER, type Protocol } from '../shape.ts';

const PUBACK = 0x40;

const LOGIN = { username: USER.name, password: Buffer.from(USER.password) };

/** QoS 1 to subscribers with persistent sessions, which are MQTT's durable queues. */
export const mqtt: Protocol = {
  create: () => Promise.resolve(),

  async publisher({ port, tls }, name) {
    const topic = `${MQTT_ROOT}/${name}`;
    const flags = { qos: 1, messageId: 1, dup: false, retain: false } as const;
    const packet = generate({ cmd: 'publish', topic, payload: bodyText(), ...flags });
    let waiter: { resolve(): void; reject(error: Error): void } | undefined;
    const options = { clientId: `${name}-publisher`, clean: true, tls, ...LOGIN };
    const { socket, writer } = await connectMqtt(port, options, () => waiter?.resolve());
    socket.on('close', () => waiter?.reject(new Error('the server closed a connection')));
    return {
      publish: (sequence) =>
        new Promise((resolve, reject) => {
          waiter = { resolve, reject };
          writeSequence(packet, packet.length - BODY_BYTES, sequence);
          writer.write(packet);
        }),
      close: () => void socket.destroy(),
    };
  },

  async consumer({ port, tls }, name, receiver) {
    const options = { clientId: name, clean: false, tls, ...LOGIN };
    const client = await connectMqtt(port, options, (_type, bytes, _at, end) => {
      const bodyAt = end - BODY_BYTES;
      receiver.receive(readSequence(bytes, bodyAt));
      client.writer.write(Uint8Array.of(PUBACK, 2, bytes[bodyAt - 2]!, bytes[bodyAt - 1]!));
    });
    client.socket.on('close', () => receiver.fail(new Error('the server closed a connection')));
    await client.subscribe(`${MQTT_ROOT}/${name}`, 1);
    return { close: () => void client.socket.destroy() };
  },
};
