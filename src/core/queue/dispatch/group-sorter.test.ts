import { expect, it, onTestFinished } from 'vitest';
import { shortenSlices } from '../../../../test/support/core/short-slices.ts';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { MemoryJournal, type MemoryJournalOptions } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import { channelName } from '../../channel-name.ts';
import { BrokerError } from '../../errors.ts';
import { NO_TAGS, type Translator } from '../../message.ts';
import type { Delivery, QueueSettings, ReceiveRequest } from '../../queue-types.ts';
import { GROUPS_AHEAD_MAX } from './group-sorter.ts';

const channel = channelName('q');
const groupKey = { protocol: 'test', defaultKey: '' };
/** The message `a-1` is in group `a`. */
const TRANSLATOR: Translator = Object.assign(() => ({ tags: NO_TAGS }), {
  groupKeyOf: ({ id }: { id: string }) => id.split('-')[0],
});
const idsOf = (deliveries: readonly Pick<Delivery, 'message'>[]) =>
  deliveries.map(({ message }) => message.id);
const numbered = (count: number, idOf: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => idOf(i));

async function start(settings: Partial<QueueSettings> = {}, options: MemoryJournalOptions = {}) {
  const clock = new ManualClock();
  const journal = new MemoryJournal(options);
  const broker = await openBroker({ journal, clock, log: silentLog });
  onTestFinished(() => broker.close());
  await broker.change([{ do: 'create-queue', channel, settings: { groupKey, ...settings } }]);
  return {
    broker,
    clock,
    journal,
    register: () => broker.registerTranslator('test', TRANSLATOR),
    send: async (ids: readonly string[]) => {
      for (let i = 0; i < ids.length; i += 1000)
        await broker.send(
          ids.slice(i, i + 1000).map((id) => ({ channel, id, body: Buffer.from(id) })),
          { form: 'send' },
        );
    },
    take: (max: number, more: Partial<ReceiveRequest> = {}) =>
      broker.receive({ channel, max, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 }, ...more }),
  };
}

it('keeps all messages in one group until the translator has been registered', async () => {
  const { send, take, register } = await start();
  await send(['a-1', 'a-2', 'b-1']);
  expect(idsOf(await take(9))).toEqual(['a-1']);
  register();
  expect(idsOf(await take(9))).toEqual(['b-1']);
});

it('shows the oldest messages to a peek, whatever their groups', async () => {
  const { broker, send, take, register } = await start();
  register();
  await send(['a-1', 'b-1', 'c-1', 'a-2', 'b-2', 'a-3']);
  expect(idsOf(await take(2))).toEqual(['a-1', 'b-1']);
  await send(['d-1']);
  expect(idsOf(await broker.peek(channel, 9))).toEqual(['c-1', 'a-2', 'b-2', 'a-3', 'd-1']);
});

it('lets a receive that does not wait see behind a long group on disk', async () => {
  shortenSlices(1);
  const { send, take, register } = await start({}, { peekBytesMax: 5000 });
  register();
  await send([...numbered(2000, (i) => `a-${i}`), 'b-1']);
  expect(idsOf(await take(1))).toEqual(['a-0']);
  expect(idsOf(await take(1))).toEqual(['b-1']);
  expect(await take(1)).toEqual([]);
});

it('delivers nothing out of order when a key cannot be read at first', async () => {
  const { send, take, register, journal, clock } = await start({}, { peekBytesMax: 0 });
  register();
  await send(['a-1', 'a-2']);
  journal.faults.failNextRead = new BrokerError('unavailable', 'The disk does not answer');
  const taking = take(9);
  await expect.poll(() => journal.faults.failNextRead).toBeUndefined();
  await new Promise(setImmediate);
  clock.advance(1000);
  expect(idsOf(await taking)).toEqual(['a-1']);
});

it('forms a bounded number of groups ahead, except for a selector', async () => {
  const { broker, send, take, register } = await start();
  register();
  await send(numbered(GROUPS_AHEAD_MAX + 500, (i) => `k${i}-1`));
  const groups = () => broker.queueStats(channel)!.subChannels;
  await expect.poll(async () => (await take(1)).length + groups()).toBeGreaterThan(GROUPS_AHEAD_MAX);
  expect(groups()).toBeLessThan(GROUPS_AHEAD_MAX + 400);
  await take(1, { selector: () => true });
  await expect.poll(groups).toBe(GROUPS_AHEAD_MAX + 500);
});

it('returns a backlog to its order when the groups are turned off', async () => {
  shortenSlices(1);
  const { broker, send, take, register } = await start();
  register();
  const ids = numbered(2000, (i) => `k${i % 7}-${i}`);
  await send(ids);
  const [first] = await take(1);
  await broker.inspect({ channel });
  await broker.change([{ do: 'update-queue', channel, settings: { groupKey: undefined } }]);
  expect(idsOf([first!, ...(await take(5000))])).toEqual(ids);
  expect(broker.queueStats(channel)!.subChannels).toBe(0);
});

it('drops the oldest message of all groups at a limit on bytes', async () => {
  const { broker, send, take, register } = await start({ maxLengthBytes: 9 });
  register();
  await send(['a-1', 'b-1', 'b-2']);
  await take(2);
  await send(['a-2', 'b-3']);
  await take(1);
  await send(['a-3', 'c-1']);
  expect(idsOf(await broker.peek(channel, 9)).sort()).toEqual(['a-3', 'b-3', 'c-1']);
});

it('keeps a message first in its group when it is released to the tail', async () => {
  const { broker, send, take, register } = await start();
  register();
  await send(['a-1', 'a-2']);
  await broker.settle({ tokens: await take(1), settlement: { kind: 'nack', cause: 'failed', to: 'tail' } });
  expect(idsOf(await take(9))).toEqual(['a-1']);
});
