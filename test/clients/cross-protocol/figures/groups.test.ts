// Blocked messages, the view by group, and the warning of a missing group header.
import { describe, expect, it } from 'vitest';
import { CONNECTORS } from '../../../../src/app/connector-list.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import type { Message, Protocol } from '../../../support/uniform-clients/client.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sqs, sqsFifo } from '../../../support/uniform-clients/sqs.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { bodies, take } from '../problems/scene.ts';
import { PATIENTLY, SAMPLE_MS, useStages, type Stage } from './stage.ts';

interface Ordered {
  readonly protocol: Protocol;
  readonly term: string;
  readonly create: (stage: Stage) => Promise<unknown>;
  readonly consuming?: object;
}

const ANN = 'Ann/B%';
const BY_CUSTOMER = { 'x-group-mode': 'ordered', 'x-group-header': 'customer' };

const order = (key: string, id: string): Message => ({ body: id, id, key, attributes: { customer: key } });

function created(protocol: Protocol, term: string, options: object): Ordered {
  const create = async (stage: Stage) =>
    (await stage.connect(protocol)).create(stage.name, { leaseMs: 300_000, ...options });
  return { protocol, term, create };
}

async function declare(stage: Stage, args: object = BY_CUSTOMER) {
  const client = await stage.connect(amqp);
  await client.channel.assertQueue(stage.name, { arguments: args });
  return client;
}

const byHeader = (protocol: Protocol): Ordered => ({
  protocol,
  term: 'message group',
  create: declare,
  consuming: { prefetch: 1 },
});

/** Each connector's queues with ordered groups, or why it has none. */
const ORDERED: Record<(typeof CONNECTORS)[number]['name'], readonly Ordered[] | string> = {
  native: 'Its messages have no group.',
  aws: [created(sqsFifo, 'message group', {})],
  gcp: [created(pubSub, 'ordering key', { isOrdered: true })],
  amqp: [byHeader(amqp), byHeader(amqp10), byHeader(stomp)],
  kafka: 'It orders partitions, which have a view of their own.',
  'service-bus': [
    {
      ...created(serviceBus, 'session', { settings: { requiresSession: true } }),
      consuming: { prefetch: 0, session: ANN },
    },
  ],
  mqtt: 'A session has one order for all of its messages.',
};

function groupsOf(api: AdminApi, channel: string, query = ''): Promise<Json<'MessageGroupList'>> {
  return api.call('GET', `queues/${encodeURIComponent(channel)}/groups?${query}`);
}

/** The queue's figures in the list, on its page and on the map, which must agree. */
async function statsOf({ api, name }: Stage): Promise<Json<'ResourceStats'>> {
  const [listed] = (
    await api.call<Json<'ResourceSearchPage'>>('GET', `resources?role=queue&nested=false&search=${name}`)
  ).resources;
  const { nodes } = await api.call<Json<'Topology'>>('GET', `topology?search=${name}`);
  const { ready, blocked } = listed!.stats;
  expect(nodes.find(({ id }) => id === `${listed!.kind}:${listed!.id}`)).toMatchObject({
    stats: { ready, blocked },
  });
  expect(await api.get(listed!.kind, listed!.id)).toMatchObject({
    hasOrderedGroups: true,
    stats: { ready, blocked },
  });
  return listed!.stats;
}

async function blockedInAll({ api }: Stage): Promise<number> {
  return (await api.call<Json<'Overview'>>('GET', 'overview')).messages.blocked!;
}

describe('an ordered queue', () => {
  const newStage = useStages();
  const cases = Object.values(ORDERED).flatMap((cell) => (typeof cell === 'string' ? [] : cell));

  it('has a case or a reason for each connector', () => {
    expect(Object.keys(ORDERED).sort()).toEqual(CONNECTORS.map(({ name }) => name).sort());
  });

  it.each(cases)(
    'tells blocked messages from free ones, and names their holder: $protocol.name',
    async (ordered) => {
      const { protocol, term, consuming = { prefetch: 0 } } = ordered;
      const stage = newStage();
      const { api, name } = stage;
      const channel = protocol.channelOf(name);
      await ordered.create(stage);
      const [sender, receiver] = [await stage.connect(protocol), await stage.connect(protocol)];
      await sender.send(name, [order(ANN, 'a1'), order(ANN, 'a2')]);
      expect(await statsOf(stage)).toMatchObject({ ready: 2, blocked: 0 });

      const consumer = await receiver.consume(name, consuming);
      const held = await take(consumer, 1);
      await stage.sample();
      await sender.send(name, [order(ANN, 'a3')]);
      await sender.send(
        name,
        ['b1', 'b2', 'b3'].map((id) => order('bob', id)),
      );
      await stage.sample();
      expect(await statsOf(stage)).toMatchObject({ ready: 5, blocked: 2, inFlight: 1 });
      expect(await blockedInAll(stage)).toBe(2);
      const list = await groupsOf(api, channel);
      const ann = { id: ANN, ready: 2, blocked: 2, inFlight: 1, oldestAgeMs: 2 * SAMPLE_MS };
      const bob = { id: 'bob', ready: 3, blocked: 0, inFlight: 0, delayed: 0, oldestAgeMs: SAMPLE_MS };
      expect(list).toEqual({
        term,
        total: 2,
        ungrouped: 0,
        unsorted: 0,
        groups: [expect.objectContaining(ann), bob],
      });
      const first = list.groups[0]!.held!;
      expect(first).toMatchObject({ state: 'in-flight', deliveries: 1, messageId: held[0]!.id ?? 'a1' });
      expect(await api.call('GET', `connections?id=${first.connection!.id}`)).toMatchObject({
        connections: [{ receivers: [{ channel, unacknowledged: 1 }] }],
      });
      expect(await groupsOf(api, channel, 'max=1')).toMatchObject({ total: 2, groups: [ann] });
      expect(await groupsOf(api, channel, 'search=bo')).toMatchObject({ total: 1, groups: [bob] });

      await api.call('POST', `queues/${encodeURIComponent(channel)}/purge`, { inFlight: true });
      expect(await statsOf(stage)).toMatchObject({ ready: 0, blocked: 0 });
    },
  );

  it('counts the messages behind one that waits for its retry', async () => {
    const stage = newStage();
    const { api, name } = stage;
    const client = await stage.connect(pubSub);
    const retryPolicy = { minimumBackoff: '60s', maximumBackoff: '60s' };
    await api.create('pubsub-topic', { name });
    await api.create('pubsub-subscription', { name, topic: name, enableMessageOrdering: true, retryPolicy });
    await client.send(name, [order(ANN, 'a1'), order(ANN, 'a2'), { body: 'no key' }]);
    const consumer = await client.consume(name, { prefetch: 0 });
    const taken = await take(consumer, 1);
    await consumer.release(taken[0]!.key === ANN ? taken : await take(consumer, 1));
    expect(await statsOf(stage)).toMatchObject({ blocked: 1, delayed: 1 });
    const { channelOf } = pubSub;
    expect((await groupsOf(api, channelOf(name))).groups).toMatchObject([
      { id: ANN, blocked: 1, held: { state: 'delayed', until: stage.now() + 60_000 } },
    ]);
  });

  it('does not count a returned message of a FIFO group, which can be received again', async () => {
    const stage = newStage();
    const client = await stage.connect(sqsFifo);
    await client.create(stage.name, { leaseMs: 300_000 });
    await client.send(
      stage.name,
      ['a1', 'a2', 'a3'].map((id) => order(ANN, id)),
    );
    const consumer = await client.consume(stage.name);
    const [first] = await take(consumer, 2);
    await consumer.release([first!]);
    expect(await statsOf(stage)).toMatchObject({ ready: 2, blocked: 1 });
    expect(await consumer.take(10, 0)).toMatchObject([{ id: first!.id }]);
  });

  it('gives a fair queue no blocked messages, and refuses a list that is too long or of one group', async () => {
    const stage = newStage();
    const { api, name } = stage;
    const client = await stage.connect(sqs);
    await client.create(name, { leaseMs: 300_000 });
    await client.send(name, bodies(2, { key: 'ann' }));
    await take(await client.consume(name), 1);
    const { stats, hasOrderedGroups } = await api.get('sqs-queue', name);
    expect([stats, hasOrderedGroups]).toEqual([
      expect.not.objectContaining({ blocked: expect.anything() }),
      false,
    ]);
    expect((await groupsOf(api, `sqs.${name}`)).groups).toMatchObject([{ id: 'ann', ready: 1, blocked: 0 }]);
    await expect(groupsOf(api, `sqs.${name}`, 'max=1001')).rejects.toThrow(/^400 .*1000/);
    await expect(groupsOf(api, `sqs.${name}.g.ann`)).rejects.toThrow(/^400 .*single message group/);
    await expect(groupsOf(api, 'sqs.absent')).rejects.toThrow(/^404/);
  });
});

describe('a group header', () => {
  const newStage = useStages();
  const misspelt = { attributes: { customerId: 'ann' } };
  const warnings = async ({ api, name }: Stage) =>
    (await api.call<Json<'ProblemList'>>('GET', `problems?search=${name}`)).problems.filter(
      ({ code }) => code === 'group-header-missing',
    );

  it('is reported if no message has it, until one does', async () => {
    const stage = newStage();
    const client = await declare(stage);
    await client.send(stage.name, bodies(2, misspelt));
    expect(await warnings(stage)).toEqual([]);
    await client.send(stage.name, bodies(1, misspelt));
    const message = expect.stringMatching(/none of the 3 .* 'customer'/);
    expect(await warnings(stage)).toMatchObject([{ message, advice: expect.any(String) }]);
    await client.send(stage.name, [order('ann', 'a1')]);
    expect(await warnings(stage)).toEqual([]);
  });

  it('is reported for a queue whose consumer keeps up, from the messages that the samples have met', async () => {
    const stage = newStage();
    const client = await declare(stage, { ...BY_CUSTOMER, 'x-group-mode': 'fair' });
    const consumer = await client.consume(stage.name, { prefetch: 50 });
    const work = async (count: number, meanwhile?: () => Promise<unknown>): Promise<void> => {
      await client.send(stage.name, bodies(count, misspelt));
      const taken = await take(consumer, count);
      await meanwhile?.();
      await consumer.ack(taken);
    };
    await work(1);
    await work(50, () => stage.sample());
    expect(await warnings(stage)).toEqual([]);
    await work(50, () => stage.sample());
    expect(await warnings(stage)).toHaveLength(1);
  });

  it.each([
    ['no sample has met', false, 20],
    ['a sample has met', true, 150],
  ])('is not reported after a message with it, which %s', async (_, isSampled, count) => {
    const stage = newStage();
    const client = await declare(stage);
    await client.send(stage.name, [order('ann', 'a1')]);
    if (isSampled) await stage.sample();
    const consumer = await client.consume(stage.name, { prefetch: 1 });
    await consumer.ack(await take(consumer, 1));
    await client.send(stage.name, bodies(count));
    await expect.poll(() => statsOf(stage), PATIENTLY).toMatchObject({ ready: count - 1, blocked: 0 });
    expect(await warnings(stage)).toEqual([]);
    expect(await groupsOf(stage.api, amqp.channelOf(stage.name))).toMatchObject({
      total: 0,
      ungrouped: count - 1,
    });
  });
});

describe('with access rules', () => {
  const rule = (ClientID: string, rights: object) => ({ ClientID, Channel: '.*', Queues: true, ...rights });
  const policy = [
    rule('reader', { Read: true }),
    rule('sender', { Write: true }),
    rule('admin|guest', {
      EventsStore: true,
      Events: true,
      Commands: true,
      Queries: true,
      Read: true,
      Write: true,
    }),
  ];
  const newStage = useStages({ authorization: { enable: true, policyData: JSON.stringify(policy) } });

  it('shows the groups only to who may read the queue, and connections only to an administrator', async () => {
    const stage = newStage();
    const channel = amqp.channelOf(stage.name);
    const client = await declare(stage);
    await client.send(stage.name, [order('ann', 'a1'), order('ann', 'a2')]);
    await take(await client.consume(stage.name, { prefetch: 1 }), 1);
    const seenBy = (user: string) => groupsOf(new AdminApi(stage.server, user), channel);
    expect((await seenBy('admin')).groups[0]!.held!.connection).toBeDefined();
    const shown = await seenBy('reader');
    expect(shown.groups).toMatchObject([{ id: 'ann', held: { messageId: 'a1' } }]);
    expect(JSON.stringify(shown)).not.toContain('127.0.0.1');
    await expect(seenBy('sender')).rejects.toThrow(/^403/);
    expect(await blockedInAll({ ...stage, api: new AdminApi(stage.server, 'stranger') })).toBe(0);
  });
});
