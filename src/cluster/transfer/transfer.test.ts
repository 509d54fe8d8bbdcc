import { describe, expect, it } from 'vitest';
import { contentsOf, StoppedJournals } from '../../../test/support/core/stopped-journals.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { groupedQueuesOf } from '../../core/recovery/state-copy.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { RoutingTarget } from '../../core/ports/placement.ts';
import { DEFAULT_QUEUE_SETTINGS, type Delivery } from '../../core/queue-types.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { FIRST_CHANNEL_ID, RECORD_KINDS, type ChannelKind, type ChannelRecord } from '../catalog/records.ts';
import type { TargetOf } from './index.ts';
import { CLUSTER_FEATURES, STORE_FEATURE_KIND } from '../../core/ports/store-features.ts';
import { KEY_SPACE, keySpaceOf } from '../keyed/keys.ts';

const on = (name: string): ChannelName => name as ChannelName;
const HOUR_MS = 3_600_000;

async function send(broker: Broker, channel: string, body: string, more = {}): Promise<string> {
  const [sent] = await broker.send([{ channel: on(channel), body: Buffer.from(body), ...more }], {
    form: 'send',
  });
  if (sent?.ok !== true) throw new Error(`${channel} refused ${body}`);
  return sent.id;
}

function take(broker: Broker, channel: string, max = 100): Promise<readonly Delivery[]> {
  return broker.receive({
    channel: on(channel),
    max,
    waitMs: 0,
    dispatchMode: { kind: 'lease', leaseMs: HOUR_MS },
  });
}

/**
 * Creates a single node's store with messages in every state, logs with copies and durable positions, an alias and a
 * registry entry.
 */
async function machine(): Promise<StoppedJournals> {
  const store = new StoppedJournals(1);
  await store.serve(CONTROLLER, async (broker) => {
    await broker.change([
      { do: 'create-queue', channel: on('plain'), settings: { dedupWindowMs: HOUR_MS, maxPriority: 3 } },
      {
        do: 'create-queue',
        channel: on('fifo'),
        settings: { subChannelMarks: ['.g.'], retentionMs: HOUR_MS },
      },
      ...['moved', 'copies', 'idle', 'gone', 'twin'].map(
        (name) => ({ do: 'create-queue', channel: on(name) }) as const,
      ),
      { do: 'create-log', channel: on('topic'), settings: { retentionCount: 3 } },
      { do: 'create-log', channel: on('plain') },
      { do: 'set-alias', alias: on('other'), channel: on('plain') },
      { do: 'put', kind: 'test.things', key: 'one', value: { colour: 'red' } },
    ]);
    for (let i = 0; i < 6; i++) await send(broker, 'plain', `plain ${i}`);
    store.time.advance(50);
    const [acked, back, uncounted, moved] = (await take(broker, 'plain', 5)).map((one) => [one]);
    await broker.settle({ tokens: acked!, settlement: { kind: 'ack' } });
    await broker.settle({ tokens: back!, settlement: { kind: 'nack', cause: 'failed', to: 'tail' } });
    await broker.settle({
      tokens: uncounted!,
      settlement: { kind: 'nack', to: 'origin', cause: 'recalled' },
    });
    await broker.settle({ tokens: moved!, settlement: { kind: 'move', channel: on('moved') } });
    await send(broker, 'plain', 'urgent', { priority: 2, dedupId: 'once' });
    await send(broker, 'plain', 'later', { policy: { delayMs: HOUR_MS } });
    await send(broker, 'plain', 'mortal', { policy: { expirationMs: HOUR_MS, maxReceiveCount: 2 } });
    for (const group of 'aabbcc') await send(broker, `fifo.g.${group}`, group);
    const dispatchMode = { kind: 'lease', leaseMs: HOUR_MS } as const;
    const [held] = await broker.receive({
      channel: on('fifo'),
      max: 2,
      perSubChannelMax: 1,
      waitMs: 0,
      dispatchMode,
    });
    await broker.settle({
      tokens: [held!],
      settlement: { kind: 'nack', cause: 'failed', to: 'origin', delayMs: 9000 },
    });
    const lock = (await broker.groupLocks.acquire({ channel: on('fifo'), lockMs: HOUR_MS, waitMs: 0 }))!;
    const [parked] = await broker.receive({ channel: on('fifo'), lock, max: 1, waitMs: 0, dispatchMode });
    await broker.commit({
      settlements: [{ token: parked!, outcome: 'park', replacement: { body: Buffer.from('replaced') } }],
      states: [{ lock, bytes: Buffer.from('state') }],
    });
    const shared = { channel: on('twin'), body: Buffer.from('shared') };
    await broker.send([shared, { ...shared, channel: on('moved'), copyOf: shared }], { form: 'send' });
    broker.setFanOut(on('topic'), [{ queue: on('copies') }]);
    for (let i = 0; i < 5; i++)
      await broker.append([{ channel: on('topic'), body: Buffer.from(`event ${i}`) }]);
    broker.subscribe({ channel: on('topic'), start: { from: 'first' }, durable: 'reader' }).advance(4);
    await send(broker, 'gone', 'with its queue');
    await broker.change([{ do: 'delete-queue', channel: on('gone') }]);
  });
  return store;
}

async function cluster(partitions: number, targetOf?: TargetOf): Promise<StoppedJournals> {
  return new StoppedJournals(partitions).import(await (await machine()).export(), targetOf);
}

async function recordOf(
  store: StoppedJournals,
  kind: ChannelKind,
  name: string,
): Promise<ChannelRecord | undefined> {
  return (await store.state(CONTROLLER)).registry.get<ChannelRecord>(RECORD_KINDS[kind], name)?.value;
}

async function partitionOf(store: StoppedJournals, kind: ChannelKind, name: string): Promise<number> {
  return (await recordOf(store, kind, name))?.partition ?? CONTROLLER;
}

async function onMachine(store: StoppedJournals): Promise<StoppedJournals> {
  return new StoppedJournals(1).import(await store.export());
}

describe('a store that is transferred between single nodes and clusters', () => {
  it.each([[[4]], [[2, 16]], [[16, 1, 3]]])(
    'is unchanged after passing through clusters of %j partitions',
    async (sizes) => {
      let store = await machine();
      const before = contentsOf(await store.state(CONTROLLER));
      for (const size of [...sizes, 1]) store = await new StoppedJournals(size).import(await store.export());
      expect(contentsOf(await store.state(CONTROLLER))).toEqual(before);
    },
  );

  it('has every channel in the partition that its record names, and none on the controller', async () => {
    const store = await cluster(4);
    const sizes: number[] = [];
    for (let partition = 0; partition < 4; partition++) {
      const state = await store.state(partition);
      const channels = [
        ...groupedQueuesOf(state).map(({ base, settings }) => ['queue', base.name, settings] as const),
        ...[...state.logs.byId.values()].map(({ name, settings }) => ['log', name, settings] as const),
      ];
      sizes.push(channels.length);
      for (const [kind, name, settings] of channels) {
        const made = state.registry.get<object>(RECORD_KINDS[kind], name)?.value;
        expect(await recordOf(store, kind, name)).toEqual({ partition, settings, ...made });
      }
    }
    expect(sizes).toEqual([0, 3, 3, 2]);
  });

  it('keeps a queue with the log of its copies, and channels with their routing targets', async () => {
    const targets = { fifo: 'home', idle: { log: on('plain') }, twin: { log: on('missing') } } as const;
    const store = await cluster(16, (kind, name) => (kind === 'queue' ? targets[name as 'fifo'] : undefined));
    const topic = await partitionOf(store, 'log', 'topic');
    const queues = await Promise.all(
      ['copies', 'idle', 'fifo', 'twin'].map((name) => partitionOf(store, 'queue', name)),
    );
    expect(queues).toEqual([topic, await partitionOf(store, 'log', 'plain'), CONTROLLER, CONTROLLER]);
    expect(
      await store.serve(topic, (broker) => Promise.resolve(broker.copiesLeft(on('copies'), on('topic')))),
    ).toEqual({
      upTo: 5,
      runs: [3, 3],
      // The log keeps three events, so the first two copies no longer have theirs.
      others: [1, 2].map((sequence) => expect.objectContaining({ sequence }) as unknown),
    });
    expect((await store.state(topic)).core.queues.live.shared.size).toBe(1);
  });

  it('keeps a queue with the log that an alias of it belongs to', async () => {
    const placed = async (target: RoutingTarget): Promise<number[]> => {
      const store = await cluster(16, (kind, name) =>
        kind === 'queue' && name === 'other' ? target : undefined,
      );
      return [await partitionOf(store, 'queue', 'plain'), await partitionOf(store, 'log', 'topic')];
    };
    const [queue, log] = await placed({ log: on('topic') });
    expect(queue).toBe(log);
    expect(await placed('home')).not.toContain(CONTROLLER);
  });

  it('is imported into the controller if the export has the bodies before the state', async () => {
    const first = await machine();
    const items = await first.export();
    const older = [
      ...items.filter(({ kind }) => kind === 'body'),
      ...items.filter(({ kind }) => kind === 'state'),
    ];
    for (const partitions of [1, 3]) {
      const store = await new StoppedJournals(partitions).import(older);
      const state = await store.state(CONTROLLER);
      expect(keySpaceOf(state.registry)).toBe(partitions);
      state.registry.remove(KEY_SPACE.kind, KEY_SPACE.key);
      for (const feature of CLUSTER_FEATURES) state.registry.remove(STORE_FEATURE_KIND, feature);
      expect(contentsOf(state)).toEqual(contentsOf(await first.state(CONTROLLER)));
    }
  });

  it('never reuses a message id, whichever partition a channel moves to', async () => {
    const ids: string[] = [];
    let store = await cluster(3);
    for (const [round, size] of [3, 2, 1, 3, 1].entries()) {
      for (let partition = 0; partition < store.partitions; partition++) {
        await store.serve(partition, async (broker) => {
          const channel = on(`short-lived-${round}-${partition}`);
          await broker.change([{ do: 'create-queue', channel }]);
          for (const name of broker.queues('')) ids.push(await send(broker, name, 'x'));
          await broker.change([{ do: 'delete-queue', channel }]);
        });
      }
      store = await new StoppedJournals(size).import(await store.export());
    }
    expect(ids.length).toBeGreaterThan(40);
    expect(new Set(ids).size).toBe(ids.length);
  });

  it.each([[[1]], [[2]], [[1, 2]]])(
    'never reuses a message id in partitions that are added after imports into %j',
    async (sizes) => {
      const sendAt = (store: StoppedJournals, name: string): Promise<string> =>
        store.serve(3, async (broker) => {
          await broker.change([{ do: 'create-queue', channel: on(name) }]);
          return send(broker, name, 'x');
        });
      let store = new StoppedJournals(4);
      const old = await sendAt(store, 'old');
      for (const size of sizes) store = await new StoppedJournals(size).import(await store.export());
      const raised = new StoppedJournals(4);
      raised.journals.push(...store.journals);
      expect(await sendAt(raised, 'new')).not.toBe(old);
    },
  );

  it('never reuses a sequence number that a crash may have lost from the journal', async () => {
    const store = new StoppedJournals(1);
    store.time.advance(HOUR_MS);
    await store.serve(CONTROLLER, async (broker) => {
      await broker.change([{ do: 'create-queue', channel: on('q') }]);
      await send(broker, 'q', 'x');
      store.journals[CONTROLLER] = createMemoryJournal({ image: store.journals[CONTROLLER]!.image() });
    });
    const [groupedQueue] = groupedQueuesOf(await (await onMachine(store)).state(CONTROLLER));
    expect(groupedQueue?.nextSequence).toBeGreaterThan(HOUR_MS);
  });

  it('is refused if a partition of the cluster is not empty, or if a body is missing', async () => {
    const items = await (await machine()).export();
    const used = new StoppedJournals(3);
    await used.serve(2, (broker) => broker.change([{ do: 'create-queue', channel: on('q') }]));
    await expect(used.import(items)).rejects.toThrow(/not empty/);
    const lacking = new StoppedJournals(3);
    await expect(lacking.import(items.slice(0, -1))).rejects.toThrow(/the body of a message is missing/);
    expect(await lacking.journals[CONTROLLER]?.checkpoint()).toBeUndefined();
  });
});

describe('the export of a cluster whose partitions are behind the catalog', () => {
  it('holds what the catalog says', async () => {
    const store = await cluster(4);
    const record = async (name: string): Promise<ChannelRecord> => (await recordOf(store, 'queue', name))!;
    const put = (kind: ChannelKind, key: string, value: object) =>
      ({ do: 'put', kind: RECORD_KINDS[kind], key, value }) as const;
    const [fifo, twin, moved] = [await record('fifo'), await record('twin'), await record('moved')];
    const settings = { ...DEFAULT_QUEUE_SETTINGS, maxLength: 7 };
    await store.serve(CONTROLLER, (broker) =>
      broker.change([
        { do: 'remove', kind: RECORD_KINDS.queue, key: 'plain' },
        { do: 'remove', kind: RECORD_KINDS.log, key: 'topic' },
        put('queue', 'fifo', { ...fifo, incarnation: 'later' }),
        put('queue', 'twin', { ...twin, partition: (twin.partition % 3) + 1 }),
        put('queue', 'moved', { ...moved, settings }),
        put('queue', 'new', { partition: 2, incarnation: 'new', settings }),
        put('log', 'new', { partition: 9, incarnation: 'new', settings: { retentionCount: 5 } }),
      ]),
    );
    await (
      await onMachine(store)
    ).serve(CONTROLLER, (broker) => {
      const queues = broker.queues('').map((name) => {
        const { ready, lastSequence, settings } = broker.queueStats(name)!;
        return [name, ready, lastSequence, settings.maxLength];
      });
      // A receipt from the deleted queue must not match a message of the new queue with its name.
      expect(queues).toEqual([
        ['copies', 5, 5, 0],
        ['fifo', 0, 6, 0],
        ['idle', 0, 0, 0],
        ['moved', 2, 2, 7],
        ['new', 0, 0, 7],
        ['twin', 0, 1, 0],
      ]);
      expect(broker.logs('')).toEqual(['new', 'plain']);
      expect(broker.logStats(on('new'))?.settings.retentionCount).toBe(5);
      expect([...broker.records()].map(({ kind }) => kind)).toEqual(['test.things', FIRST_CHANNEL_ID.kind]);
      expect(broker.stats().messages).toBe(7);
      return Promise.resolve();
    });
  });
});
