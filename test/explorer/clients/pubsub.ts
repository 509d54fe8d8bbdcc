import { v1 } from '@google-cloud/pubsub';
import { credentials } from '@grpc/grpc-js';
import { fromBytes, outcomeOf, toBytes } from '../script.js';
import type { World } from '../world/world.js';
import { fromTable, oneByOne, toTable, toText, type Client } from './client.js';

// Google's library would otherwise look for a metadata server.
process.env['METADATA_SERVER_DETECTION'] = 'none';

const NO_RETRY = { retry: null };

function open(world: World) {
  const options = {
    servicePath: '127.0.0.1',
    port: world.broker.port('gcp'),
    projectId: 'explorer',
    sslCreds: credentials.createInsecure(),
    'grpc.use_local_subchannel_pool': 1,
  };
  const clients = {
    publisher: new v1.PublisherClient(options),
    subscriber: new v1.SubscriberClient(options),
  };
  for (const client of Object.values(clients)) world.onClose(() => client.close());
  return clients;
}

export const pubSubClient: Client = {
  send: (world, { to, messages }) =>
    oneByOne(messages, (message) => {
      const encoded = {
        data: toBytes(message.body),
        attributes: toTable(message, toText),
        orderingKey: message.key ?? '',
      };
      return world
        .shared(open)
        .publisher.publish({ topic: `projects/explorer/topics/${to}`, messages: [encoded] }, NO_RETRY);
    }),

  async receive(world, { from, outcomes, count, received }) {
    const { subscriber } = world.shared(open);
    const subscription = `projects/explorer/subscriptions/${from.name}`;
    const released: string[] = [];
    await world.until('messages', async () => {
      const [{ receivedMessages }] = await subscriber.pull(
        { subscription, maxMessages: 1000, returnImmediately: true },
        NO_RETRY,
      );
      const ackIds: string[] = [];
      for (const { ackId, message } of receivedMessages ?? []) {
        received.push({
          body: fromBytes(message!.data!),
          key: message!.orderingKey!,
          attributes: fromTable(message!.attributes),
        });
        const outcome = outcomeOf(outcomes, received.at(-1)!);
        if (outcome !== 'expire') (outcome === 'ack' ? ackIds : released).push(ackId!);
      }
      if (ackIds.length > 0) await subscriber.acknowledge({ subscription, ackIds }, NO_RETRY);
      return received.length >= count;
    });
    if (released.length > 0)
      await subscriber.modifyAckDeadline({ subscription, ackIds: released, ackDeadlineSeconds: 0 }, NO_RETRY);
  },
};
