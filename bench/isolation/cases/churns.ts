import { once } from 'node:events';
import { KafkaWireClient } from '../../../test/support/clients/kafka-wire.js';
import { manageEntity } from '../../client/service-bus.js';
import { Aws } from '../../soak/aws-client.js';
import type { Case, Protocol, Scene } from '../case.js';
import {
  callHttp,
  callStomp,
  closeAmqp10,
  openAmqp,
  openAmqp10,
  openMqtt,
  openStomp,
  requireKafkaSuccess,
  times,
} from '../clients.js';

type Cycle = (name: string) => Promise<unknown>;

/** `open` makes one client, which then creates and deletes resources with ever new names. */
function churns(protocol: Protocol, open: (scene: Scene) => Cycle | Promise<Cycle>): Case {
  const runClient = async (scene: Scene, client: number): Promise<void> => {
    const cycle = await open(scene);
    await scene.repeat(1, (serial) => cycle(`churn-${protocol}-${client}-${serial}`));
  };
  return {
    protocol,
    kind: 'churns',
    run: (scene) => Promise.all(times(scene.size(20, 3), (client) => runClient(scene, client))),
  };
}

export const CHURNS: readonly Case[] = [
  churns('aws', ({ port }) => {
    const aws = new Aws(port('aws'));
    return async (Name) => {
      const QueueUrl = await aws.createQueue(Name);
      const TopicArn = await aws.sns({ Action: 'CreateTopic', Name }, 'TopicArn');
      await aws.sns(
        { Action: 'Subscribe', TopicArn, Protocol: 'sqs', Endpoint: await aws.arnOf(QueueUrl) },
        'SubscriptionArn',
      );
      await aws.sns({ Action: 'Publish', TopicArn, Message: Name }, 'MessageId');
      await aws.sns({ Action: 'DeleteTopic', TopicArn }, 'RequestId');
      await aws.sqs('DeleteQueue', { QueueUrl });
    };
  }),
  churns('eventbridge', ({ port }) => {
    const aws = new Aws(port('aws'));
    return async (Name) => {
      await aws.events('PutRule', { Name, EventPattern: JSON.stringify({ source: [Name] }) });
      await aws.events('DeleteRule', { Name });
    };
  }),
  churns('pubsub', ({ port }) => async (name) => {
    const topic = `projects/p/topics/${name}`;
    const subscription = `/v1/projects/p/subscriptions/${name}`;
    await callHttp(port('gcp'), 'PUT', `/v1/${topic}`, {});
    await callHttp(port('gcp'), 'PUT', subscription, { topic });
    await callHttp(port('gcp'), 'POST', `/v1/${topic}:publish`, { messages: [{ data: btoa(name) }] });
    await callHttp(port('gcp'), 'DELETE', subscription);
    await callHttp(port('gcp'), 'DELETE', `/v1/${topic}`);
  }),
  churns('service-bus', ({ port }) => async (name) => {
    await manageEntity(port('service-bus'), 'PUT', name, { kind: 'Topic' });
    await manageEntity(port('service-bus'), 'PUT', `${name}/subscriptions/all`, { kind: 'Subscription' });
    await manageEntity(port('service-bus'), 'DELETE', name);
  }),
  churns('amqp', async (scene) => {
    const connection = await openAmqp(scene);
    scene.defer(() => connection.close());
    const channel = await connection.createChannel();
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
    const connection = await openAmqp10(scene);
    scene.defer(() => closeAmqp10(connection));
    return async () => {
      const receiver = connection.open_receiver({ source: { address: '', dynamic: true } });
      await once(receiver, 'receiver_open');
      receiver.close();
      await once(receiver, 'receiver_close');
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
  churns('kafka', async ({ port, defer }) => {
    const client = await KafkaWireClient.connect(port('kafka'));
    defer(() => client.close());
    return async (name) => {
      const topics = [{ name, numPartitions: 10, replicationFactor: 1 }];
      requireKafkaSuccess((await client.call('CreateTopics', 5, { topics })).topics);
      requireKafkaSuccess((await client.call('DeleteTopics', 4, { topicNames: [name] })).responses);
    };
  }),
  churns('mqtt', (scene) => async (name) => {
    const client = await openMqtt(scene, {
      clientId: name,
      clean: false,
      properties: { sessionExpiryInterval: 60 },
    });
    await client.publishAsync(name, name, { qos: 1, retain: true });
    await client.subscribeAsync(name, { qos: 1 });
    await client.publishAsync(name, '', { qos: 1, retain: true });
    await client.endAsync(false, { properties: { sessionExpiryInterval: 0 } });
  }),
  churns('native', ({ port }) => async (name) => {
    await callHttp(port('native-rest'), 'POST', '/queue/send', {
      ClientID: 'c',
      Channel: name,
      Body: btoa(name),
    });
    await callHttp(port('api'), 'DELETE', `/api/v1/queues/${name}?force=true`);
  }),
];
