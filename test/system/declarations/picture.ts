// What a broker has, as its clients see it. None of it comes from the reconciler's own comparison.
import { connectAsync } from 'mqtt';
import { expect } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { ACCOUNT, REGION } from './generate/aws.ts';
import { KAFKA_GROUPS } from './generate/kafka.ts';
import { BOSS, type Site } from './rig.ts';

/** By a key such as `sqs-queue orders`. */
export type Picture = Record<string, unknown>;
export type Whole = Readonly<Record<'resources' | 'listings', Picture>>;
type Table = Record<string, unknown>;

/** A UUID, or the id in the name of a route's own subscription. */
const UUID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<=polymq-route-)[0-9a-f]{16}/g;
/** Times, salts and what else a broker assigns. */
const ASSIGNED = /^(revisionId|revisionCreateTime|password_hash|CreatedTimestamp|LastModifiedTimestamp)$/;

/** The default bus is always there and has no settings, but it is listed only after its first use. */
const DEFAULT_BUS = ['eventbridge-bus default', 'channel eventbridge.default'];

/** Without what a broker assigns, and with each list in one order. */
export function comparable(value: unknown): unknown {
  if (typeof value === 'string') return value.replaceAll(UUID, 'UUID');
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value))
    return value.map(comparable).sort((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)));
  // A queue without a type is classic, and none is replaced because its file has spelt that out.
  const fields = Object.entries(value).filter(
    ([name, one]) => !ASSIGNED.test(name) && !(name === 'x-queue-type' && one === 'classic'),
  );
  return Object.fromEntries(
    fields.sort(([a], [b]) => a.localeCompare(b)).map(([name, one]) => [name, comparable(one)]),
  );
}

export function keyOf({ kind, id, name }: { kind: string; id: string; name: string }): string {
  return `${kind} ${id}${id.match(UUID) ? ` ${name}` : ''}`.replaceAll(UUID, 'UUID');
}

/** What `polymq resources` shows. */
export async function resourcesOf(site: Site): Promise<Picture> {
  const { kinds } = await site.call<{ kinds: { kind: string }[] }>('resource-kinds');
  const picture: Picture = {};
  // A stray queue is a channel without a resource, and `pictureOf` has the channels. MQTT's topics are those that were in use lately.
  for (const { kind } of kinds.filter((one) => !['stray-queue', 'mqtt-topic'].includes(one.kind))) {
    const { resources } = await site.call<{ resources: { kind: string; id: string; name: string }[] }>(
      `resources?kind=${kind}&max=1000`,
    );
    await Promise.all(
      resources.map(async (one) => {
        const { type, channel, definition } = await site.call<Table>(
          `resources/${kind}/${encodeURIComponent(one.id)}`,
        );
        picture[keyOf(one)] = comparable({ type, channel, definition });
      }),
    );
  }
  return picture;
}

async function json<T = Table>(url: string, request: RequestInit = {}): Promise<T> {
  const response = await fetch(url, request);
  const text = await response.text();
  expect(response.status, `${url} ${text}`).toBe(200);
  return JSON.parse(text) as T;
}

async function awsListings({ running }: Site): Promise<Picture> {
  const call = <T = Table>(target: string, body: object) =>
    json<T>(urlOf(running, 'aws'), {
      method: 'POST',
      headers: {
        'x-amz-target': target,
        'content-type': 'application/x-amz-json-1.0',
        authorization: `AWS4-HMAC-SHA256 Credential=${ACCOUNT}/20270101/${REGION}/sqs/aws4_request, SignedHeaders=host, Signature=0`,
      },
      body: JSON.stringify(body),
    });
  const picture: Picture = {};
  for (const QueueUrl of (await call<{ QueueUrls?: string[] }>('AmazonSQS.ListQueues', {})).QueueUrls ?? [])
    picture[`SQS ${new URL(QueueUrl).pathname}`.replaceAll(UUID, 'UUID')] = {
      ...(await call('AmazonSQS.GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] })),
      ...(await call('AmazonSQS.ListQueueTags', { QueueUrl })),
    };
  type Named = Record<string, { Name: string }[]>;
  for (const { Name: EventBusName } of (await call<Named>('AWSEvents.ListEventBuses', {}))['EventBuses']!)
    for (const rule of (await call<Named>('AWSEvents.ListRules', { EventBusName }))['Rules']!)
      picture[`EventBridge ${EventBusName} ${rule.Name}`] = {
        ...rule,
        ...(await call('AWSEvents.ListTargetsByRule', { EventBusName, Rule: rule.Name })),
      };
  picture['EventBridge connections'] = (await call<Named>('AWSEvents.ListConnections', {}))[
    'Connections'
  ]!.map(({ Name }) => Name);
  return picture;
}

async function kafkaListings({ running }: Site): Promise<Picture> {
  const wire = await KafkaWireClient.connect(running.address('kafka').port);
  try {
    const { topics } = await wire.call('Metadata', 12, { topics: null });
    const resources = [
      ...topics.map(({ name }) => ({ resourceType: 2, resourceName: name!, configurationKeys: null })),
      ...KAFKA_GROUPS.map((resourceName) => ({ resourceType: 32, resourceName, configurationKeys: null })),
    ];
    const { results } = await wire.call('DescribeConfigs', 4, { resources });
    const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    const nameless = { resourceNameFilter: null, principalFilter: null, hostFilter: null };
    const registry = urlOf(running, 'schema-registry');
    const subjects = (await json<string[]>(`${registry}/subjects`)).map(async (subject) => [
      `subject ${subject}`,
      await json(`${registry}/config/${subject}?defaultToGlobal=true`),
    ]);
    return {
      'Kafka partitions': topics.map(({ name, partitions }) => `${name} ${partitions.length}`),
      'Kafka ACLs': (await wire.call('DescribeAcls', 3, { ...any, ...nameless })).resources,
      'Kafka quotas': (await wire.call('DescribeClientQuotas', 1, { components: [] })).entries,
      ...Object.fromEntries(
        results.map(({ resourceName, configs }) => [`Kafka configs ${resourceName}`, configs]),
      ),
      ...(Object.fromEntries(await Promise.all(subjects)) as Picture),
    };
  } finally {
    await wire.close();
  }
}

async function retainedMessages({ running }: Site): Promise<unknown[]> {
  const client = await connectAsync(`mqtt://127.0.0.1:${running.address('mqtt').port}`, {
    protocolVersion: 5,
    reconnectPeriod: 0,
  });
  const got: unknown[] = [];
  const ended = Promise.withResolvers<undefined>();
  client.on('message', (topic, payload, { qos, properties }) => {
    if (topic === 'config/end') ended.resolve(undefined);
    else got.push({ topic, payload: payload.toString('hex'), qos, properties });
  });
  await client.subscribeAsync('config/#', { qos: 1 });
  await client.publishAsync('config/end', '', { qos: 1 });
  await ended.promise;
  await client.endAsync();
  return got;
}

/** The resources, and what the protocols' own operations list. */
export async function pictureOf(site: Site): Promise<Whole> {
  const { running } = site;
  const headers = { authorization: `Basic ${btoa(`${BOSS.name}:${BOSS.password}`)}` };
  const definitions = await json(`${urlOf(running, 'amqp-management')}/api/definitions`, { headers });
  const resources = await resourcesOf(site);
  const { channels } = await site.call<{ channels: { channel: string; kind: string }[] }>(
    'channels?max=1000',
  );
  // A schedule group gets its queue with its first schedule, and keeps it. A default group is always there.
  const isOfGroup = (channel: string): boolean =>
    /^scheduler\.(.*\/)?default$/.test(channel) ||
    channel.replace(/^scheduler\./, 'scheduler-group ') in resources;
  const listings: Picture = {
    ...Object.fromEntries(
      Object.entries(definitions)
        .filter(([, list]) => Array.isArray(list))
        .map(([name, list]) => [`RabbitMQ ${name}`, list]),
    ),
    ...(await awsListings(site)),
    ...(await kafkaListings(site)),
    ...Object.fromEntries(
      channels
        .filter(({ channel }) => !isOfGroup(channel))
        .map(({ channel, kind }) => [`channel ${channel}`.replaceAll(UUID, 'UUID'), kind]),
    ),
    aliases: await site.call('aliases'),
    'MQTT retained': await retainedMessages(site),
  };
  const projects = Object.keys(resources).flatMap(
    (key) => /^pubsub-\S+ (projects\/[^/]+)/.exec(key)?.[1] ?? [],
  );
  for (const project of new Set(projects))
    for (const list of ['topics', 'subscriptions', 'schemas'])
      listings[`Pub/Sub ${project} ${list}`] = await json(
        `${urlOf(running, 'gcp')}/v1/${project}/${list}?view=FULL`,
      );
  return { resources, listings: comparable(listings) as Picture };
}

/** The entries in which two pictures differ, so that a failure shows only those. */
export function expectSame(actual: Picture, expected: Picture, except: readonly string[] = []): void {
  const keys = [...new Set([...Object.keys(actual), ...Object.keys(expected)])].filter(
    (key) =>
      ![...except, ...DEFAULT_BUS].includes(key) &&
      JSON.stringify(actual[key]) !== JSON.stringify(expected[key]),
  );
  const only = (picture: Picture): Picture => Object.fromEntries(keys.map((key) => [key, picture[key]]));
  expect(only(actual)).toEqual(only(expected));
}
