import { describe, expect, it } from 'vitest';
import { type Fixture, message, on, queue, text } from './broker-fixture.ts';

export function limitsContract(f: Fixture): void {
  describe('length limits and retention', () => {
    it('refuses what is over the bound of a queue, within one batch too', async () => {
      await f.create(queue, { maxLength: 2, overflow: 'reject' });
      const outcomes = await f.broker.send([message('1'), message('2'), message('3')], { form: 'send' });
      expect(outcomes.map((outcome) => (outcome.ok ? 'ok' : outcome.error.kind))).toEqual([
        'ok',
        'ok',
        'limit',
      ]);
    });

    it('drops overflow from the front after the waiting receivers have been served', async () => {
      await f.create(queue, { maxLength: 2, overflow: 'drop-head' });
      await f.create(on('other'));
      const got: string[] = [];
      const consumer = f.broker.consume({
        channel: queue,
        credit: 3,
        dispatchMode: { kind: 'auto' },
        onDeliveries: (all) => got.push(...all.map(text)),
        onCancel: () => undefined,
      });
      await f.send('1', '2', '3', '4', '5', '6', '7');
      expect(got).toEqual(['1', '2', '3']);
      expect(await f.ready()).toEqual(['6', '7']);
      consumer.cancel();
      // Likewise when they come from another queue.
      await f.broker.send(
        ['8', '9'].map((body) => message(body, { channel: on('other') })),
        { form: 'send' },
      );
      const tokens = await f.receive({ channel: on('other') });
      await f.broker.settle({ tokens, settlement: { kind: 'move', channel: queue }, durable: true });
      expect(await f.ready()).toEqual(['8', '9']);
    });

    it('counts uncommitted messages against the byte limit of a queue that refuses overflow', async () => {
      await f.create(queue, { maxLengthBytes: 100, overflow: 'reject' });
      const sends = ['a', 'b', 'c'].map((body) =>
        f.broker.send([message(body.repeat(60))], { form: 'send' }),
      );
      const outcomes = (await Promise.all(sends)).map(([outcome]) => outcome?.ok);
      expect(outcomes).toEqual([true, false, false]);
    });

    it('applies the byte limit to bodies only', async () => {
      await f.create(queue, { maxLengthBytes: 10 });
      const tags = new Map([['key', 'a longer value than the bound']]);
      await f.broker.send(
        ['aaaa', 'bbbb', 'cccc'].map((body) => message(body, { tags })),
        { form: 'send' },
      );
      expect(await f.ready()).toEqual(['bbbb', 'cccc']);
    });

    it('drops from the front immediately when a message is requeued into a full queue', async () => {
      await f.create(queue, { maxLength: 2 });
      await f.send('1', '2');
      const [one] = await f.receive({ max: 1 });
      await f.send('3');
      const nack = { kind: 'nack', cause: 'failed', to: 'origin' } as const;
      await f.broker.settle({ tokens: [one!], settlement: nack });
      expect(f.broker.queueStats(queue)).toMatchObject({ ready: 2, inFlight: 0 });
      expect(await f.ready()).toEqual(['2', '3']);
      // Before any waiting receiver is served.
      await f.broker.change([{ do: 'update-queue', channel: queue, settings: { maxLength: 1 } }]);
      await f.send('4');
      const [held] = await f.receive({ max: 1 });
      await f.send('5');
      const taken: string[] = [];
      const consumer = f.broker.consume({
        channel: queue,
        credit: 0,
        dispatchMode: { kind: 'auto' },
        onDeliveries: (deliveries) => taken.push(...deliveries.map(text)),
        onCancel: () => undefined,
      });
      const settled = f.broker.settle({ tokens: [held!], settlement: nack });
      consumer.grant(1);
      await settled;
      expect(taken).toEqual(['5']);
      consumer.cancel();
    });

    it("does not count a requeued message that is past the queue's retention", async () => {
      await f.create(queue, { retentionMs: 10_000 });
      await f.send('1', '2', '3', '4');
      const [early, late, delayed] = await f.receive({ max: 3 });
      f.harness.clock.advance(6000);
      await f.send('5');
      const toTail = { kind: 'nack', cause: 'failed', to: 'tail' } as const;
      await f.broker.settle({ tokens: [early!], settlement: toTail });
      await f.broker.settle({ tokens: [delayed!], settlement: { ...toTail, delayMs: 5000 } });
      const counts = (): unknown => f.broker.queueStats(queue);
      expect(counts()).toMatchObject({ ready: 3, delayed: 1, inFlight: 1 });
      f.harness.clock.advance(4500);
      // '4' left from the front, '1' from behind '5'.
      expect(counts()).toMatchObject({ ready: 1, delayed: 1, inFlight: 1 });
      await f.broker.settle({ tokens: [late!], settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
      expect(counts()).toMatchObject({ ready: 1, delayed: 1, inFlight: 0, expired: 3 });
      f.harness.clock.advance(1000);
      expect(counts()).toMatchObject({ ready: 1, delayed: 0, inFlight: 0, expired: 4 });
      expect(await f.ready()).toEqual(['5']);
    });

    it("does not count a message whose delay is longer than the queue's retention", async () => {
      await f.create(queue, { retentionMs: 10_000 });
      await f.broker.send([message('late', { policy: { delayMs: 12_000 } })], { form: 'send' });
      f.harness.clock.advance(11_000);
      await f.send('young');
      // Its delay ends behind a younger message, so checking only the front of the queue would miss it.
      f.harness.clock.advance(1500);
      expect(f.broker.queueStats(queue)).toMatchObject({ ready: 1, delayed: 0, expired: 1 });
      expect(await f.ready()).toEqual(['young']);
    });

    it('applies a changed retention to requeued messages', async () => {
      await f.create(queue, { retentionMs: 10_000 });
      await f.send('1', '2', '3');
      const tokens = await f.receive({ max: 2 });
      f.harness.clock.advance(3000);
      await f.send('4');
      await f.broker.settle({ tokens, settlement: { kind: 'nack', cause: 'failed', to: 'tail' } });
      const keep = (retentionMs: number): Promise<unknown> =>
        f.broker.change([{ do: 'update-queue', channel: queue, settings: { retentionMs } }]);
      await keep(60_000);
      f.harness.clock.advance(20_000);
      expect(f.broker.queueStats(queue)).toMatchObject({ ready: 4 });
      await keep(24_000);
      f.harness.clock.advance(2500);
      expect(f.broker.queueStats(queue)).toMatchObject({ ready: 1 });
      expect(await f.ready()).toEqual(['4']);
    });

    it("drops messages that are past the queue's retention", async () => {
      await f.create(queue, { retentionMs: 10_000 });
      await f.send('1');
      f.harness.clock.advance(6000);
      await f.send('2');
      f.harness.clock.advance(6000);
      expect(await f.ready()).toEqual(['2']);
      f.harness.clock.advance(6000);
      expect(f.broker.stats().messages).toBe(0);
    });
  });
}
