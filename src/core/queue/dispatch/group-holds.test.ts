import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { NOT_HELD_RETRY_MS } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { Delivery } from '../../queue-types.ts';

const QUEUE = 'q' as ChannelName;
const LEASE_MS = 1000;

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const texts = (deliveries: readonly Delivery[]): string[] =>
  deliveries.map(({ message }) => Buffer.from(message.body).toString());

function receive(broker: OpenBroker, waitMs = 0): Promise<readonly Delivery[]> {
  return broker.receive({
    channel: QUEUE,
    max: 1,
    waitMs,
    dispatchMode: { kind: 'lease', leaseMs: LEASE_MS },
  });
}

/** A queue with the messages `names`, whose first letter is their group. The first of them is leased. */
async function rig(...names: string[]) {
  const clock = new ManualClock();
  const journal = new MemoryJournal();
  const broker = await openBroker({ journal, clock, log: silentLog });
  await broker.change([{ do: 'create-queue', channel: QUEUE, settings: { subChannelMarks: ['.g.'] } }]);
  await broker.send(
    names.map((name) => ({ channel: `q.g.${name.charAt(0)}` as ChannelName, body: Buffer.from(name) })),
    { form: 'send' },
  );
  const tokens = await receive(broker);
  await turn();
  const ack = () => broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
  return { clock, journal, broker, tokens, ack };
}

describe('a durable acknowledgement in an ordered group', () => {
  it('blocks its own group, and no other, until it is on disk', async () => {
    const { journal, broker, ack } = await rig('a1', 'a2', 'b1');
    journal.faults.holdCommits = true;
    const acked = ack();
    expect(texts(await receive(broker))).toEqual(['b1']);
    expect(await receive(broker)).toEqual([]);
    const waiting = receive(broker, 500);
    journal.commit();
    await acked;
    expect(texts(await waiting)).toEqual(['a2']);
  });

  it('never returns after a crash once the next message has been seen', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const { clock, journal, broker, ack } = await rig('a1', 'a2');
      journal.faults.holdCommits = true;
      void ack().catch(() => undefined);
      await turn();
      if (seed % 2 === 0) journal.commit();
      const seen = texts(await receive(broker));
      const image = journal.crash(seed);
      clock.advance(LEASE_MS);
      const again = await openBroker({ journal: new MemoryJournal({ image }), clock, log: silentLog });
      clock.advance(LEASE_MS);
      expect(seen).toEqual(seed % 2 === 0 ? ['a2'] : []);
      if (seen.length > 0) expect(texts(await receive(again))).toEqual(['a2']);
    }
  });

  it('keeps the group blocked after a failed write until the write is repeated', async () => {
    const { clock, journal, broker, ack } = await rig('a1', 'a2');
    journal.faults.holdCommits = true;
    const acked = ack();
    await turn();
    journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
    journal.commit();
    await expect(acked).rejects.toThrow('The disk is full');
    clock.advance(NOT_HELD_RETRY_MS);
    expect(await receive(broker)).toEqual([]);
    const waiting = receive(broker, 500);
    journal.faults.holdCommits = false;
    await turn();
    journal.commit();
    expect(texts(await waiting)).toEqual(['a2']);
  });

  it('removes the emptied group afterwards', async () => {
    const { broker, ack } = await rig('a1');
    await ack();
    expect(broker.queueStats(QUEUE)?.subChannels).toBe(0);
  });

  it('tells a repeated acknowledgement from one whose message is still there', async () => {
    const { broker, tokens, ack } = await rig('a1', 'a2');
    await broker.settle({ tokens, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
    expect(await ack()).toEqual({ refused: [0], kept: [0] });
    const second = await receive(broker);
    expect(await ack()).toEqual({ refused: [0], kept: [0] });
    await broker.settle({ tokens: second, settlement: { kind: 'ack' } });
    expect(await ack()).toEqual({ refused: [0] });
  });
});
