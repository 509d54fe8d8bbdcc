import { once } from 'node:events';
import { connectClients, PROJECT, subscriptionName, topicName } from '../../clients/gcp/clients.ts';
import type { Life } from './rig.ts';

export const PUBSUB_LIVES: Record<string, Life> = {
  async pull(rig, name) {
    const clients = connectClients(rig.port('gcp'));
    const { publisher, subscriber } = clients;
    const [topic, subscription] = [topicName(name), subscriptionName(name)];
    const snapshot = `projects/${PROJECT}/snapshots/${name}`;
    await publisher.createTopic({ name: topic });
    await publisher.createTopic({ name: `${topic}-dead` });
    await subscriber.createSubscription({
      name: subscription,
      topic,
      enableMessageOrdering: true,
      enableExactlyOnceDelivery: true,
      filter: `attributes.name = "${name}"`,
      deadLetterPolicy: { deadLetterTopic: `${topic}-dead` },
    });
    await clients.pubsub.topic(name).iam.setPolicy({ bindings: [{ role: 'roles/viewer', members: [name] }] });
    await publisher.publish({
      topic,
      messages: [{ data: Buffer.from(name), orderingKey: name, attributes: { name } }],
    });
    await subscriber.createSnapshot({ name: snapshot, subscription });
    await subscriber.seek({ subscription, snapshot });
    await subscriber.pull({ subscription, maxMessages: 1 });
    await subscriber.deleteSnapshot({ snapshot });
    await publisher.deleteTopic({ topic });
    await publisher.deleteTopic({ topic: `${topic}-dead` });
    await subscriber.deleteSubscription({ subscription });
    await clients.close();
  },

  async stream(rig, name) {
    const clients = connectClients(rig.port('gcp'));
    const { publisher, subscriber } = clients;
    const [topic, subscription] = [topicName(name), subscriptionName(name)];
    const hook = rig.endpoint(name);
    await publisher.createTopic({ name: topic });
    await subscriber.createSubscription({ name: subscription, topic });
    await subscriber.createSubscription({
      name: `${subscription}-push`,
      topic,
      pushConfig: { pushEndpoint: hook.url },
    });
    const stream = subscriber.streamingPull().on('error', () => undefined);
    stream.write({ subscription, streamAckDeadlineSeconds: 60, clientId: name });
    const delivered = once(stream, 'data');
    await publisher.publish({ topic, messages: [{ data: Buffer.from(name) }] });
    await Promise.all([delivered, hook.next()]);
    stream.cancel();
    await subscriber.deleteSubscription({ subscription });
    await subscriber.deleteSubscription({ subscription: `${subscription}-push` });
    await publisher.deleteTopic({ topic });
    await clients.close();
  },

  async schema(rig, name) {
    const call = (method: string, path: string, body?: unknown) =>
      rig.http('gcp', method, `/v1/projects/${PROJECT}/${path}`, body);
    const definition = JSON.stringify({
      type: 'record',
      name: 'Order',
      fields: [{ name: 'id', type: 'int', doc: name }],
    });
    await call('POST', `schemas?schemaId=${name}`, { type: 'AVRO', definition });
    await call('PUT', `topics/${name}`, {
      schemaSettings: { schema: `projects/${PROJECT}/schemas/${name}`, encoding: 'JSON' },
      messageTransforms: [
        { javascriptUdf: { functionName: 'keep', code: `function keep(m) { return m; } // ${name}` } },
      ],
    });
    await call('POST', `topics/${name}:publish`, { messages: [{ data: btoa('{"id":1}') }] });
    await call('DELETE', `topics/${name}`);
    await call('DELETE', `schemas/${name}`);
  },
};
