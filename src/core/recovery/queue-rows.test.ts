import { expect, it, onTestFinished, vi } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../broker.ts';
import { channelName, type ChannelName } from '../channel-name.ts';
import type { OutgoingMessage } from '../message.ts';
import { DedupTables } from './dedup-tables.ts';
import { PREPARED_QUEUES_MIN } from './queue-rows.ts';

const LEASE = { kind: 'lease', leaseMs: 60_000 } as const;
const body = Buffer.from('x');
const send = (broker: OpenBroker, message: Omit<OutgoingMessage, 'body'>) =>
  broker.send([{ body, ...message }], { form: 'send' });
const lease = (broker: OpenBroker, channel: ChannelName, max: number) =>
  broker.receive({ channel, max, waitMs: 0, dispatchMode: LEASE });

/** Each changes one queue with three messages, after its row has been prepared. */
const CHANGES: readonly ((broker: OpenBroker, channel: ChannelName) => Promise<unknown>)[] = [
  (broker, channel) => send(broker, { channel }),
  (broker, channel) => send(broker, { channel, priority: 1 }),
  (broker, channel) => send(broker, { channel, policy: { delayMs: 1000 } }),
  (broker, channel) => send(broker, { channel: channelName(`${channel}.g.a`) }),
  (broker, channel) => lease(broker, channel, 1),
  async (broker, channel) => {
    const tokens = await lease(broker, channel, 2);
    await broker.settle({
      tokens: tokens.slice(0, 1),
      settlement: { kind: 'nack', cause: 'failed', to: 'origin' },
    });
  },
  (broker, channel) => broker.change([{ do: 'update-queue', channel, settings: { maxLength: 9 } }]),
  (broker, channel) => broker.change([{ do: 'delete-queue', channel }]),
  (broker, channel) => broker.change([{ do: 'create-queue', channel: channelName(`${channel}-new`) }]),
];

it('encodes many queues over several turns, and has the changes that they get meanwhile', async () => {
  const open = async (journal: MemoryJournal) => {
    const broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog });
    onTestFinished(() => broker.close());
    return broker;
  };
  const journal = new MemoryJournal();
  const broker = await open(journal);
  const names = Array.from({ length: 2 * PREPARED_QUEUES_MIN }, (_, i) => channelName(`q${i}`));
  const settings = { maxPriority: 1, subChannelMarks: ['.g.'] };
  await broker.change(names.map((channel) => ({ do: 'create-queue', channel, settings })));
  for (let i = 0; i < 3; i++)
    await broker.send(
      names.map((channel) => ({ channel, body })),
      { form: 'send' },
    );
  await broker.checkpoint();
  const { checkpoints } = broker.stats();

  shortenSlices(0);
  // It is called once for each row that is encoded.
  const encoded = vi.spyOn(DedupTables.prototype, 'write').mock.calls;
  const written = broker.checkpoint();
  let mostInOneTurn = encoded.length;
  const turnsWhile = async (goesOn: () => boolean): Promise<void> => {
    while (goesOn()) {
      const before = encoded.length;
      await nextTurn();
      mostInOneTurn = Math.max(mostInOneTurn, encoded.length - before);
    }
  };
  await turnsWhile(() => encoded.length < 2 * CHANGES.length);
  const changes = Promise.all(CHANGES.map((change, i) => change(broker, names[2 * i]!)));
  await turnsWhile(() => broker.stats().checkpoints === checkpoints);
  await Promise.all([changes, written, broker.flush()]);
  expect(mostInOneTurn).toBeLessThanOrEqual(256);

  const next = await open(new MemoryJournal({ image: journal.crash() }));
  next.checkInvariants();
  const stateOf = (one: OpenBroker) =>
    [...one.channelNames('queue')].sort().map((name) => {
      const { ready, delayed, inFlight, settings: own } = one.queueStats(name)!;
      return [name, ready, delayed, inFlight, own.maxLength].join();
    });
  expect(stateOf(next)).toEqual(stateOf(broker));
});
