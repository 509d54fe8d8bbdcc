import { describe, expect, it } from 'vitest';
import type { OutgoingMessage } from '../../src/core/message.ts';
import type { Delivery, LeaseToken } from '../../src/core/queue-types.ts';
import type { BrokerHarness } from './broker-fixture.ts';
import { dead, Fixture, log, message, on, queue, text } from './broker-fixture.ts';
import { batchesContract } from './broker-batches.contract.ts';
import { commitsContract } from './broker-commits.contract.ts';
import { limitsContract } from './broker-limits.contract.ts';
import { consumersContract } from './broker-consumers.contract.ts';
import { orderContract } from './broker-order.contract.ts';
import { locksContract } from './broker-locks.contract.ts';
import { stateContract } from './broker-state.contract.ts';

/** What the Broker facade promises its connectors, whatever journal and partition stand behind it. */
export function brokerContract(name: string, factory: () => Promise<BrokerHarness>): void {
  describe(`broker contract: ${name}`, () => {
    const f = new Fixture(factory);

    describe('queues', () => {
      it('returns the sent messages complete and in order', async () => {
        await f.create(queue);
        const tags = new Map([
          ['__proto__', 'x'],
          ['ключ', ''],
        ]);
        const whole = {
          id: 'own',
          clientId: 'me',
          metadata: 'm',
          tags,
          origin: { protocol: 'p', bytes: Buffer.from([0, 255]) },
        };
        const [first] = await f.broker.send([message('1', whole), message('2')], { form: 'send' });
        expect(first).toMatchObject({ ok: true, channel: queue, id: 'own', sequence: 1, duplicate: false });
        const [one, two] = await f.receive();
        expect(one?.message).toMatchObject({ id: 'own', hasOwnId: true, clientId: 'me', metadata: 'm' });
        expect(one?.message.tags).toEqual(tags);
        expect(Buffer.from(one!.message.origin!.bytes)).toEqual(Buffer.from([0, 255]));
        expect(text(two!)).toBe('2');
        expect(two?.message.hasOwnId).toBe(false);
        expect(two).toMatchObject({ sequence: 2, receiveCount: 1, redelivered: false, reRoutedFrom: '' });
      });

      it('refuses a message for a missing queue and stores the others, or none when asked', async () => {
        await f.create(queue);
        const batch = [message('1'), message('2', { channel: on('nowhere') })];
        const some = await f.broker.send(batch, { form: 'send' });
        expect(some.map((outcome) => outcome.ok)).toEqual([true, false]);
        const none = await f.broker.send(batch, { form: 'send', allOrNothing: true });
        expect(none.map((outcome) => outcome.ok)).toEqual([false, false]);
        expect(await f.ready()).toEqual(['1']);
        await f.broker.send(batch, { form: 'send', createMissing: true });
        expect(f.broker.queues('')).toEqual(['nowhere', queue]);
      });

      it('lets a late holder acknowledge a message that is not leased now, whoever had it since', async () => {
        await f.create(queue);
        await f.send('1', '2');
        const lease = { dispatchMode: { kind: 'lease', leaseMs: 1000 } } as const;
        const late = async (token: LeaseToken | undefined): Promise<readonly number[]> =>
          (await f.broker.settle({ tokens: [token!], settlement: { kind: 'ack' }, late: true })).refused;
        const [one, two] = await f.receive(lease);
        f.harness.clock.advance(1100);
        expect((await f.broker.settle({ tokens: [one!], settlement: { kind: 'ack' } })).refused).toEqual([0]);
        expect(await late(one)).toEqual([]);
        expect(await late(one)).toEqual([0]);
        expect(await f.receive(lease)).toMatchObject([{ receiveCount: 2 }]);
        expect(await late(two)).toEqual([0]);
        f.harness.clock.advance(1100);
        expect(await f.receive(lease)).toMatchObject([{ receiveCount: 3 }]);
        f.harness.clock.advance(1100);
        expect(await f.ready()).toEqual(['2']);
        expect(await late(two)).toEqual([]);
        expect(await late(two)).toEqual([0]);
        expect(await f.ready()).toEqual([]);
      });

      it("does not let a late holder acknowledge another queue's message with the same number and slot", async () => {
        const other = on('other');
        await f.create(queue);
        await f.create(other);
        await f.send('1');
        const [token] = await f.receive({ dispatchMode: { kind: 'lease', leaseMs: 1000 } });
        f.harness.clock.advance(1100);
        await f.broker.send([message('first', { channel: other })], { form: 'send' });
        // By now the message is at the tail with its queue's second sequence number. It is acknowledged here.
        const again = await f.receive();
        await f.broker.settle({ tokens: again, settlement: { kind: 'ack' } });
        await f.broker.send([message('second', { channel: other })], { form: 'send' });
        const settled = await f.broker.settle({ tokens: [token!], settlement: { kind: 'ack' }, late: true });
        expect(settled.refused).toEqual([0]);
        expect(f.broker.queueStats(other)).toMatchObject({ ready: 2 });
      });

      it('leases a message to one holder, redelivers it when the lease ends, and removes it when it is acknowledged', async () => {
        await f.create(queue);
        await f.send('1');
        const [first] = await f.receive({ dispatchMode: { kind: 'lease', leaseMs: 1000 } });
        expect(await f.receive()).toEqual([]);
        f.harness.clock.advance(1100);
        const [second] = await f.receive();
        expect(second).toMatchObject({ receiveCount: 2, redelivered: true });
        expect((await f.broker.settle({ tokens: [first!], settlement: { kind: 'ack' } })).refused).toEqual([
          0,
        ]);
        expect(f.broker.holds(second!)).toBe(true);
        const settled = await f.broker.settle({
          tokens: [second!],
          settlement: { kind: 'ack' },
          durable: true,
        });
        expect(settled.refused).toEqual([]);
        expect(f.broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
      });

      it('requeues a message in its old place or at the tail, counted or not, immediately or later', async () => {
        await f.create(queue);
        await f.send('1', '2', '3');
        const take = async (): Promise<Delivery> => (await f.receive({ max: 1 }))[0]!;
        await f.broker.settle({
          tokens: [await take()],
          settlement: { kind: 'nack', cause: 'failed', to: 'origin' },
        });
        expect(await f.ready()).toEqual(['1', '2', '3']);
        const first = await take();
        f.harness.clock.advance(100);
        await f.broker.settle({ tokens: [first], settlement: { kind: 'nack', cause: 'failed', to: 'tail' } });
        expect(await f.ready()).toEqual(['2', '3', '1']);
        // At the tail, but its retention still counts from when it was sent.
        const peeked = await f.broker.peek(queue, 3);
        expect(peeked[2]?.enqueuedAt).toBe(first.enqueuedAt);
        const uncounted = await take();
        await f.broker.settle({
          tokens: [uncounted],
          settlement: { kind: 'nack', to: 'origin', cause: 'recalled' },
        });
        const again = await take();
        expect([text(again), again.receiveCount]).toEqual(['2', 1]);
        // The count is the same, but it is a different lease.
        expect(f.broker.holds(uncounted)).toBe(false);
        await f.broker.settle({
          tokens: [again],
          settlement: { kind: 'nack', cause: 'failed', to: 'origin', delayMs: 500 },
        });
        expect(f.broker.queueStats(queue)).toMatchObject({ ready: 2, delayed: 1, inFlight: 0 });
        f.harness.clock.advance(600);
        expect(await f.ready()).toEqual(['2', '3', '1']);
      });

      it('dead-letters after the last delivery, with its origin named, and moves on request', async () => {
        await f.create(queue, {
          deadLetter: { target: { channel: dead }, maxReceiveCount: 1, reasons: ['max-receives'] },
        });
        await f.create(dead);
        await f.send('1', '2');
        const deliveries = await f.receive();
        await f.broker.settle({
          tokens: [deliveries[0]!],
          settlement: { kind: 'nack', cause: 'failed', to: 'tail' },
        });
        await f.broker.settle({
          tokens: [deliveries[1]!],
          settlement: { kind: 'move', channel: dead },
          durable: true,
        });
        const letters = await f.receive({ channel: dead });
        expect(letters.map((d) => [text(d), d.reRoutedFrom, d.receiveCount])).toEqual([
          ['1', queue, 1],
          ['2', queue, 1],
        ]);
        expect(f.broker.queueStats(queue)).toMatchObject({ ready: 0, inFlight: 0, deadLettered: 1 });
      });

      it('takes rejected, expired and overflowing messages where a route says', async () => {
        f.broker.registerRouter('test', (rest, letter) => [
          { channel: dead, originBytes: Buffer.from(`${rest}:${letter.reason}`) },
        ]);
        await f.create(dead);
        const target = { route: 'test:somewhere' };
        await f.create(queue, {
          maxLength: 1,
          deadLetter: { target, reasons: ['rejected', 'expired', 'overflow'] },
        });
        const origin = { protocol: 'p', bytes: Buffer.from('was') };
        await f.broker.send(
          [message('1', { origin }), message('2', { origin, policy: { expirationMs: 100 } })],
          { form: 'send' },
        );
        f.harness.clock.advance(200);
        await f.broker.send([message('3', { origin })], { form: 'send' });
        const [third] = await f.receive();
        await f.broker.settle({ tokens: [third!], settlement: { kind: 'reject' }, durable: true });
        const letters = (await f.receive({ channel: dead })).map((d) =>
          Buffer.from(d.message.origin!.bytes).toString(),
        );
        expect(letters).toEqual(['somewhere:overflow', 'somewhere:expired', 'somewhere:rejected']);
      });

      it('keeps a dead letter whose router is not registered yet', async () => {
        await f.create(dead);
        await f.create(queue, { deadLetter: { target: { route: 'late:x' }, reasons: ['expired'] } });
        await f.broker.send([message('1', { policy: { expirationMs: 100 } })], { form: 'send' });
        f.harness.clock.advance(200);
        expect(f.broker.stats().messages).toBe(1);
        f.broker.registerRouter('late', () => [{ channel: dead }]);
        f.harness.clock.advance(2000);
        expect((await f.receive({ channel: dead, waitMs: 1000 })).map(text)).toEqual(['1']);
      });

      it('answers a second message with the same dedup id as the first, within the window', async () => {
        await f.create(queue, { dedupWindowMs: 1000 });
        const [first] = await f.broker.send([message('1', { dedupId: 'x' })], { form: 'send' });
        const [second] = await f.broker.send([message('2', { dedupId: 'x' })], { form: 'send' });
        expect(second).toMatchObject({
          ok: true,
          duplicate: true,
          sequence: (first as { sequence: number }).sequence,
        });
        f.harness.clock.advance(1000);
        await f.broker.send([message('3', { dedupId: 'x' })], { form: 'send' });
        expect(await f.ready()).toEqual(['1', '3']);
      });

      it('delays, expires and orders by priority', async () => {
        await f.create(queue, { maxPriority: 9 });
        await f.broker.send(
          [
            message('late', { policy: { delayMs: 500 } }),
            message('short', { policy: { expirationMs: 100 } }),
            message('low'),
            message('high', { priority: 200 }),
          ],
          { form: 'send' },
        );
        expect(await f.ready()).toEqual(['high', 'short', 'low']);
        f.harness.clock.advance(600);
        expect(await f.ready()).toEqual(['high', 'low', 'late']);
        expect(f.broker.queueStats(queue)).toMatchObject({ expired: 1 });
      });

      it('confirms a settlement only when it is durable, also when it is repeated', async () => {
        await f.create(queue);
        await f.send('1', '2');
        const tokens = await f.receive();
        const settle = (durable: boolean): Promise<unknown> =>
          f.broker.settle({ tokens, settlement: { kind: 'ack' }, durable });
        expect(await settle(false)).toEqual({ refused: [] });
        expect(await settle(true)).toEqual({ refused: [0, 1] });
        f.broker = await f.harness.crash();
        expect(f.broker.queueStats(queue)).toMatchObject({ ready: 0, inFlight: 0 });
      });

      it('keeps the order of what is due at the same time', async () => {
        await f.create(dead);
        await f.create(queue, { deadLetter: { target: { channel: dead }, reasons: ['expired'] } });
        const texts = Array.from({ length: 9 }, (_, i) => String(i));
        await f.broker.send(
          texts.map((body) => message(body, { policy: { delayMs: 500 } })),
          { form: 'send' },
        );
        await f.broker.send(
          texts.map((body) => message(body, { policy: { expirationMs: 500 } })),
          { form: 'send' },
        );
        f.harness.clock.advance(500);
        // Expiry may take several turns, and the dead letters may have to reach another partition.
        await expect.poll(() => f.broker.peek(dead, 20)).toHaveLength(texts.length);
        expect((await f.receive({ max: 20 })).map(text)).toEqual(texts);
        expect((await f.receive({ channel: dead, max: 20 })).map(text)).toEqual(texts);
      });

      it('purges what it is asked to, as one operation', async () => {
        await f.create(queue);
        await f.broker.send([message('1'), message('2'), message('3', { policy: { delayMs: 1000 } })], {
          form: 'send',
        });
        await f.receive({ max: 1 });
        const ready = { ready: true, delayed: false, inFlight: false };
        expect(await f.broker.purge(queue, ready)).toEqual({ ready: 1, delayed: 0, inFlight: 0 });
        const rest = { ready: true, delayed: true, inFlight: true };
        expect(await f.broker.purge(queue, rest)).toEqual({ ready: 0, delayed: 1, inFlight: 1 });
        expect(f.broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
      });
    });

    describe('grouped queues', () => {
      const subChannelMarks = ['.g.'];

      it('dispatches message groups round-robin, each in order and to one consumer at a time', async () => {
        await f.create(queue, { subChannelMarks });
        const to = (group: string, body: string): OutgoingMessage =>
          message(body, { channel: on(`orders.g.${group}`) });
        await f.broker.send([to('a', 'a1'), to('a', 'a2'), to('a', 'a3'), to('b', 'b1'), to('c', 'c1')], {
          form: 'send',
        });
        const first = await f.receive({ max: 4, perSubChannelMax: 2 });
        expect(first.map(text)).toEqual(['a1', 'a2', 'b1', 'c1']);
        expect(await f.receive()).toEqual([]);
        // One base message beside them: it goes to the tail, the ordered ones to their old places.
        await f.broker.settle({ tokens: first, settlement: { kind: 'nack', cause: 'failed', to: 'tail' } });
        expect((await f.receive({ channel: on('orders.g.a') })).map(text)).toEqual(['a1', 'a2', 'a3']);
        expect(f.broker.queueStats(queue)?.subChannels).toBe(3);
        await f.broker.purge(queue, { ready: true, delayed: true, inFlight: true });
        expect(f.broker.queueStats(queue)?.subChannels).toBe(0);
      });

      it('blocks a message group while one of its messages is requeued with a delay', async () => {
        await f.create(queue, { subChannelMarks });
        const channel = on('orders.g.a');
        await f.broker.send([message('1', { channel }), message('2', { channel })], { form: 'send' });
        const [one] = await f.receive({ max: 1 });
        await f.broker.settle({
          tokens: [one!],
          settlement: { kind: 'nack', cause: 'failed', to: 'origin', delayMs: 500 },
        });
        expect(await f.receive()).toEqual([]);
        f.harness.clock.advance(600);
        expect((await f.receive()).map(text)).toEqual(['1', '2']);
      });
    });

    stateContract(f);
    batchesContract(f);
    commitsContract(f);
    limitsContract(f);
    consumersContract(f);
    orderContract(f);
    locksContract(f);

    it('refuses messages while it drains, and ends waits', async () => {
      await f.create(queue);
      const waiting = f.receive({ waitMs: 60_000 });
      const subscription = f.broker.subscribe({ channel: log, start: { from: 'new' }, createMissing: true });
      const reading = subscription.next(1);
      await f.onceArrived(() => f.broker.drain());
      expect(await waiting).toEqual([]);
      expect(await reading).toEqual([]);
      await expect(f.broker.send([message('1')], { form: 'send' })).rejects.toMatchObject({
        kind: 'draining',
      });
    });
  });
}
