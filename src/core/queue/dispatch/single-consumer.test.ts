import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { nextTurn } from '../../../base/turn.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { requeue } from '../../lease-ends.ts';
import type { Consumer, ConsumeRequest, Delivery } from '../../queue-types.ts';

const QUEUE = 'q' as ChannelName;

async function rig(
  journal = new MemoryJournal(),
): Promise<{ readonly broker: OpenBroker; readonly seen: string[] }> {
  const broker = await openBroker({
    journal,
    clock: new ManualClock(),
    log: silentLog,
  });
  await broker.change([{ do: 'create-queue', channel: QUEUE }]);
  return { broker, seen: [] };
}

function consume(
  { broker, seen }: { readonly broker: OpenBroker; readonly seen: string[] },
  name: string,
  options: Partial<ConsumeRequest> = {},
): Consumer {
  return broker.consume({
    channel: QUEUE,
    dispatchMode: { kind: 'lease', leaseMs: 0 },
    credit: 10,
    single: true,
    onDeliveries: (deliveries) => {
      for (const { message } of deliveries) seen.push(`${name}:${Buffer.from(message.body).toString()}`);
    },
    onCancel: () => seen.push(`${name} cancelled`),
    ...options,
  });
}

async function send(broker: OpenBroker, ...bodies: readonly string[]): Promise<void> {
  await broker.send(
    bodies.map((body) => ({ channel: QUEUE, body: Buffer.from(body) })),
    { form: 'send' },
  );
  await Promise.resolve();
}

describe('a successor', () => {
  it.each([{ single: true }, { single: false, priority: 1 }])(
    'first gets the messages that were being read from the disk for its predecessor: %o',
    async (options) => {
      const journal = new MemoryJournal({ peekBytesMax: 0 });
      const one = await rig(journal);
      await send(one.broker, '1', '2', '3');
      const read = journal.read.bind(journal);
      const disk = Promise.withResolvers<undefined>();
      vi.spyOn(journal, 'read').mockImplementationOnce((...range) => disk.promise.then(() => read(...range)));
      const a = consume(one, 'a', { ...options, credit: 1 });
      await nextTurn();
      a.cancel();
      consume(one, 'b', { single: options.single });
      await nextTurn();
      disk.resolve(undefined);
      await vi.waitUntil(() => one.seen.length === 3);
      expect(one.seen).toEqual(['b:1', 'b:2', 'b:3']);
    },
  );

  it('first gets a message that its predecessor had before it was durable', async () => {
    const journal = new MemoryJournal();
    const one = await rig(journal);
    const tokens: Delivery[] = [];
    const a = consume(one, 'a', { early: true, onDeliveries: (all) => tokens.push(...all) });
    consume(one, 'b', { early: true });
    await nextTurn();
    journal.faults.holdCommits = true;
    const sendEarly = (body: string) =>
      one.broker.send([{ channel: QUEUE, body: Buffer.from(body) }], { form: 'send', early: true });
    const sent = [sendEarly('1')];
    await vi.waitUntil(() => tokens.length === 1);
    a.cancel();
    const requeued = one.broker.settle({ tokens, settlement: requeue('disconnected') });
    sent.push(sendEarly('2'));
    await nextTurn();
    journal.commit();
    await Promise.all([...sent, requeued]);
    await vi.waitUntil(() => one.seen.length === 2);
    expect(one.seen).toEqual(['b:1', 'b:2']);
  });
});

describe('single active consumers', () => {
  it('only one is served, even while it has no credit', async () => {
    const one = await rig();
    consume(one, 'a', { credit: 1 });
    consume(one, 'b');
    await send(one.broker, '1', '2');
    expect(one.seen).toEqual(['a:1']);
  });

  it('the first of the highest priority takes over, and gets the waiting messages', async () => {
    const one = await rig();
    const a = consume(one, 'a', { credit: 0 });
    consume(one, 'low', { priority: -1 });
    const high = consume(one, 'high', { priority: 5 });
    consume(one, 'high too', { priority: 5 });
    await send(one.broker, '1');
    expect(one.seen).toEqual([]);
    a.cancel();
    await Promise.resolve();
    expect(one.seen).toEqual(['high:1']);
    high.cancel();
    await send(one.broker, '2');
    expect(one.seen).toEqual(['high:1', 'high too:2']);
  });

  it('one that is being replaced goes on once it has settled its messages, if its successor has left', async () => {
    const one = await rig();
    const held: Delivery[] = [];
    consume(one, 'a', { onDeliveries: (deliveries) => held.push(...deliveries) });
    await send(one.broker, '1');
    consume(one, 'high', { priority: 5, takesOver: true }).cancel();
    await send(one.broker, '2');
    expect(held).toHaveLength(1);
    await one.broker.settle({ tokens: [...held], settlement: { kind: 'ack' } });
    await expect.poll(() => held.length).toBe(2);
  });

  it('ordinary consumers are served beside them, and all are notified when the queue is deleted', async () => {
    const one = await rig();
    consume(one, 'a');
    consume(one, 'b');
    consume(one, 'free', { single: false });
    await send(one.broker, '1', '2', '3', '4');
    expect(one.seen.filter((text) => text.startsWith('b'))).toEqual([]);
    expect(one.seen).toHaveLength(4);
    expect(new Set(one.seen.map((text) => text.split(':')[0]))).toEqual(new Set(['a', 'free']));
    await one.broker.change([{ do: 'delete-queue', channel: QUEUE }]);
    expect(one.seen.slice(4)).toEqual(['a cancelled', 'b cancelled', 'free cancelled']);
  });
});
