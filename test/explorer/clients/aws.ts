import { eventBridge } from '../../rig/clients/eventbridge.js';
import { sns } from '../../rig/clients/sns.js';
import { sqs } from '../../rig/clients/sqs.js';
import { awsName } from '../model/kinds/aws.js';
import type { Model } from '../model/model.js';
import { fromBytes, toBytes, type Resource } from '../script.js';
import type { World } from '../world/world.js';
import { oneByOne, type Client } from './client.js';
import { decodeWithKey, fromTypedValue } from './messages.js';
import { translate } from './translate.js';

const nameOf = (name: string, model: Model): string => awsName(model.get(name));

export const sqsClient = translate({
  protocol: sqs,
  nameOf,
  decode: (delivery) => decodeWithKey(delivery, fromTypedValue),
});

export const snsClient = translate({ protocol: sns, nameOf });

export const eventBridgeClient: Client = {
  send: (world, { to, messages }) =>
    world.use(eventBridge, (client) =>
      oneByOne(messages, ({ body }) => client.put(to, [toBytes(body).toString()])),
    ),
};

export async function createApiDestination(world: World, { name, type }: Resource): Promise<void> {
  const { events } = await world.connect(eventBridge);
  const { ConnectionArn } = await events.createConnection({
    Name: name,
    AuthorizationType: 'API_KEY',
    AuthParameters: {
      ApiKeyAuthParameters: { ApiKeyName: 'key', ApiKeyValue: 'secret' },
      InvocationHttpParameters: type ? { BodyParameters: [{ Key: 'added', Value: 'yes' }] } : undefined,
    },
  });
  const InvocationEndpoint = `http://${await world.webhooks.address()}/${name}`;
  await events.createApiDestination({ Name: name, ConnectionArn, HttpMethod: 'POST', InvocationEndpoint });
}

export const webhookClient: Client = {
  read: async ({ webhooks }, { name }) =>
    (webhooks.bodies.get(name) ?? []).map((body) => ({
      body: fromBytes(body).replace(',"added":"yes"', ''),
    })),
};
