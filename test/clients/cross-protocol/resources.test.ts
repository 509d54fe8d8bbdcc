import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import {
  getJson,
  listResources,
  ResourceClient,
  type ListedResource,
} from '../../support/protocol-helpers/resources.ts';
import { useServer } from '../../support/broker/server.ts';

const EVERY_KIND = { Queues: true, EventsStore: true, Events: true, Commands: true, Queries: true };
const policyData = JSON.stringify([
  { ClientID: 'admin', Channel: '.*', ...EVERY_KIND, Read: true, Write: true },
  { ClientID: 'reader', Channel: '.*', ...EVERY_KIND, Read: true },
  { ClientID: 'partial', Channel: 'sqs.one|amqp.default.one-exchange', ...EVERY_KIND, Read: true },
]);

/** A definition of each kind, in an order in which they can be created. */
const definitionsOf = (name: string): Readonly<Record<string, object>> => ({
  'amqp-exchange': { name: `${name}-exchange` },
  'amqp-queue': { name },
  'amqp-binding': { source: 'one-exchange', destination: 'one', routingKey: name },
  'native-log': { name },
  'native-queue': { name },
  'pubsub-topic': { name },
  'pubsub-subscription': { name, topic: 'one' },
  'sqs-queue': { name },
  'sns-topic': { name },
  'sns-subscription': { topic: 'one', queue: name },
});

const server = useServer({
  alone: true,
  config: { store: { engine: 'memory' }, authorization: { enable: true, policyData } },
});
const ids = new Map<string, string>();
let admin: ResourceClient;
let reader: ResourceClient;
beforeAll(async () => {
  admin = await ResourceClient.of(server());
  reader = await ResourceClient.of(server(), 'reader');
  for (const [kind, definition] of Object.entries(definitionsOf('one')))
    ids.set(kind, (await admin.create(kind, definition)).id);
});

interface Page {
  readonly resources: readonly ListedResource[];
  readonly next?: string;
}
const pageOf = (query: string, clientId?: string): Promise<Page> =>
  getJson(server(), `/api/v1/resources?${query}`, clientId);

describe('GET /api/v1/resources', () => {
  it('gives every resource once, in order, whatever the page size', async () => {
    const { resources: all, next } = await pageOf('');
    expect(next).toBeUndefined();
    expect([...new Set(all.map(({ kind }) => kind))]).toEqual([...ids.keys()].sort());
    for (const max of [1, 4]) {
      const paged: ListedResource[] = [];
      for (let after: string | undefined = ''; after !== undefined;) {
        const page = await pageOf(`max=${max}&after=${encodeURIComponent(after)}`);
        expect(page.resources.length).toBeLessThanOrEqual(max);
        paged.push(...page.resources);
        after = page.next;
      }
      expect(paged).toEqual(all);
    }
  });

  it('lists only what the client may see, and a binding only with both of its ends', async () => {
    expect((await pageOf('', 'partial')).resources.map(({ id }) => id)).toEqual(['%2F/one-exchange', 'one']);
    expect(await pageOf('', 'stranger')).toEqual({ resources: [] });
    const stranger = await ResourceClient.of(server(), 'stranger');
    for (const [kind, id] of ids) expect(() => stranger.get(kind, id)).toThrow(`There is no ${kind}`);
  });

  it.each([
    ['kind=queue', 'The kinds are: amqp-binding, amqp-exchange, amqp-queue, amqp-shovel, '],
    ['kind=a&kind=b', 'kind: '],
    ['max=0', 'max: '],
    ['max=1001', 'max: '],
  ])('rejects %s', async (query, text) => {
    expect(await pageOf(query)).toEqual({
      error: 'invalid-argument',
      message: expect.stringContaining(text) as string,
    });
  });
});

describe('a client that may only read', () => {
  const FORBIDDEN = { kind: 'forbidden' };

  it.each(Object.entries(definitionsOf('two')))(
    'cannot create, change, delete or publish to: %s',
    async (kind, definition) => {
      const id = ids.get(kind) ?? '';
      const before = await pageOf('');
      await expect(reader.create(kind, definition)).rejects.toMatchObject(FORBIDDEN);
      await expect(reader.publish(kind, id)).rejects.toMatchObject(FORBIDDEN);
      // On the wire, too, Read on a topic is enough to change and end its subscriptions.
      if (kind !== 'sns-subscription') await expect(reader.delete(kind, id)).rejects.toMatchObject(FORBIDDEN);
      const changes = kind.startsWith('pubsub') ? { labels: { a: 'b' } } : { tags: { a: 'b' } };
      if (/^(pubsub|sqs|sns-topic)/.test(kind))
        await expect(reader.update(kind, id, changes)).rejects.toMatchObject(FORBIDDEN);
      expect(await pageOf('')).toEqual(before);
    },
  );
});

describe('native queues and logs as resources', () => {
  let client: NativeClient;
  beforeAll(() => {
    client = new NativeClient(`127.0.0.1:${server().address('native-grpc').port}`, 'admin');
  });
  afterAll(() => client.close());

  async function channelsOf(type: string): Promise<readonly string[]> {
    const Tags = { channel_type: type, channel_search: 'jobs' };
    const { Body } = await client.ask({
      Channel: 'kubemq.cluster.internal.requests',
      Metadata: 'list-channels',
      Tags,
    });
    return (JSON.parse(Body.toString()) as { name: string }[]).map(({ name }) => name);
  }

  it.each([
    ['native-queue', 'queues'],
    ['native-log', 'events_store'],
  ])('creates and deletes a %s that a native client sees', async (kind, type) => {
    await admin.create(kind, { name: 'jobs' });
    expect(await channelsOf(type)).toEqual(['jobs']);
    expect((await listResources(server(), kind)).map(({ id }) => id)).toEqual(['jobs', 'one']);
    await expect(admin.update(kind, 'jobs', {})).rejects.toThrow(/Cannot change.* also deletes its messages/);
    await admin.delete(kind, 'jobs');
    expect(await channelsOf(type)).toEqual([]);
    for (const name of ['a b', 'sqs.jobs'])
      await expect(admin.create(kind, { name })).rejects.toMatchObject({ kind: 'invalid-argument' });
  });

  it('publishes to a queue and to a log', async () => {
    const { ids: sent } = await admin.publish('native-queue', 'one');
    expect((await client.receive('one')).Messages).toMatchObject([
      { MessageID: sent[0], Tags: { colour: 'red' } },
    ]);
    const { ids: appended } = await admin.publish('native-log', 'one');
    const events = await server().broker.readLog({ channel: channelName('one'), fromSequence: 1, max: 10 });
    expect(events.map(({ message }) => message.id)).toEqual(appended);
  });
});
