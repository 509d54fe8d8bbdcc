import { describe, expect, it, vi } from 'vitest';
import { silentLog } from '../../base/log.ts';
import { ManualClock } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { createMemoryJournal, type MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';
import { ENTRY_HEADER_BYTES } from '../ports/journal.ts';
import { LiveExtents } from '../records/live-extents.ts';
import { RecordType } from '../records/records.ts';

const LOG = 'topic' as ChannelName;
const QUEUES = Array.from({ length: 20 }, (_, i) => `subscription-${String(i)}` as ChannelName);
const EXTENT_BYTES = 64 * 1024;
const BODY_BYTES = 1000;

function open(journal: MemoryJournal, lastCheckpoint = (): boolean => true): Promise<OpenBroker> {
  const limits = { checkpointEveryBytes: 1e9, cleanBelowShare: 0.4 };
  return openBroker({ journal, clock: new ManualClock(), log: silentLog, limits, lastCheckpoint });
}

/** Events with a copy in each queue, and extents behind them that hold none of these. */
async function published(
  journal: MemoryJournal,
  bodyBytes = BODY_BYTES,
  lastCheckpoint?: () => boolean,
): Promise<OpenBroker> {
  const broker = await open(journal, lastCheckpoint);
  await broker.change([
    { do: 'create-log', channel: LOG },
    ...QUEUES.map((channel) => ({ do: 'create-queue', channel, settings: {} }) as const),
  ]);
  broker.setFanOut(
    LOG,
    QUEUES.map((queue) => ({ queue })),
  );
  for (let i = 0; i < 100; i++) await broker.append([{ channel: LOG, body: Buffer.alloc(bodyBytes, i) }]);
  return broker;
}

/** Takes all but two messages of each queue: 40 references to two bodies, which would be 60 % of an extent if each were one of its own. */
async function takeMost(broker: OpenBroker, left = 2): Promise<void> {
  for (const channel of QUEUES) {
    const tokens = await broker.receive({
      channel,
      max: 100,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 1e9 },
    });
    await broker.settle({
      tokens: [...tokens.slice(0, 10), ...tokens.slice(10 + left)],
      settlement: { kind: 'ack' },
      durable: true,
    });
  }
  await broker.change([{ do: 'delete-log', channel: LOG }]);
}

/** Sends and consumes messages until the earlier ones are several extents behind. */
async function passBy(broker: OpenBroker): Promise<void> {
  const channel = 'passing' as ChannelName;
  await broker.change([{ do: 'create-queue', channel, settings: {}, ifMissing: true }]);
  for (let i = 0; i < 200; i++)
    await broker.send([{ channel, body: Buffer.alloc(BODY_BYTES, i) }], { form: 'send' });
  await broker.receive({ channel, max: 200, waitMs: 0, dispatchMode: { kind: 'auto' } });
}

const extentsOf = (journal: MemoryJournal): number[] => [...journal.extents()];

describe('an extent with bodies that many subscriptions share', () => {
  it('is compacted and discarded when it is sparse', async () => {
    const journal = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    const broker = await published(journal);
    await takeMost(broker);
    await broker.checkpoint();
    await broker.checkpoint();
    expect(broker.stats().cleanedBytes).toBeGreaterThan(2 * BODY_BYTES);
    expect(broker.stats().cleanedBytes).toBeLessThan(3 * BODY_BYTES);
    expect(extentsOf(journal)).not.toContain(0);
  });

  it('is left to the next leader by a close without a checkpoint, because clients are waiting', async () => {
    const journal = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    const broker = await published(journal, BODY_BYTES, () => false);
    await takeMost(broker, 10);
    let closed: Promise<void> | undefined;
    const read = journal.read.bind(journal);
    vi.spyOn(journal, 'peek').mockReturnValue(undefined);
    const reads = vi.spyOn(journal, 'read').mockImplementation(async (...range) => {
      const bytes = await read(...range);
      closed ??= broker.close();
      await nextTurn();
      return bytes;
    });
    await broker.checkpoint();
    await closed;
    expect(reads).toHaveBeenCalledTimes(1);
  });

  it.each(['running', 'replayed'])('is compacted when the bodies were sent as copies: %s', async (how) => {
    let journal = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    let broker = await open(journal);
    await broker.change([{ do: 'create-log', channel: LOG }]);
    const ids: string[] = [];
    for (let i = 0; i < 100; i++) {
      const copyOf = { channel: LOG, body: Buffer.alloc(BODY_BYTES, i) };
      const copies = QUEUES.map((channel) => ({ ...copyOf, channel, copyOf }));
      const last = (await broker.send(copies, { form: 'send', createMissing: true })).at(-1);
      ids.push(last?.ok === true ? last.id : '');
    }
    if (how === 'replayed') broker = await open((journal = createMemoryJournal({ image: journal.image() })));
    for (const channel of QUEUES) {
      const seen = (await broker.peek(channel, 100)).map(({ message }) => [message.id, message.body[0]]);
      expect(seen).toEqual(ids.map((id, i) => [id, i]));
    }
    await takeMost(broker);
    await broker.checkpoint();
    await broker.checkpoint();
    expect(broker.stats().cleanedBytes).toBeLessThan(3 * BODY_BYTES);
    expect(extentsOf(journal)).not.toContain(0);
  });

  it('is compacted after a restart from a checkpoint', async () => {
    const before = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    const first = await published(before);
    await first.checkpoint();
    const journal = createMemoryJournal({ image: before.image() });
    const broker = await open(journal);
    await takeMost(broker);
    await broker.checkpoint();
    await broker.checkpoint();
    expect(broker.stats().cleanedBytes).toBeLessThan(3 * BODY_BYTES);
    expect(extentsOf(journal)).not.toContain(0);
    for (const channel of QUEUES) expect(broker.queueStats(channel)?.inFlight).toBe(2);
  });

  it('is compacted when its only body was copied to an extent that had just lost all others', async () => {
    const journal = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    const broker = await published(journal, 2 * BODY_BYTES);
    await takeMost(broker, 1);
    await passBy(broker);
    const channel = 'last' as ChannelName;
    await broker.send([{ channel, body: Buffer.alloc(1) }], { form: 'send', createMissing: true });
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    const tokens = await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
    const append = journal.append.bind(journal);
    let copies = -1;
    journal.append = (entry, synced) => {
      const position = append(entry, synced);
      if (entry[ENTRY_HEADER_BYTES] === RecordType.relocate && copies < 0) {
        copies = Math.floor(position / EXTENT_BYTES);
        void broker.settle({ tokens, settlement: { kind: 'ack' } });
      }
      return position;
    };
    await broker.checkpoint();
    expect(copies).toBeGreaterThan(0);
    await passBy(broker);
    await broker.checkpoint();
    await broker.checkpoint();
    expect(extentsOf(journal)).not.toContain(copies);
    for (const queue of QUEUES) expect(broker.queueStats(queue)?.inFlight).toBe(1);
  });

  it('is compacted when a crash followed the copying of its bodies', async () => {
    const before = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    const first = await published(before);
    await takeMost(first);
    await first.checkpoint();
    expect(first.stats().cleanedBytes).toBeGreaterThan(2 * BODY_BYTES);
    const copies = Math.floor(before.position / EXTENT_BYTES);
    const journal = createMemoryJournal({ image: before.image() });
    const broker = await open(journal);
    await passBy(broker);
    await broker.checkpoint();
    await broker.checkpoint();
    expect(extentsOf(journal)).not.toContain(copies);
    for (const channel of QUEUES) expect(broker.queueStats(channel)?.inFlight).toBe(2);
  });
});

describe('extents without shared bodies', () => {
  it('are known after a restart, and not scanned', async () => {
    const before = createMemoryJournal({ extentBytes: EXTENT_BYTES });
    const first = await open(before);
    const [channel] = QUEUES as [ChannelName];
    await first.change([{ do: 'create-queue', channel, settings: {} }]);
    for (let i = 0; i < 200; i++)
      await first.send([{ channel, body: Buffer.alloc(BODY_BYTES, i) }], { form: 'send' });
    await first.checkpoint();
    const looks = vi.spyOn(LiveExtents.prototype, 'unshare');
    const broker = await open(createMemoryJournal({ image: before.image() }));
    await broker.checkpoint();
    expect(looks).not.toHaveBeenCalled();
  });
});
