import { describe, expect, it } from 'vitest';
import type { Consumer, ConsumeRequest, Delivery, OrderingSettings } from '../../src/core/queue-types.ts';
import { NOTHING } from '../../src/core/queue/state/bounds.ts';
import { type Fixture, message, queue, text } from './broker-fixture.ts';

const TWO_LEVELS: OrderingSettings = { lowest: 4, normal: 4, highest: 5, priorityTurns: 2 };
const STRICT: OrderingSettings = { lowest: 0, normal: 4, highest: 31 };

export function orderContract(f: Fixture): void {
  /** Consumers that add their name and each body to `got`. */
  function listeners() {
    const got: string[] = [];
    const held: Delivery[] = [];
    const consume = (who: string, more: Partial<ConsumeRequest> = {}): Consumer =>
      f.broker.consume({
        channel: queue,
        credit: 100,
        dispatchMode: { kind: 'lease', leaseMs: 0 },
        onDeliveries: (deliveries) => {
          held.push(...deliveries);
          got.push(...deliveries.map((delivery) => who + text(delivery)));
        },
        onCancel: () => {},
        ...more,
      });
    const expectGot = (wanted: string) => expect.poll(() => got.join(' ')).toBe(wanted);
    return { held, consume, expectGot };
  }

  /** Each body is a letter, followed by its priority if it has one. */
  const sendPrioritized = (bodies: string) =>
    f.broker.send(
      bodies
        .split(' ')
        .map((body) => message(body, body.length > 1 ? { priority: Number(body.slice(1)) } : {})),
      { form: 'send' },
    );
  const takeAll = async (): Promise<string> => (await f.receive({ max: 100 })).map(text).join(' ');
  const requeue = (tokens: readonly Delivery[], to: 'origin' | 'tail' = 'origin') =>
    f.broker.settle({ tokens, settlement: { kind: 'nack', cause: 'failed', to }, durable: true });

  describe('the order of deliveries', () => {
    const connection = { id: 'one', address: '' };

    it("is the queue's for a connection with several consumers", async () => {
      await f.create(queue);
      const { consume, expectGot } = listeners();
      for (const who of 'ab') consume(who, { connection });
      await f.send('0', '1', '2', '3', '4');
      await expectGot('a0 b1 a2 b3 a4');
    });

    it("is the queue's for such a connection if some bodies are on disk", async () => {
      await f.create(queue);
      await f.send('0', '1', '2');
      f.broker = await f.harness.crash();
      await f.send('3', '4', '5');
      const { consume, expectGot } = listeners();
      const [a, b] = ['a', 'b'].map((who) => consume(who, { connection, credit: 0 }));
      a!.grant(3);
      b!.grant(3);
      await expectGot('a0 a1 a2 b3 b4 b5');
    });

    it('lets a new consumer wait behind the others', async () => {
      await f.create(queue);
      const { consume, expectGot } = listeners();
      consume('a');
      await f.send('0');
      consume('b');
      await f.send('1');
      await f.send('2');
      await expectGot('a0 a1 b2');
    });

    it('lets a consumer compete for what it requeues', async () => {
      await f.create(queue);
      const { held, consume, expectGot } = listeners();
      const preferred = consume('a', { credit: 1, priority: 1 });
      consume('b');
      await f.send('0');
      await expectGot('a0');
      const requeued = requeue(held);
      preferred.grant(1);
      await requeued;
      await expectGot('a0 a0');
    });

    it('is that of sending while a consumer waits, and by priority for the rest', async () => {
      await f.create(queue, { maxPriority: 9 });
      const { consume, expectGot } = listeners();
      consume('', { credit: 2 });
      await sendPrioritized('a1 b5 c2 d9');
      await expectGot('a1 b5');
      expect(await takeAll()).toBe('d9 c2');
    });

    it('needs no room in a full queue for what consumers take at once', async () => {
      await f.create(queue, { maxLength: 1, overflow: 'reject' });
      const { consume, expectGot } = listeners();
      consume('', { credit: 2 });
      await f.onceArrived(() => {});
      expect((await sendPrioritized('a b c d')).map(({ ok }) => ok)).toEqual([true, true, true, false]);
      await expectGot('a b');
    });

    it('needs no room for messages that expire at once', async () => {
      await f.create(queue, { maxLength: 1, overflow: 'reject', messageTtlMs: NOTHING });
      await f.send('a', 'b', 'c');
    });
  });

  describe('a single active consumer', () => {
    it.each([
      [true, 'a0 b1'],
      [false, 'a0 a1'],
    ])('gives way to a higher priority once it has settled its messages: %s', async (takesOver, wanted) => {
      await f.create(queue);
      const { held, consume, expectGot } = listeners();
      consume('a', { single: true, takesOver });
      await f.send('0');
      await expectGot('a0');
      consume('b', { single: true, takesOver, priority: 1 });
      await f.send('1');
      if (takesOver) expect(await f.ready()).toEqual(['1']);
      await f.broker.settle({ tokens: held.slice(0, 1), settlement: { kind: 'ack' } });
      await expectGot(wanted);
    });
  });

  describe('a queue with ordering', () => {
    it('gives the oldest message every third turn', async () => {
      await f.create(queue, { ordering: TWO_LEVELS });
      await sendPrioritized('a b4 c5 d200 e9 f5 g5');
      expect(await takeAll()).toBe('c5 d200 a e9 f5 b4 g5');
    });

    it('ranks a message without a priority as normal', async () => {
      await f.create(queue, { ordering: STRICT });
      await sendPrioritized('a0 b3 c d4 e5 f31 g200 h');
      expect(await takeAll()).toBe('f31 g200 e5 c d4 h b3 a0');
    });

    it('keeps its backlog ahead of later messages when it gets the setting', async () => {
      await f.create(queue);
      await f.send('a');
      await f.broker.change([{ do: 'update-queue', channel: queue, settings: { ordering: STRICT } }]);
      await f.send('b');
      expect(await takeAll()).toBe('a b');
    });

    it('puts requeued messages first in the order of their return, also after a crash', async () => {
      await f.create(queue, { ordering: STRICT });
      await sendPrioritized('a9 b c');
      const [a, b, c] = await f.receive();
      await sendPrioritized('d31 e');
      await requeue([c!]);
      await requeue([a!], 'tail');
      await requeue([b!]);
      f.broker = await f.harness.crash();
      expect(await takeAll()).toBe('c b d31 e a9');
    });
  });
}
