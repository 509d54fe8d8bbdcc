import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import { channelName } from '../channel-name.ts';

it.each([3, 100])(
  'the first sequence is the lowest that is ready in any of %i message groups',
  async (count) => {
    const broker = await openBroker({
      journal: new MemoryJournal(),
      clock: new ManualClock(),
      log: silentLog,
    });
    const channel = channelName('q');
    await broker.change([{ do: 'create-queue', channel, settings: { subChannelMarks: ['.g.'] } }]);
    await broker.send(
      Array.from({ length: count }, (_, i) => ({ channel: channelName(`q.g.${i}`), body: Buffer.from('x') })),
      { form: 'send' },
    );
    await broker.receive({
      channel: channelName('q.g.0'),
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 1000 },
    });
    expect({ ...broker.queueStats(channel) }).toMatchObject({ firstSequence: 2, lastSequence: count });
  },
);

describe('counts', () => {
  const source = channelName('source');
  const target = channelName('target');
  const other = channelName('other');
  const body = Buffer.from('x');
  const RECEIVE = {
    channel: source,
    max: 1,
    waitMs: 0,
    dispatchMode: { kind: 'lease', leaseMs: 1000 },
  } as const;

  async function start() {
    const journal = new MemoryJournal();
    const broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog });
    const deadLetter = { target: { channel: target }, reasons: ['rejected'] } as const;
    await broker.change([
      { do: 'create-queue', channel: target },
      { do: 'create-queue', channel: other },
      { do: 'create-queue', channel: source, settings: { deadLetter } },
    ]);
    await broker.send([{ channel: source, body }], { form: 'send' });
    return { broker, journal };
  }

  it.each(['dead letter', 'move'])(
    'include a %s that was being written, for which nothing else waits',
    async (kind) => {
      const { broker, journal } = await start();
      const tokens = await broker.receive(RECEIVE);
      journal.faults.holdCommits = true;
      if (kind === 'move')
        void broker.send([{ channel: target, body }], {
          form: 'move',
          allOrNothing: false,
          onlyAsLeader: false,
          acks: tokens,
        });
      else await broker.settle({ tokens, settlement: { kind: 'reject' } });
      expect(broker.refresh([other])).toBeUndefined();
      expect(broker.refresh([target], { waitsForLeader: true, skipsWrites: true })).toBeUndefined();
      const counted = Promise.resolve(broker.refresh([other, target])).then(
        () => broker.queueStats(target)?.ready,
      );
      await nextTurn();
      journal.faults.holdCommits = false;
      await journal.flush();
      expect(await counted).toBe(1);
      expect(broker.refresh([target])).toBeUndefined();
    },
  );

  it('include a message whose body is being read for a receiver', async () => {
    const { broker, journal } = await start();
    vi.spyOn(journal, 'peek').mockReturnValue(undefined);
    const receiving = broker.receive(RECEIVE);
    expect(broker.queueStats(source)).toMatchObject({ ready: 0, inFlight: 1, delivered: 0 });
    await receiving;
    expect(broker.queueStats(source)).toMatchObject({ ready: 0, inFlight: 1, delivered: 1 });
  });
});
