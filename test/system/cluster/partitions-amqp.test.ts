import { connect, type ChannelModel, type ConfirmChannel, type Options } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName, type ChannelName } from '../../../src/core/channel-name.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const SOON = { timeout: 10_000 };

describe.skipIf(natsMissing !== undefined)('AMQP queues that are aliases of channels on another node', () => {
  let nats: NatsServers;
  let nodes: ForwardedBroker;
  let connection: ChannelModel;
  let made = 0;
  const folder = temporaryFolder();

  beforeAll(async () => {
    nats = await startNats();
    const amqp = { enable: true, port: 0, managementEnable: true, managementPort: 0 };
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      connectors: { amqp },
      nats: { replicas: 1 },
    } as const;
    nodes = await startForwarded({ config }, folder.path, nats.url);
    connection = await connect(`amqp://127.0.0.1:${nodes.address('amqp').port}`);
  });
  afterAll(async () => {
    await connection.close();
    await nodes.stop(0);
    await nats.stop();
    folder.remove();
  });

  async function open(): Promise<ConfirmChannel> {
    return (await connection.createConfirmChannel()).on('error', () => undefined);
  }

  /**
   * Creates a channel outside the controller partition, and aliases it with the name of a queue that is not declared
   * yet.
   */
  async function elsewhere(
    queue: string,
    kind: 'queue' | 'log' = 'queue',
    node: 'same' | 'other' = 'other',
  ): Promise<ChannelName> {
    const { broker, placement } = nodes.leader;
    for (;;) {
      const channel = channelName(`far.${++made}`);
      await broker.change([{ do: `create-${kind}`, channel }]);
      if (placement?.owns(kind === 'log' ? { log: channel } : { queue: channel }) !== (node === 'same'))
        continue;
      await broker.refresh([channel]);
      await broker.change([{ do: 'set-alias', alias: channelName(`amqp.default.${queue}`), channel }]);
      return channel;
    }
  }

  it('drop nothing when several routes fill them at once', async () => {
    const { broker } = nodes.leader;
    const channel = await elsewhere('bounded');
    await broker.change([{ do: 'update-queue', channel, settings: { maxLength: 3 } }]);
    const sources = [await elsewhere('in-1', 'queue', 'same'), await elsewhere('in-2', 'queue', 'same')];
    for (const from of sources) await new AdminApi(nodes.leader).create('route', { from, to: channel });
    const messages = sources.flatMap((from) =>
      Array.from({ length: 6 }, () => ({ channel: from, body: Buffer.from('m') })),
    );
    await broker.send(messages, { form: 'send' });
    let count = 0;
    const take = async (): Promise<number> =>
      (count += (await broker.receive({ channel, max: 10, waitMs: 0, dispatchMode: { kind: 'auto' } }))
        .length);
    await expect.poll(take, SOON).toBe(messages.length);
  });

  const fill = (channel: ChannelName, ...texts: readonly string[]): Promise<unknown> =>
    nodes.broker.send(
      texts.map((text) => ({ channel, body: Buffer.from(text) })),
      { form: 'send' },
    );

  it('counts their messages', async () => {
    const far = await elsewhere('counted');
    await fill(far, 'a', 'b');
    const channel = await open();
    expect((await channel.assertQueue('counted')).messageCount).toBe(2);
    await fill(far, 'c');
    expect(await channel.get('counted')).toMatchObject({ fields: { messageCount: 2 } });
    await fill(far, 'd');
    const url = `http://127.0.0.1:${nodes.address('amqp-management').port}/api/queues/%2F/counted`;
    expect(await (await fetch(url)).json()).toMatchObject({ messages_ready: 3, messages_unacknowledged: 1 });
    channel.nackAll();
    expect((await channel.checkQueue('counted')).messageCount).toBe(4);
    await expect(channel.deleteQueue('counted', { ifEmpty: true })).rejects.toThrow(/406.*not empty/);
  });

  it.each(['other', 'same'] as const)(
    'refuses a second consumer of an exclusively consumed queue without sending consume-ok, on the %s node',
    async (node) => {
      const locked = `locked-${node}`;
      const far = await elsewhere(locked, 'queue', node);
      const [first, second] = [await open(), await open()];
      await first.assertQueue(locked);
      const seen: string[] = [];
      await first.consume(locked, (message) => seen.push(String(message?.content)), { exclusive: true });
      await expect(second.consume(locked, () => undefined)).rejects.toThrow(/403.*in exclusive use/);
      await fill(far, 'a');
      await expect.poll(() => seen, SOON).toEqual(['a']);
    },
  );

  it('expires a queue only when no client of another protocol is waiting on it', async () => {
    const far = await elsewhere('idle');
    const leaving = new AbortController();
    const channel = await open();
    await channel.assertQueue('idle', { expires: 500 });
    const dispatchMode = { kind: 'auto' } as const;
    const waiting = nodes.broker.receive({
      channel: far,
      max: 1,
      waitMs: 20_000,
      dispatchMode,
      signal: leaving.signal,
    });
    const isThere = (name: string): boolean =>
      nodes.broker.registry.list('amqp.queue').some(({ key }) => key.endsWith(name));
    // A queue that is declared later and lives twice as long shows when the first would have expired.
    await elsewhere('marker');
    await channel.assertQueue('marker', { expires: 1_000 });
    await expect.poll(() => isThere('marker'), SOON).toBe(false);
    expect(isThere('idle')).toBe(true);
    leaving.abort();
    await waiting;
    await expect.poll(() => isThere('idle'), SOON).toBe(false);
  });

  it('reads a stream from its end, and from a time', async () => {
    const far = await elsewhere('stream', 'log');
    const channel = await open();
    await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } });
    await channel.prefetch(10);
    const append = (...texts: readonly string[]): Promise<unknown> =>
      nodes.broker.append(texts.map((text) => ({ channel: far, body: Buffer.from(text) })));
    const read = async (options: Options.Consume): Promise<readonly string[]> => {
      const seen: string[] = [];
      await channel.consume('stream', (message) => seen.push(String(message?.content)), options);
      return seen;
    };
    await append('a', 'b', 'c');
    const second = Math.floor(Date.now() / 1000) + 1;
    await expect.poll(() => Date.now(), SOON).toBeGreaterThan(second * 1000);
    await append('d', 'e');
    const fromTime = await read({ arguments: { 'x-stream-offset': { '!': 'timestamp', value: second } } });
    const fromEnd = await read({});
    channel.sendToQueue('stream', Buffer.from('f'));
    await expect.poll(() => [fromTime, fromEnd], SOON).toEqual([['d', 'e', 'f'], ['f']]);
  });

  // This test comes last, because it stops the third node.
  it('keeps consuming a queue and a stream when their partitions move', async () => {
    const [queue, log] = [await elsewhere('moving'), await elsewhere('flowing', 'log')];
    const channel = await open();
    await channel.assertQueue('moving');
    await channel.assertQueue('flowing', { arguments: { 'x-queue-type': 'stream' } });
    await channel.prefetch(10);
    const seen = { moving: [] as string[], flowing: [] as string[] };
    for (const name of ['moving', 'flowing'] as const) {
      await channel.consume(name, (message) => {
        seen[name].push(String(message?.content));
        if (message !== null) channel.ack(message);
      });
    }
    const publish = async (text: string): Promise<void> => {
      await fill(queue, text);
      await nodes.broker.append([{ channel: log, body: Buffer.from(text) }]);
    };
    await publish('before');
    await expect.poll(() => nodes.broker.queueStats(queue)?.acknowledged, SOON).toBe(1);
    await expect.poll(() => seen.flowing, SOON).toEqual(['before']);
    await nodes.third.instance.stop();
    await publish('after');
    await expect
      .poll(() => seen, SOON)
      .toEqual({ moving: ['before', 'after'], flowing: ['before', 'after'] });
  });
});
