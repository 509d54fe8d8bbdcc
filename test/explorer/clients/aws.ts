import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { arn, awsName } from '../model/kinds/aws.ts';
import { kindName, type Model } from '../model/model.ts';
import { fromBytes, MINUTE_MS, toBytes, type Message, type Resource } from '../script.ts';
import type { World } from '../world/world.ts';
import { oneByOne, type Client } from './client.ts';
import { decodeWithKey, encode, fromTypedValue } from './messages.ts';
import { translate } from './translate.ts';

const nameOf = (name: string, model: Model): string => awsName(model.get(name));

const encodeFor = (message: Message, to: Resource) =>
  encode(to.deduplicatesBodies ? { ...message, id: message.id ?? '' } : message);

export const sqsClient = translate({
  protocol: sqs,
  nameOf,
  encode: encodeFor,
  // A queue has a lease of its own, and an alias does not.
  consume: (client, name) =>
    client.consume(name, kindName(name) === 'sqs-queue' ? {} : { leaseMs: 5 * MINUTE_MS }),
  decode: (delivery) => decodeWithKey(delivery, fromTypedValue),
});

export const snsClient = translate({ protocol: sns, nameOf, encode: encodeFor });

export const eventBridgeClient: Client = {
  send: (world, { to, messages }) =>
    world.use(eventBridge, (client) =>
      oneByOne(messages, ({ body }) => client.put(to, [toBytes(body).toString()])),
    ),
};

/** The admin API has no field for these. */
export async function addBodyParameters(world: World, { name }: Resource): Promise<void> {
  const { events } = await world.connect(eventBridge);
  await events.updateConnection({
    Name: name,
    AuthorizationType: 'API_KEY',
    AuthParameters: {
      ApiKeyAuthParameters: { ApiKeyName: 'key', ApiKeyValue: 'secret' },
      InvocationHttpParameters: { BodyParameters: [{ Key: 'added', Value: 'yes' }] },
    },
  });
}

export async function confirmSubscription(world: World, { name, from }: Resource): Promise<void> {
  const { tokens } = world.webhooks;
  await world.until('the request to confirm', () => tokens.has(name));
  const client = await world.connect(sns);
  await client.sns.confirmSubscription({ TopicArn: arn('sns', from!), Token: tokens.get(name) });
  tokens.delete(name);
}

export async function replayArchive(world: World, { name, from }: Resource): Promise<void> {
  const { events } = await world.connect(eventBridge);
  const ReplayName = `${name}-${world.model.step}`;
  await events.startReplay({
    ReplayName,
    EventSourceArn: arn('events', `archive/${name}`),
    EventStartTime: new Date(1000),
    EventEndTime: new Date(world.broker.now() + MINUTE_MS),
    Destination: { Arn: arn('events', `event-bus/${from!}`) },
  });
  await world.until(
    'the replay',
    async () => (await events.describeReplay({ ReplayName })).State === 'COMPLETED',
  );
}

export async function replayTopic(world: World, { from, to }: Resource): Promise<void> {
  const { sns: client } = await world.connect(sns);
  const TopicArn = arn('sns', nameOf(from!, world.model));
  const { Attributes } = await client.getTopicAttributes({ TopicArn });
  const { Subscriptions } = await client.listSubscriptionsByTopic({ TopicArn });
  const { SubscriptionArn } = Subscriptions!.find(({ Endpoint }) => Endpoint!.includes(to!))!;
  const AttributeValue = JSON.stringify({
    PointType: 'Timestamp',
    StartingPoint: Attributes!['BeginningArchiveTime'],
  });
  await client.setSubscriptionAttributes({ SubscriptionArn, AttributeName: 'ReplayPolicy', AttributeValue });
  await world.until(
    'the replay',
    async () =>
      (await client.getSubscriptionAttributes({ SubscriptionArn })).Attributes!['ReplayStatus'] ===
      'Completed',
  );
}

export const webhookClient: Client = {
  read: async ({ webhooks }, { name, type }) =>
    (webhooks.requests.get(name) ?? []).map(({ body, summary, headers: { colour } }) => {
      if (type !== 'wrapped')
        return {
          body: fromBytes(body).replace(',"added":"yes"', ''),
          attributes: [
            ['request', summary],
            ...(typeof colour === 'string' ? [['colour', colour] as const] : []),
          ],
        };
      const { data = '', attributes = {}, orderingKey } = JSON.parse(body.toString()).message;
      return {
        body: fromBytes(Buffer.from(data, 'base64')),
        attributes: Object.entries<string>(attributes),
        key: orderingKey,
      };
    }),
};
