import { describe, expect, it } from 'vitest';
import { type Fixture, queue, text } from './broker-fixture.ts';

export function consumersContract(f: Fixture): void {
  describe('consumers and waiting receives', () => {
    it('serves waiting receives in order of arrival, and skips cancelled ones', async () => {
      await f.create(queue);
      const gone = new AbortController();
      const waits = [
        f.receive({ max: 1, waitMs: 1000, signal: gone.signal }),
        f.receive({ max: 1, waitMs: 1000 }),
        f.receive({ max: 1, waitMs: 100 }),
        f.receive({ max: 1, waitMs: 1000 }),
      ];
      await f.onceArrived(() => {
        expect(f.broker.queueStats(queue)?.waiters).toBe(4);
        gone.abort();
        f.harness.clock.advance(200);
      });
      await f.send('1', '2');
      expect((await Promise.all(waits)).map((d) => d.map(text))).toEqual([[], ['1'], [], ['2']]);
    });

    it('lets consumers take turns by their credit, the higher priority first', async () => {
      await f.create(queue);
      const got: string[] = [];
      const consume = (who: string, priority: number): ReturnType<typeof f.broker.consume> =>
        f.broker.consume({
          channel: queue,
          credit: 2,
          priority,
          dispatchMode: { kind: 'auto' },
          onDeliveries: (deliveries) => got.push(...deliveries.map((d) => who + text(d))),
          onCancel: () => got.push(`${who} cancelled`),
        });
      const a = consume('a', 0);
      consume('b', 0);
      consume('c', 1);
      await f.send('1', '2', '3', '4', '5', '6', '7');
      expect([...got].sort()).toEqual(['a3', 'a5', 'b4', 'b6', 'c1', 'c2'].sort());
      a.grant(1);
      await f.onceArrived(() => expect(got).toContain('a7'));
      a.cancel();
      a.cancel();
      await f.broker.change([{ do: 'delete-queue', channel: queue }]);
      await f.onceArrived(() => expect(got.slice(-2).sort()).toEqual(['b cancelled', 'c cancelled']));
    });

    it('admits no other consumer beside an exclusive one', async () => {
      await f.create(queue);
      const request = {
        channel: queue,
        credit: 1,
        dispatchMode: { kind: 'auto' } as const,
        onDeliveries: () => undefined,
        onCancel: () => undefined,
      };
      const alone = f.broker.consume({ ...request, exclusive: true });
      await f.expectConsumerRefused(request, /exclusive/);
      alone.cancel();
      f.broker.consume(request);
      await f.expectConsumerRefused({ ...request, exclusive: true }, /exclusive/);
    });
  });
}
