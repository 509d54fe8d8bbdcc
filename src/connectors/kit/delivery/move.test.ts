import { describe, expect, it, vi } from 'vitest';
import { message, named, Partitions } from '../../../../test/support/core/peer-brokers.ts';
import { applyOutcome } from './outcome.ts';

async function holding() {
  const partitions = await Partitions.open({});
  for (const name of ['source', 'open']) await partitions.queue(name, 1);
  await partitions.queue('refusing', 1, { maxLength: 1, overflow: 'reject' });
  await partitions.queue('dropping', 1, { maxLength: 1, overflow: 'drop-head' });
  const broker = partitions.at(1);
  await broker.send([message('source', 'new'), message('refusing', 'old'), message('dropping', 'old')], {
    form: 'send',
  });
  const take = (name: string) =>
    broker.receive({ channel: named(name), max: 9, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } });
  const deliveries = await take('source');
  const bodiesIn = async (name: string) =>
    (await take(name)).map((one) => Buffer.from(one.message.body).toString());
  const isHeld = () => broker.queueStats(named('source'))?.inFlight === 1;
  const endLease = () =>
    broker.settle({ tokens: deliveries, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
  return { broker, deliveries, bodiesIn, isHeld, endLease };
}

const FORMS = {
  overflow: { form: 'move', onlyAsLeader: true },
  wait: { form: 'queue-transfer', mayDrop: [] },
} as const;

describe('a move', () => {
  it.each([
    ['overflow', 'keep', 'refusing', { isHeld: true, open: [], target: ['old'] }],
    ['overflow', 'skip', 'refusing', { isHeld: false, open: ['new'], target: ['old'] }],
    ['overflow', 'keep', 'dropping', { isHeld: false, open: ['new'], target: ['new'] }],
    ['wait', 'skip', 'refusing', { isHeld: true, open: [], target: ['old'] }],
    ['wait', 'skip', 'dropping', { isHeld: true, open: [], target: ['old'] }],
  ] as const)(
    'with %s and %s treats a full, %s queue as it says',
    async (whenFull, whenRefused, target, expected) => {
      const { broker, deliveries, bodiesIn, isHeld } = await holding();
      const sends = [message('open', 'new'), message(target, 'new')];
      const failure = await broker
        .send(sends, { ...FORMS[whenFull], acks: deliveries, allOrNothing: whenRefused === 'keep' })
        .then(
          () => undefined,
          (error: unknown) => error,
        );
      expect(failure).toEqual(
        whenFull === 'wait' ? expect.objectContaining({ errorCode: 'no-room' }) : undefined,
      );
      expect({ isHeld: isHeld(), open: await bodiesIn('open'), target: await bodiesIn(target) }).toEqual(
        expected,
      );
    },
  );

  it.each(['overflow', 'wait'] as const)(
    'with %s stores nothing once its lease has ended',
    async (whenFull) => {
      const { broker, deliveries, bodiesIn, endLease } = await holding();
      await endLease();
      const moved = broker.send([message('open', 'new')], {
        ...FORMS[whenFull],
        acks: deliveries,
        allOrNothing: false,
      });
      await expect(moved).rejects.toMatchObject({ kind: 'lease-lost' });
      expect([await bodiesIn('open'), await bodiesIn('source')]).toEqual([[], ['new']]);
    },
  );
});

it('stores no dead letter for a message that is delivered again', async () => {
  const { broker, deliveries, bodiesIn, endLease } = await holding();
  await endLease();
  const decision = {
    kind: 'dead-letter',
    message: message('open', 'new'),
    onStored: vi.fn(),
    onRefused: vi.fn(),
  } as const;
  await applyOutcome(broker, deliveries, { kind: 'failed', policy: () => decision }, false);
  expect([await bodiesIn('open'), await bodiesIn('source')]).toEqual([[], ['new']]);
  expect(decision.onStored).not.toHaveBeenCalled();
});
