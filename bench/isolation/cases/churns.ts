import { amqp } from '../../../test/support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../test/support/uniform-clients/amqp10.ts';
import type { Protocol as RigProtocol } from '../../../test/support/uniform-clients/client.ts';
import { eventBridge } from '../../../test/support/uniform-clients/eventbridge.ts';
import { kafka } from '../../../test/support/uniform-clients/kafka.ts';
import { MqttConnection } from '../../../test/support/uniform-clients/mqtt-connection.ts';
import { native } from '../../../test/support/uniform-clients/native.ts';
import { pubSub } from '../../../test/support/uniform-clients/pubsub.ts';
import { sns } from '../../../test/support/uniform-clients/sns.ts';
import { manageEntity } from '../../client/service-bus.ts';
import type { Case, Protocol, Scene } from '../case.ts';
import { callStomp, open, openStomp, times } from '../clients.ts';

type Cycle = (name: string) => Promise<unknown>;

/** `connect` makes one client, which then creates and deletes resources with ever new names. */
function churns(protocol: Protocol, connect: (scene: Scene) => Cycle | Promise<Cycle>): Case {
  const runClient = async (scene: Scene, client: number): Promise<void> => {
    const cycle = await connect(scene);
    await scene.repeat(1, (serial) => cycle(`churn-${protocol}-${client}-${serial}`));
  };
  return {
    protocol,
    kind: 'churns',
    run: (scene) => Promise.all(times(scene.size(20, 3), (client) => runClient(scene, client))),
  };
}

function usesOnce(protocol: RigProtocol): (scene: Scene) => Promise<Cycle> {
  return async (scene) => {
    const client = await open(scene, protocol);
    return async (name) => {
      await client.create(name);
      await client.send(name, [{ body: name }]);
      await client.remove(name);
    };
  };
}

export const CHURNS: readonly Case[] = [
  churns('aws', usesOnce(sns)),
  churns('eventbridge', async (scene) => {
    const { events } = await open(scene, eventBridge);
    return async (Name) => {
      await events.putRule({ Name, EventPattern: JSON.stringify({ source: [Name] }) });
      await events.deleteRule({ Name });
    };
  }),
  churns('pubsub', usesOnce(pubSub)),
  churns('service-bus', ({ port }) => async (name) => {
    await manageEntity(port('service-bus'), 'PUT', name, { kind: 'Topic' });
    await manageEntity(port('service-bus'), 'PUT', `${name}/subscriptions/all`, { kind: 'Subscription' });
    await manageEntity(port('service-bus'), 'DELETE', name);
  }),
  churns('amqp', async (scene) => {
    const { channel } = await open(scene, amqp);
    return async (name) => {
      await channel.assertExchange(name, 'topic');
      await channel.assertQueue(name);
      await channel.bindQueue(name, name, '#');
      channel.publish(name, name, Buffer.from(name));
      await channel.deleteQueue(name);
      await channel.deleteExchange(name);
    };
  }),
  churns('amqp10', async (scene) => {
    const { peer } = await open(scene, amqp10);
    return async () => {
      const receiver = peer.connection.open_receiver({ source: { address: '', dynamic: true } });
      await peer.next(receiver, 'receiver_open');
      receiver.close();
      await peer.next(receiver, 'receiver_close');
      if (receiver.error) throw new Error(JSON.stringify(receiver.error));
    };
  }),
  churns('stomp', async (scene) => {
    const client = await openStomp(scene);
    scene.defer(() => client.socket.destroy());
    return async (name) => {
      await callStomp(client, 'SUBSCRIBE', [`id:${name}`, `destination:/topic/${name}`]);
      await callStomp(client, 'UNSUBSCRIBE', [`id:${name}`]);
    };
  }),
  churns('kafka', async (scene) => {
    const client = await open(scene, kafka);
    return (name) => client.create(name, { partitions: 10 }).then(() => client.remove(name));
  }),
  churns('mqtt', (scene) => async (name) => {
    const { mqtt: client } = await MqttConnection.open(scene, {
      clientId: name,
      clean: false,
      properties: { sessionExpiryInterval: 60 },
    });
    await client.publishAsync(name, name, { qos: 1, retain: true });
    await client.subscribeAsync(name, { qos: 1 });
    await client.publishAsync(name, '', { qos: 1, retain: true });
    await client.endAsync(false, { properties: { sessionExpiryInterval: 0 } });
  }),
  churns('native', usesOnce(native)),
];
