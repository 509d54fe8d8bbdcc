import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { Downstream, type ReceivedEvent } from '../../support/protocol-helpers/native-shapes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const on = { enable: true, port: 0 };
const Body = Buffer.from('x');
const NEW_ONLY = 1;
const COMMANDS = { subscribe: 3, request: 1 } as const;
const SOON = { timeout: 20_000, interval: 20 };

const texts = (messages: readonly { Body: Buffer }[]): string[] => messages.map((one) => one.Body.toString());
const sequences = (events: readonly ReceivedEvent[]): number[] =>
  events.map(({ Sequence }) => Number(Sequence));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, place) => place + 1);
/** More channels than partitions, so that no partition holds them all. */
const names = (prefix: string): string[] => upTo(17).map((number) => `${prefix}.${number}`);

interface Listed {
  readonly name: string;
  readonly incoming: { readonly messages: number };
  readonly outgoing: { readonly messages: number };
}

describe.skipIf(natsMissing !== undefined)('native clients at different nodes of several partitions', () => {
  let nats: NatsServers;
  let nodes: ForwardedBroker;
  let one: NativeClient;
  let two: NativeClient;
  let atOwner: NativeClient;
  const folder = temporaryFolder();
  const at = (node: Pick<ForwardedBroker, 'address'>, listener: string): string =>
    `127.0.0.1:${node.address(listener).port}`;

  beforeAll(async () => {
    nats = await startNats();
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: on,
      rest: on,
      nats: { replicas: 1 } as const,
    };
    nodes = await startForwarded({ config }, folder.path, nats.url);
    one = new NativeClient(at(nodes, 'native-grpc'));
    two = new NativeClient(at(nodes.third, 'native-grpc'));
    atOwner = new NativeClient(at(nodes.leader, 'native-grpc'));
  });
  afterAll(async () => {
    for (const client of [one, two, atOwner]) client.close();
    await nodes.stop(0);
    await nats.stop();
    folder.remove();
  });

  /** Sends a POST if there is a body, and otherwise a GET. */
  async function admin<T>(node: Pick<ForwardedBroker, 'address'>, path: string, body?: object): Promise<T> {
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    return (await (await fetch(`http://${at(node, 'api')}/api/v1/${path}`, body && post)).json()) as T;
  }

  /** A gRPC stream sends nothing before its first message, so ask the broker how many subscribers it has. */
  async function listening(channel: string, count: number): Promise<void> {
    const subscribers = async (): Promise<number | undefined> =>
      (await admin<{ channels: { subscribers: number }[] }>(nodes, `channels?prefix=${channel}`)).channels[0]
        ?.subscribers;
    await expect.poll(subscribers, SOON).toBe(count);
  }

  async function list(client: NativeClient, type: string, search: string): Promise<Listed[]> {
    const reply = await client.ask({
      Channel: 'kubemq.cluster.internal.requests',
      Metadata: 'list-channels',
      Tags: { channel_type: type, channel_search: search },
    });
    return JSON.parse(reply.Body.toString()) as Listed[];
  }

  async function store(client: NativeClient, Channel: string, count: number): Promise<void> {
    for (let left = count; left > 0; left--) await client.sendEvent({ Channel, Body, Store: true });
  }

  it('a batch over many queues gets its results in order, and is counted exactly through any node', async () => {
    const queues = names('batch');
    const messages = [1, 2].flatMap((round) =>
      queues.map((Channel) => ({ Channel, MessageID: `${Channel}/${round}`, Body: Buffer.from(`${round}`) })),
    );
    const { Results, HaveErrors } = await one.sendBatch(messages);
    expect(HaveErrors).toBe(false);
    expect(Results.map(({ MessageID }) => MessageID)).toEqual(messages.map(({ MessageID }) => MessageID));
    expect(texts((await two.receive('batch.1', { max: 5, isPeek: true })).Messages)).toEqual(['1', '2']);
    expect(await two.ackAll('batch.1')).toBe(2);
    for (const client of [one, two, atOwner]) {
      const { Queues } = await client.queuesInfo(queues.join(';'));
      expect(Queues.map(({ Waiting }) => Number(Waiting))).toEqual(
        queues.map((_, place) => (place === 0 ? 0 : 2)),
      );
      expect((await list(client, 'queues', '^batch')).map(({ incoming }) => incoming.messages)).toEqual(
        queues.map(() => 2),
      );
    }
    for (const [place, node] of [nodes, nodes.third].entries()) {
      const before = 32 + 4 * place;
      await atOwner.send({ Channel: 'batch.2', Body });
      expect(await admin(node, 'overview')).toMatchObject({ messages: { ready: before + 1 } });
      await atOwner.send({ Channel: 'batch.2', Body });
      const page = await admin<{ queues: { ready: number }[] }>(node, 'queues?prefix=batch');
      expect(page.queues.reduce((sum, { ready }) => sum + ready, 0)).toBe(before + 2);
      await atOwner.send({ Channel: 'batch.2', Body });
      expect(await admin(node, 'queues/batch.2')).toMatchObject({ ready: before - 27 });
      await atOwner.send({ Channel: 'batch.2', Body });
      expect(await admin(node, 'channels?prefix=batch.2')).toMatchObject({
        channels: [{ messages: before - 26 }],
      });
    }
  });

  it("a transaction hides its messages from the other node, and a closed stream's messages are requeued", async () => {
    await one.sendBatch(['a', 'b', 'c'].map((text) => ({ Channel: 'held', Body: Buffer.from(text) })));
    const stream = one.downstream();
    const { TransactionId, Messages } = await stream.get('held');
    expect((await two.receive('held', { isPeek: true })).Messages).toEqual([]);
    const [a, b] = Messages.map(({ Attributes }) => [Attributes.Sequence]) as [string[], string[]];
    const acked = await stream.settle(Downstream.ackRange, TransactionId, { SequenceRange: a });
    const moving = { SequenceRange: b, ReQueueChannel: 'held.moved' };
    const moved = await stream.settle(Downstream.reQueueRange, TransactionId, moving);
    expect([acked.Error, moved.Error]).toEqual(['', '']);
    stream.cancel();
    const back = await two.receive('held', { max: 5, waitSeconds: 20 });
    expect(back.Messages).toMatchObject([{ Body: Buffer.from('c'), Attributes: { ReceiveCount: 2 } }]);
    expect(texts((await two.receive('held.moved', { waitSeconds: 20 })).Messages)).toEqual(['b']);
  });

  it('messages of many queues that were rejected too often reach one MaxReceiveQueue, each once', async () => {
    const queues = names('poison');
    const Policy = { MaxReceiveCount: 1, MaxReceiveQueue: 'dead' };
    await one.sendBatch(queues.map((Channel) => ({ Channel, Body, Policy })));
    const stream = two.downstream();
    await Promise.all(
      queues.map(async (queue) => stream.settle(Downstream.nackAll, (await stream.get(queue)).TransactionId)),
    );
    stream.cancel();
    await expect.poll(async () => (await one.queuesInfo('dead')).Queues[0]?.Waiting, SOON).toBe('17');
    const { Messages } = await one.receive('dead', { max: 100 });
    expect(Messages.map(({ Attributes }) => Attributes.ReRoutedFromQueue).sort()).toEqual(queues.sort());
  });

  it('the admin API moves, takes and purges messages on other nodes, by an alias that another node set', async () => {
    const queues = names('admin').slice(0, 5);
    await one.sendBatch(queues.map((Channel) => ({ Channel, Body })));
    await admin(nodes.third, 'aliases', { alias: 'all', channel: 'admin.1' });
    for (const queue of queues.slice(1))
      expect(await admin(nodes, `queues/${queue}/move`, { to: 'all' })).toEqual({ moved: 1 });
    await expect.poll(() => admin(nodes.third, 'queues/all'), SOON).toMatchObject({ ready: 5 });
    expect(await admin(nodes, 'queues/all/receive', { max: 2 })).toMatchObject({ messages: [{}, {}] });
    expect(await admin(nodes, 'queues/all/purge', { inFlight: true })).toMatchObject({
      ready: 3,
      inFlight: 2,
    });
  });

  it('a stream of events over many stores keeps the order of each', async () => {
    const stream = one.eventsStream();
    const events = upTo(5).flatMap((round) =>
      names('spread').map((Channel) => ({
        Channel,
        ClientID: 'c',
        Body: Buffer.from(`${round}`),
        Store: true,
      })),
    );
    const results = await Promise.all(events.map((event) => stream.request(event, 'EventID')));
    stream.end();
    expect(results.filter(({ Sent }) => !Sent)).toEqual([]);
    for (const Channel of ['spread.1', 'spread.17']) {
      const subscription = two.subscribe({ Channel });
      expect(texts(await subscription.has(5))).toEqual(['1', '2', '3', '4', '5']);
      subscription.cancel();
    }
    expect(await admin(nodes.third, 'logs?prefix=spread.17')).toMatchObject({ logs: [{ events: 5 }] });
    const tail = admin(nodes.third, 'logs/spread.17/events?from=6&waitMs=20000');
    await listening('spread.17', 1);
    await store(one, 'spread.17', 1);
    expect(await tail).toMatchObject({ events: [{ sequence: 6 }], next: 7 });
  });

  it('a subscription to new events starts with the event that is sent right after it', async () => {
    await store(two, 'new.old', 2);
    for (const [Channel, first] of [
      ['new.old', 3],
      ['new.fresh', 1],
    ] as const) {
      const subscription = one.subscribe({ Channel, EventsStoreTypeData: NEW_ONLY });
      await store(one, Channel, 2);
      expect(sequences(await subscription.has(2))).toEqual([first, first + 1]);
      subscription.cancel();
    }
  });

  it('a consumer group of a store shares its events across two nodes', async () => {
    const members = [one, two].map((client) => client.subscribe({ Channel: 'shared', Group: 'g' }));
    const seen = (): number[] => members.flatMap(({ events }) => sequences(events)).sort((a, b) => a - b);
    let sent = 0;
    for (; members.some(({ events }) => events.length === 0) || sent < 20; sent++)
      await store(one, 'shared', 1);
    await expect.poll(seen, SOON).toEqual(upTo(sent));
    for (const member of members) member.cancel();
  });

  it('a durable position has one subscriber across all nodes, and is resumed through another node', async () => {
    const request = { Channel: 'kept', ClientID: 'reader' };
    await store(one, 'kept', 2);
    const first = one.subscribe(request);
    await first.has(2);
    expect(await two.subscribe(request).ended).toMatchObject({ code: 6 });
    first.cancel();
    await listening('kept', 0);
    await store(one, 'kept', 1);
    const second = two.subscribe(request);
    expect(sequences(await second.has(1))).toEqual([3]);
    second.cancel();
  });

  it('live events reach every subscriber and one member of a group, and are counted over all nodes', async () => {
    const clients = [one, two, atOwner];
    const alone = clients.map((client) => client.listen({ Channel: 'live' }));
    const group = clients.map((client) => client.listen({ Channel: 'live', Group: 'g' }));
    await listening('live', 6);
    for (const number of upTo(9)) await one.sendEvent({ Channel: 'live', Body: Buffer.from(`${number}`) });
    for (const subscription of alone) expect(texts(await subscription.has(9))).toEqual(upTo(9).map(String));
    const shares = await Promise.all(group.map((member) => member.has(3)));
    expect(shares.flatMap(texts).sort()).toEqual(upTo(9).map(String));
    expect(await list(two, 'events', '^live$')).toMatchObject([
      { incoming: { messages: 9 }, outgoing: { messages: 36 } },
    ]);
    for (const subscription of [...alone, ...group]) subscription.cancel();
  });

  it('a confirmed subscriber is already known to the other nodes', async () => {
    const query = 'client_id=c&channel=told&subscribe_type=events';
    const socket = new WebSocket(`ws://${at(nodes, 'native-rest')}/subscribe/events?${query}`);
    await once(socket, 'open');
    const published = (): Promise<unknown> =>
      admin(nodes.third, 'events/told', { messages: [{ body: 'x' }] });
    const heard = once(socket, 'message');
    expect(await published()).toEqual({ subscribers: 1 });
    await heard;
    const stream = await fetch(`http://${at(nodes, 'api')}/api/v1/events/told`);
    expect(await published()).toEqual({ subscribers: 2 });
    await stream.body?.cancel();
    socket.terminate();
  });

  it('a command is sent to one node, handled on a second and answered through a third', async () => {
    const served = two.serve({ Channel: 'do', SubscribeTypeData: COMMANDS.subscribe });
    await listening('do', 1);
    const reply = one.ask({ Channel: 'do', Body, RequestTypeData: COMMANDS.request, RequestID: 'mine' });
    await atOwner.respond((await served.has(1))[0]!, { Metadata: 'done' });
    expect(await reply).toMatchObject({ RequestID: 'mine', Executed: true, Metadata: 'done' });
    served.cancel();
  });

  it("a query's cached answer is returned through every node", async () => {
    const served = two.serve({ Channel: 'cached' });
    await listening('cached', 1);
    const query = { Channel: 'cached', Body, CacheKey: 'k', CacheTTL: 60 };
    const first = one.ask(query);
    await two.respond((await served.has(1))[0]!, { Metadata: 'once' });
    expect(await first).toMatchObject({ Metadata: 'once', CacheHit: false });
    for (const client of [one, two, atOwner])
      expect(await client.ask(query)).toMatchObject({ Metadata: 'once', CacheHit: true });
    served.cancel();
  });

  // This test comes last, because it stops a node.
  it('subscribers continue on the next leader, and open transactions keep their messages', async () => {
    const channels = names('moves');
    await one.sendBatch(channels.map((Channel) => ({ Channel, Body })));
    const stream = one.downstream();
    const transactions = await Promise.all(channels.map((channel) => stream.get(channel)));
    const subscriptions = channels.map((Channel) => one.subscribe({ Channel: `${Channel}.log` }));
    const storeAll = () => Promise.all(channels.map((channel) => store(two, `${channel}.log`, 1)));
    await storeAll();
    await Promise.all(subscriptions.map((subscription) => subscription.has(1)));
    const { placement } = nodes.leader;
    expect(channels.some((queue) => placement?.owns({ queue: queue as ChannelName }))).toBe(true);
    const tailed =
      channels.map((name) => `${name}.log` as ChannelName).findLast((log) => placement?.owns({ log })) ?? '';
    const tail = admin(nodes, `logs/${tailed}/events?from=2&waitMs=20000`);
    await listening(tailed, 2);
    await nodes.leader.stop(0);
    expect(await tail).toEqual({ events: [], next: 2 });
    await expect
      .poll(
        () =>
          two.queuesInfo('').then(
            () => true,
            () => false,
          ),
        SOON,
      )
      .toBe(true);
    await storeAll();
    for (const subscription of subscriptions) {
      expect(sequences(await subscription.has(2))).toEqual([1, 2]);
      subscription.cancel();
    }
    const acks = await Promise.all(
      transactions.map(({ TransactionId }) => stream.settle(Downstream.ackAll, TransactionId)),
    );
    stream.cancel();
    expect(acks.filter(({ IsError }) => IsError)).toEqual([]);
    const { Queues } = await two.queuesInfo(channels.join(';'));
    expect(Queues.map(({ Messages, Waiting }) => [Messages, Waiting])).toEqual(acks.map(() => ['0', '0']));
  });
});
