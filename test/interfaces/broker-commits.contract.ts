import { describe, expect, it } from 'vitest';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { PARKED, type CommittedSettlement } from '../../src/core/commit-types.ts';
import type { Delivery } from '../../src/core/queue-types.ts';
import { dead, message, on, queue, text, type Fixture } from './broker-fixture.ts';

const LEASE = { kind: 'lease', leaseMs: 1000 } as const;
const DEAD_LETTER = { target: { channel: dead }, reasons: ['rejected', 'max-receives', 'expired'] } as const;

/** Every message as `state body`, in sequence order. */
export async function everything(f: Fixture, channel: ChannelName = queue): Promise<string[]> {
  const select = { state: 'any', after: 0 } as const;
  const { messages } = await f.broker.browse({ channel, select, max: 100, maxBytes: Infinity });
  return messages.map((one) => `${one.delayedTo === PARKED ? 'parked ' : ''}${one.state} ${text(one)}`);
}

export function commitsContract(f: Fixture): void {
  const settle = (token: Delivery | undefined, outcome: CommittedSettlement['outcome'], body?: string) =>
    f.broker.commit({
      settlements: [
        {
          token: token!,
          outcome,
          cause: 'failed',
          replacement: body === undefined ? undefined : message(body),
        },
      ],
    });
  const unpark = (...sequences: number[]): Promise<readonly Delivery[]> =>
    f.broker.receiveParked({ channel: queue, sequences, dispatchMode: LEASE });

  describe('commits', () => {
    it('settles, cancels and sends together, with delays, duplicates and copies', async () => {
      const targets = ['a', 'b', 'c', 'd'].map(on);
      for (const channel of [queue, ...targets]) await f.create(channel, { dedupWindowMs: 60_000 });
      await f.broker.send([message('1'), message('later', { policy: { delayMs: 5000 } })], { form: 'send' });
      const [token] = await f.receive();
      const original = message('copied', { channel: targets[0]! });
      const sends = [
        original,
        ...targets.slice(1).map((channel) => ({ ...original, channel, copyOf: original })),
        ...targets.flatMap((channel) => [1, 2].map(() => message('once', { channel, dedupId: 'x' }))),
        ...targets.map((channel) => message('delayed', { channel, policy: { delayMs: 5000 } })),
      ];
      const settlements = [{ token: token!, outcome: 'ack' }] as const;
      const { sent } = await f.broker.commit({
        settlements,
        sends,
        cancellations: [{ channel: queue, sequence: 2 }],
      });
      expect(sent.map(({ channel }) => channel)).toEqual(sends.map(({ channel }) => channel));
      f.broker = await f.harness.crash();
      expect(await everything(f)).toEqual([]);
      for (const channel of targets)
        expect(await everything(f, channel)).toEqual(['ready copied', 'ready once', 'delayed delayed']);
    });

    it('changes nothing if any part is refused', async () => {
      await f.create(queue);
      await f.send('1', '2');
      const [token] = await f.receive({ max: 1 });
      const ack = { token: token!, outcome: 'ack' } as const;
      const good = { settlements: [ack], sends: [message('3')] };
      const refused = [
        [
          'lease-lost',
          { settlements: [ack, { ...ack, token: { channel: queue, sequence: 2, attempt: 1 } }] },
        ],
        ['invalid-argument', { settlements: [ack, ack] }],
        ['not-found', { sends: [message('3'), message('4', { channel: on('nowhere') })] }],
        ['not-found', { cancellations: [{ channel: queue, sequence: 2 }] }],
        ['lease-lost', { states: [{ lock: { queue, group: queue, id: '' }, bytes: undefined }] }],
      ] as const;
      for (const [kind, change] of refused)
        await expect(f.broker.commit({ ...good, ...change })).rejects.toMatchObject({ kind });
      expect(await everything(f)).toEqual(['in-flight 1', 'ready 2']);
    });

    it.each([true, false])('replaces the content of a returned message (durable: %s)', async (durable) => {
      await f.create(queue, { durable });
      await f.send('1', '2');
      const [first] = await f.receive({ max: 1 });
      await settle(first, 'nack', 'changed');
      if (durable) f.broker = await f.harness.crash();
      const [again, second] = await f.receive();
      expect([text(again!), text(second!)]).toEqual(['changed', '2']);
      expect(again).toMatchObject({
        sequence: first!.sequence,
        enqueuedAt: first!.enqueuedAt,
        receiveCount: 2,
      });
    });

    it('dead-letters the new content, after a rejection and at the delivery limit', async () => {
      await f.create(dead);
      const seen: string[] = [];
      f.broker.registerRouter('test', (_, letter) => {
        seen.push(`${letter.reason} ${text(letter)}`);
        return [{ channel: dead }];
      });
      await f.create(queue, {
        deadLetter: { ...DEAD_LETTER, target: { route: 'test:' }, maxReceiveCount: 1 },
      });
      await f.send('1', '2');
      const [one, two] = await f.receive();
      await settle(one, 'reject', 'one');
      await settle(two, 'nack', 'two');
      expect(seen).toEqual(['rejected one', 'max-receives two']);
      f.broker = await f.harness.crash();
      expect([await everything(f), await everything(f, dead)]).toEqual([[], ['ready one', 'ready two']]);
    });

    it('keeps a parked message for a receive by sequence, through nacks, ended leases and restarts', async () => {
      await f.create(queue, { backoff: { minMs: 10, maxMs: 10 } });
      await f.send('1', '2', '3');
      const [one, two] = await f.receive({ max: 2 });
      await settle(one, 'park', 'one');
      await f.broker.checkpoint();
      await settle(two, 'park');
      f.broker = await f.harness.crash();
      await f.broker.refresh([queue]);
      expect(f.broker.queueStats(queue)).toMatchObject({ ready: 1, delayed: 2, parked: 2 });
      for (const other of [3, 4]) await expect(unpark(1, other)).rejects.toMatchObject({ kind: 'not-found' });
      const taken = await unpark(2, 1);
      expect(taken.map(text)).toEqual(['2', 'one']);
      expect(taken[0]).toMatchObject({ receiveCount: 2, delayedTo: PARKED });
      await expect(unpark(1)).rejects.toMatchObject({ kind: 'not-found' });
      await f.broker.settle({
        tokens: [taken[0]!],
        settlement: { kind: 'nack', cause: 'failed', to: 'tail', delayMs: 5 },
      });
      f.harness.clock.advance(1100);
      expect(await everything(f)).toEqual(['parked delayed one', 'parked delayed 2', 'ready 3']);
      await f.broker.settle({ tokens: await unpark(1), settlement: { kind: 'ack' } });
      await f.broker.receiveParked({ channel: queue, sequences: [2], dispatchMode: { kind: 'auto' } });
      expect(await everything(f)).toEqual(['ready 3']);
    });

    it('expires a parked message only when it is asked for', async () => {
      await f.create(dead);
      await f.create(queue, { messageTtlMs: 500, deadLetter: DEAD_LETTER });
      await f.send('1');
      await settle((await f.receive())[0], 'park');
      f.harness.clock.advance(1000);
      expect(await everything(f)).toEqual(['parked delayed 1']);
      await expect(unpark(1)).rejects.toMatchObject({ kind: 'not-found' });
      await f.broker.pendingDeadLetters(dead);
      expect([await everything(f), await everything(f, dead)]).toEqual([[], ['ready 1']]);
    });
  });
}
