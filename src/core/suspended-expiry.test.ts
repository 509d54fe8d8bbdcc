import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { MemoryJournal } from '../journal/memory/index.ts';
import { openBroker } from './broker.ts';
import { channelName } from './channel-name.ts';
import type { Change } from './registry/types.ts';

const channel = channelName('orders');
const MINUTE = 60_000;

class SuspendableClock extends ManualClock {
  expirySuspendedAt: number | undefined;
  doubtMs = 0;
}

/** Stores one message, and opens the store again under a clock that is an hour ahead and unconfirmed. */
async function reopened(create: Change) {
  const journal = new MemoryJournal();
  const clock = new SuspendableClock();
  const first = await openBroker({ journal, clock, log: silentLog });
  await first.change([create]);
  const messages = [{ channel, body: Buffer.from('x'), dedupId: 'a' }];
  await (create.do === 'create-log' ? first.append(messages) : first.send(messages, { form: 'send' }));
  await first.close();
  clock.advance(60 * MINUTE);
  clock.expirySuspendedAt = clock.now();
  const broker = await openBroker({
    journal: new MemoryJournal({ image: journal.image() }),
    clock,
    log: silentLog,
  });
  onTestFinished(() => broker.close());
  const resume = (): void => {
    clock.expirySuspendedAt = undefined;
    clock.advance(MINUTE);
  };
  return { broker, clock, resume };
}

describe('while expiry is suspended', () => {
  it.each(['messageTtlMs', 'retentionMs'])(
    'a message outlives %s, and its lease still ends',
    async (limit) => {
      const { broker, clock, resume } = await reopened({
        do: 'create-queue',
        channel,
        settings: { [limit]: MINUTE },
      });
      clock.advance(MINUTE);
      expect(await broker.peek(channel, 1)).toHaveLength(1);
      const dispatchMode = { kind: 'lease', leaseMs: 1_000 } as const;
      expect(await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode })).toHaveLength(1);
      clock.advance(10 * MINUTE);
      expect(broker.queueStats(channel)?.ready).toBe(1);
      resume();
      expect(broker.queueStats(channel)?.ready).toBe(0);
    },
  );

  it('a log keeps its old events', async () => {
    const { broker, clock, resume } = await reopened({
      do: 'create-log',
      channel,
      settings: { retentionMs: MINUTE },
    });
    clock.advance(10 * MINUTE);
    expect(broker.logStats(channel)?.events).toBe(1);
    resume();
    expect(broker.logStats(channel)?.events).toBe(0);
  });

  it('a deduplication id lasts for one more window', async () => {
    const { broker, clock } = await reopened({
      do: 'create-queue',
      channel,
      settings: { dedupWindowMs: MINUTE },
    });
    clock.advance(MINUTE - 1);
    expect(broker.remembers(channel, 'a')).toBe(true);
    clock.advance(1);
    expect(broker.remembers(channel, 'a')).toBe(false);
  });
});

describe('a lease that was granted by a clock which may be ahead', () => {
  it.each(['granted', 'extended', 'in a checkpoint'])(
    'ends in time under the right clock: %s',
    async (how) => {
      const clock = new ManualClock();
      const guess = new SuspendableClock(clock.now() + 120 * MINUTE);
      guess.doubtMs = 120 * MINUTE;
      const journal = new MemoryJournal();
      const first = await openBroker({ journal, clock: guess, log: silentLog });
      onTestFinished(() => first.close());
      await first.change([{ do: 'create-queue', channel }]);
      await first.send([{ channel, body: Buffer.from('x') }], { form: 'send' });
      const dispatchMode = { kind: 'lease', leaseMs: MINUTE } as const;
      const tokens = await first.receive({ channel, max: 1, waitMs: 0, dispatchMode });
      if (how === 'extended') await first.settle({ tokens, settlement: { kind: 'extend', leaseMs: MINUTE } });
      if (how === 'in a checkpoint') await first.checkpoint();
      await first.flush();
      const next = await openBroker({
        journal: new MemoryJournal({ image: journal.image() }),
        clock,
        log: silentLog,
      });
      onTestFinished(() => next.close());
      clock.advance(MINUTE - 1);
      expect(next.queueStats(channel)?.ready).toBe(0);
      clock.advance(1_000);
      expect(next.queueStats(channel)?.ready).toBe(1);
    },
  );
});
