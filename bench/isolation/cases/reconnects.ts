import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { amqp } from '../../../test/support/uniform-clients/amqp.ts';
import { Peer } from '../../../test/support/uniform-clients/amqp10-peer.ts';
import { MqttConnection } from '../../../test/support/uniform-clients/mqtt-connection.ts';
import { KafkaWireClient } from '../../../test/support/protocol-helpers/kafka-wire.ts';
import { NativeConnection } from '../../client/native.ts';
import { ProtoWriter } from '../../client/proto.ts';
import { PubSubConnection } from '../../client/pubsub.ts';
import { SqsConnection } from '../../client/sqs.ts';
import type { Case, Protocol, Scene } from '../case.ts';
import { callStomp, openStomp } from '../clients.ts';

function reconnects(protocol: Protocol, visit: (scene: Scene) => Promise<unknown>): Case {
  return {
    protocol,
    kind: 'reconnects',
    run: (scene) => scene.repeat(scene.size(50, 5), () => visit(scene)),
  };
}

/** Clients that connect, do one thing and leave, without a pause. The SDKs take too long to start for that. */
export const RECONNECTS: readonly Case[] = [
  reconnects('aws', async ({ port }) => {
    const connection = await SqsConnection.open(port('aws'));
    await connection.call('ListQueues', {});
    connection.close();
  }),
  reconnects('eventbridge', async ({ port }) => {
    const connection = await SqsConnection.open(port('aws'));
    await connection.callEvents('ListRules', {});
    connection.close();
  }),
  reconnects('pubsub', async ({ port }) => {
    const connection = await PubSubConnection.open(port('gcp'));
    await connection.grpc.unary(
      '/google.pubsub.v1.Publisher/ListTopics',
      new ProtoWriter().text(1, 'projects/p').finish(),
    );
    connection.close();
  }),
  reconnects('service-bus', async (scene) => {
    const peer = await Peer.open(scene, { listener: 'service-bus' });
    await peer.sender('$cbs');
    await peer.close();
  }),
  reconnects('amqp', async (scene) => {
    const { connection, channel } = await amqp.connect(scene);
    await channel.assertQueue('', { exclusive: true });
    await connection.close();
  }),
  reconnects('amqp10', async (scene) => {
    const peer = await Peer.open(scene, amqp);
    await peer.sender('/exchanges/amq.topic/reconnects');
    await peer.close();
  }),
  reconnects('stomp', async (scene) => {
    const client = await openStomp(scene);
    await callStomp(client, 'SUBSCRIBE', ['id:1', 'destination:/topic/reconnects']);
    client.socket.destroy();
  }),
  reconnects('kafka', async ({ port }) => {
    const client = await KafkaWireClient.connect(port('kafka'));
    await client.call('Metadata', 9, { topics: null });
    await client.close();
  }),
  reconnects('mqtt', async (scene) => {
    const client = await MqttConnection.open(scene, {
      will: { topic: 'wills', payload: Buffer.from('gone'), qos: 1 },
    });
    await client.subscribe('reconnects/#');
    client.lifetime.cut();
  }),
  reconnects('native', async ({ port }) => {
    const connection = await NativeConnection.open(port('native-grpc'));
    connection.listen('reconnects', () => undefined);
    await connection.ping();
    connection.close();
  }),
  reconnects('cloudevents', async ({ port }) => {
    const url = `http://127.0.0.1:${port('native-rest')}/ce/subscribe/events?client_id=c&channel=reconnects`;
    const [response] = (await once(get(url), 'response')) as [IncomingMessage];
    response.destroy();
    if (response.statusCode !== 200)
      throw new Error(`The subscription failed with HTTP ${response.statusCode}`);
  }),
];
