import { readSequence, writeSequence } from '../../client/body.ts';
import { PubSubConnection, pubsubPublishTemplate, type PullStream } from '../../client/pubsub.ts';
import { expect } from '../../load/job.ts';
import { USER, type Endpoint, type Protocol } from '../shape.ts';

const topicOf = (name: string): string => `projects/bench/topics/${name}`;
const subscriptionOf = (name: string): string => `projects/bench/subscriptions/${name}`;

function open({ port, tls }: Endpoint): Promise<PubSubConnection> {
  return PubSubConnection.open(port, undefined, { tls, token: `${USER.name}~${USER.password}` });
}

/** A client is ready when its first call with the token has been answered. */
async function openFor(endpoint: Endpoint, name: string): Promise<PubSubConnection> {
  const connection = await open(endpoint);
  await connection.getTopic(topicOf(name));
  return connection;
}

/** Each topic has one subscription, which a StreamingPull reads and acknowledges. */
export const pubsub: Protocol = {
  async create(endpoint, names) {
    const connection = await open(endpoint);
    for (const name of names) {
      await connection.createTopic(topicOf(name));
      await connection.createSubscription(subscriptionOf(name), topicOf(name));
    }
    connection.close();
  },

  async publisher(endpoint, name) {
    const connection = await openFor(endpoint, name);
    const { request, sequenceOffsets } = pubsubPublishTemplate(topicOf(name), 1);
    return {
      publish: async (sequence) => {
        writeSequence(request, sequenceOffsets[0]!, sequence);
        expect((await connection.publish(request)) === 1, 'a publish got no message id');
      },
      close: () => connection.close(),
    };
  },

  async consumer(endpoint, name, receiver) {
    const connection = await openFor(endpoint, name);
    const stream: PullStream = connection.streamingPull({
      subscription: subscriptionOf(name),
      onMessages: (messages) => {
        for (const { data } of messages) receiver.receive(readSequence(data, 0));
        if (messages.length > 0) stream.ack(messages.map(({ ackId }) => ackId));
      },
      onEnd: ({ status, message }) => receiver.fail(new Error(`a pull ended: ${String(status)} ${message}`)),
    });
    return { close: () => connection.close() };
  },
};
