import { describe, expect, it, onTestFinished } from 'vitest';
import { RecordingLog } from '../../../test/support/core/disk-store.ts';
import { ManualClock } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../broker.ts';
import { channelName, type ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import type { DeadLetterSettings, Delivery } from '../queue-types.ts';

const SOURCE = channelName('source');
const TARGET = channelName('target');
const ALIAS = channelName('alias');
const TRANSFER = { form: 'queue-transfer', allOrNothing: true, mayDrop: [] } as const;

const copyFor = (channel: ChannelName) => [{ channel, body: Buffer.from('m') }];
const requeue = (broker: OpenBroker, held: Delivery) =>
  broker.settle({ tokens: [held], settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });

interface Way {
  readonly toLog?: true;
  readonly deadLetter?: (to: ChannelName) => Pick<DeadLetterSettings, 'target' | 'inOrder'>;
  readonly run: (broker: OpenBroker, held: Delivery, to: ChannelName) => Promise<unknown>;
}

/** Every way in which the core removes a message and stores it in another channel. */
const WAYS: Record<string, Way> = {
  'a transfer': {
    run: (broker, held, to) => broker.send(copyFor(to), { ...TRANSFER, acks: [held] }),
  },
  'a transfer to a log': {
    toLog: true,
    run: (broker, held, to) => broker.send([], { ...TRANSFER, acks: [held], append: copyFor(to) }),
  },
  'a send with an acknowledgement': {
    run: (broker, held, to) =>
      broker.send(copyFor(to), { form: 'move', allOrNothing: true, onlyAsLeader: false, acks: [held] }),
  },
  'a commit': {
    run: (broker, token, to) =>
      broker.commit({ settlements: [{ token, outcome: 'ack' }], sends: copyFor(to) }),
  },
  'a settlement that moves': {
    run: (broker, held, channel) => broker.settle({ tokens: [held], settlement: { kind: 'move', channel } }),
  },
  'a take': {
    async run(broker, held, to) {
      await requeue(broker, held);
      const { sequence, enqueuedAt } = held;
      return broker.take({ channel: SOURCE, orders: [{ sequence, enqueuedAt, to }], reason: '', client: '' });
    },
  },
  'a dead letter that creates its queue': {
    deadLetter: (channel) => ({ target: { channel } }),
    run: requeue,
  },
  'a dead letter that needs its queue': {
    deadLetter: (channel) => ({ target: { channel }, inOrder: true }),
    run: requeue,
  },
  'a dead letter that is routed to a log': {
    toLog: true,
    deadLetter: () => ({ target: { route: 'log:' } }),
    run: requeue,
  },
};

async function open(journal: MemoryJournal): Promise<OpenBroker> {
  const broker = await openBroker({ journal, clock: new ManualClock(), log: new RecordingLog() });
  broker.registerRouter('log', () => [{ channel: TARGET, toLog: true }]);
  onTestFinished(() => broker.close());
  return broker;
}

const countIn = (broker: OpenBroker): number =>
  broker.stats().messages + (broker.logStats(TARGET)?.events ?? 0);

describe.each(Object.entries(WAYS))('%s, whose target is being deleted', (_, { toLog, deadLetter, run }) => {
  const names = toLog ? [TARGET, ALIAS] : [TARGET, ALIAS, channelName('target/group')];

  it.each(names.flatMap((to) => ['succeeds', 'fails'].map((end) => [to, end] as const)))(
    'leaves exactly one message if it goes to %s, and the deletion %s',
    async (to, end) => {
      const journal = new MemoryJournal();
      const broker = await open(journal);
      const settings = deadLetter && {
        deadLetter: { ...deadLetter(to), maxReceiveCount: 1, reasons: ['max-receives'] as const },
      };
      await broker.change([
        { do: 'create-queue', channel: SOURCE, settings: settings ?? {} },
        toLog
          ? { do: 'create-log', channel: TARGET }
          : { do: 'create-queue', channel: TARGET, settings: { subChannelMarks: ['/'] } },
      ]);
      await broker.change([{ do: 'set-alias', alias: ALIAS, channel: TARGET }]);
      await broker.send(copyFor(SOURCE), { form: 'send' });
      const dispatchMode = { kind: 'lease', leaseMs: 60_000 } as const;
      const [held] = await broker.receive({ channel: SOURCE, max: 1, waitMs: 0, dispatchMode });
      await broker.flush();

      journal.faults.holdCommits = true;
      const deleting = broker.change([
        { do: toLog ? 'delete-log' : 'delete-queue', channel: TARGET, ifEmpty: true },
      ]);
      await nextTurn();
      const ended = Promise.allSettled([deleting, run(broker, held!, to)]);
      await nextTurn();
      if (end === 'fails') journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
      journal.faults.holdCommits = false;
      journal.commit();
      expect((await ended)[0].status).toBe(end === 'fails' ? 'rejected' : 'fulfilled');
      await nextTurn();
      await broker.flush();

      expect(countIn(broker)).toBe(1);
      expect(countIn(await open(new MemoryJournal({ image: journal.image() })))).toBe(1);
    },
  );
});
