import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { MemoryJournal } from '../journal/memory/index.ts';
import type { Broker } from './broker-api.ts';
import { openBroker } from './broker.ts';
import { channelName } from './channel-name.ts';
import { isEmpty, isInUse, lastUsedAt, roomIn } from './queue-state.ts';
import type { QueueSettings, Settlement } from './queue-types.ts';

const channel = channelName('q');
const source = channelName('source');
const log = channelName('log');
const body = Buffer.from('four');
const LEASE = { max: 1, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } } as const;

async function open(settings: Partial<QueueSettings> = {}) {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  onTestFinished(() => broker.close());
  await broker.change([
    { do: 'create-queue', channel, settings },
    { do: 'create-log', channel: log },
  ]);
  broker.setFanOut(log, [{ queue: channel }]);
  await broker.send([{ channel: source, body }], { form: 'send', createMissing: true });
  const acks = await broker.receive({ channel: source, ...LEASE });
  const options = { form: 'queue-transfer', allOrNothing: false, mayDrop: [], acks } as const;
  const transfers = [
    () => broker.send([{ channel, body }], options),
    () => broker.send([], { ...options, append: [{ channel: log, body }] }),
  ];
  return { broker, clock, transfers };
}

const leased = (settlement?: Settlement) => async (broker: Broker) => {
  await broker.send([{ channel, body }], { form: 'send' });
  const tokens = await broker.receive({ channel, ...LEASE });
  if (settlement !== undefined) await broker.settle({ tokens, settlement, durable: true });
};

describe.each<[string, (broker: Broker) => unknown]>([
  ['being written', (broker) => void broker.send([{ channel, body }], { form: 'send' })],
  ['ready', (broker) => broker.send([{ channel, body }], { form: 'send' })],
  ['delayed', (broker) => broker.send([{ channel, body, policy: { delayMs: 1000 } }], { form: 'send' })],
  ['in a group', (broker) => broker.send([{ channel: channelName('q.g.1'), body }], { form: 'send' })],
  ['leased', leased()],
  ['awaiting a retry', leased({ kind: 'nack', cause: 'failed', to: 'origin', delayMs: 1000 })],
  ['a held dead letter', leased({ kind: 'reject' })],
])('a message that is %s', (_, put) => {
  const settings = {
    subChannelMarks: ['.g.'],
    deadLetter: { target: { route: 'none:x' }, reasons: ['rejected'], atLeastOnce: true },
  } as const;

  it.each([true, false])('keeps its queue from being empty (durable: %s)', async (durable) => {
    const { broker } = await open({ ...settings, durable });
    expect(isEmpty(broker.queueStats(channel))).toBe(true);
    await put(broker);
    expect(isEmpty(broker.queueStats(channel))).toBe(false);
    await expect(broker.change([{ do: 'delete-queue', channel, ifEmpty: true }])).rejects.toThrow(
      'not empty',
    );
  });

  it.each([{ maxLength: 1 }, { maxLengthBytes: 7 }])(
    'leaves no room for a transfer under %o',
    async (limit) => {
      const { broker, transfers } = await open({ ...settings, ...limit });
      expect(roomIn(broker, channel)?.fits(body.length)).toBe(true);
      await put(broker);
      expect(roomIn(broker, channel)?.fits(body.length)).toBe(false);
      for (const transfer of transfers)
        await expect(transfer()).rejects.toMatchObject({ kind: 'limit', errorCode: 'no-room' });
      expect(broker.queueStats(source)?.inFlight).toBe(1);
      expect(broker.logStats(log)?.events).toBe(0);
    },
  );
});

it.each([{ maxLength: -1 }, { maxLengthBytes: 3 }])(
  'a transfer that can never fit %o is invalid',
  async (limit) => {
    for (const transfer of (await open(limit)).transfers)
      await expect(transfer()).rejects.toMatchObject({ kind: 'invalid-argument', errorCode: 'no-room' });
  },
);

it("a full queue dead-letters a topic's copy, but nothing of a transfer", async () => {
  const dead = channelName('dead');
  const deadLetter = { target: { channel: dead }, reasons: ['overflow'] } as const;
  const { broker, transfers } = await open({ maxLength: 1, overflow: 'reject-dead-letter', deadLetter });
  await broker.change([{ do: 'create-queue', channel: dead }]);
  await broker.append([1, 2, 3].map(() => ({ channel: log, body })));
  for (const transfer of transfers) await expect(transfer()).rejects.toThrow('is full');
  await broker.pendingDeadLetters(dead);
  expect([channel, dead].map((name) => broker.queueStats(name)?.ready)).toEqual([1, 2]);
});

it.each<[string, (broker: Broker) => () => void]>([
  [
    'a consumer',
    (broker) => {
      const ignore = (): void => undefined;
      const consumer = broker.consume({
        channel,
        ...LEASE,
        credit: 1,
        onDeliveries: ignore,
        onCancel: ignore,
      });
      return () => consumer.cancel();
    },
  ],
  [
    'a waiting receive',
    (broker) => {
      const wait = new AbortController();
      void broker.receive({ channel, ...LEASE, waitMs: 60_000, signal: wait.signal });
      return () => wait.abort();
    },
  ],
])('%s uses its queue until it ends', async (_, begin) => {
  const { broker, clock } = await open();
  const end = begin(broker);
  clock.advance(5000);
  expect(isInUse(broker, channel)).toBe(true);
  end();
  clock.advance(1000);
  expect(lastUsedAt(broker, channel, clock.now())).toBe(clock.now() - 1000);
});
