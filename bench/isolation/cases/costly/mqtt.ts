import { once } from 'node:events';
import { generate } from 'mqtt-packet';
import { mqtt } from '../../../../test/support/uniform-clients/mqtt.ts';
import { connectMqtt } from '../../../client/mqtt.ts';
import type { Scene } from '../../case.ts';
import { inParallel, open, times } from '../../clients.ts';
import { costly } from './costly.ts';

async function connectRaw({ port, defer }: Scene, clientId: string): ReturnType<typeof connectMqtt> {
  const client = await connectMqtt(port('mqtt'), { clientId, clean: true });
  defer(() => client.socket.destroy());
  return client;
}

export const COSTLY_MQTT = costly('mqtt', {
  async pipelined(scene) {
    const packet = generate({ cmd: 'publish', topic: 't', payload: '', qos: 0, dup: false, retain: false });
    const packets = Buffer.alloc(packet.length * scene.size(100_000, 2000), packet);
    await inParallel(scene.size(30, 2), 30, async (index) => {
      const { socket, subscribe } = await connectRaw(scene, `pipelined-${index}`);
      socket.write(packets);
      await subscribe('answered', 0);
    });
  },
  async 'fan-out'(scene) {
    await inParallel(scene.size(800, 6), 20, async (index) =>
      (await connectRaw(scene, `wide-${index}`)).subscribe('wide/#', index % 8 === 0 ? 1 : 0),
    );
    const client = (await open(scene, mqtt)).connection.mqtt;
    await scene.step('publish');
    await Promise.all(times(scene.size(1000, 20), () => client.publishAsync('wide/t', 'm', { qos: 1 })));
  },
  async retained(scene) {
    const client = (await open(scene, mqtt)).connection.mqtt;
    const retain = (body: string): Promise<void> =>
      inParallel(scene.size(50_000, 100), 500, (index) =>
        client.publishAsync(`kept/${index}/v`, body, { qos: 1, retain: true }),
      );
    await retain('m');
    scene.defer(() => retain(''));
    await scene.step('subscribe');
    await client.subscribeAsync(times(100, (index) => `+/+/other${index}`));
    await client.publishAsync('answered', '', { qos: 1 });
  },
  async filters(scene) {
    const { socket } = await connectRaw(scene, 'filters');
    const filters = times(scene.size(200_000, 1100), (index) => `${index}/+`);
    socket.removeAllListeners('data');
    socket.write(generate({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: filters }));
    await once(socket, 'data');
    await scene.step('subscribe');
    socket.write(
      generate({
        cmd: 'subscribe',
        messageId: 2,
        subscriptions: filters.map((topic) => ({ topic, qos: 0 })),
      }),
    );
    await once(socket, 'data');
  },
});
