import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { CHUNK_SLOTS, MessageTable, State } from './message-table.ts';

const STORED = { length: 1, bodyBytes: 1 };

function filled(chunks: number): MessageTable {
  const table = new MessageTable();
  for (let i = 0; i < chunks * CHUNK_SLOTS; i++) table.allocate(1, i, STORED);
  return table;
}

function releaseAllBut(table: MessageTable, kept: readonly number[]): void {
  for (let slot = 0; slot < table.end; slot++) if (!kept.includes(slot)) table.release(slot);
}

describe('shrinking the message table', () => {
  it('keeps the chunks up to the last message, and reports the removed slots as free', () => {
    const table = filled(4);
    releaseAllBut(table, [3, CHUNK_SLOTS + 1]);
    table.shrink();
    expect([table.chunks.length, table.end, table.used]).toEqual([2, CHUNK_SLOTS + 2, 2]);
    expect([table.position(3), table.position(CHUNK_SLOTS + 1)]).toEqual([3, CHUNK_SLOTS + 1]);
    expect(table.state(4 * CHUNK_SLOTS - 1)).toBe(State.free);
  });

  it('gives out every free slot once afterwards, the lowest first', () => {
    const table = filled(4);
    const kept = [1, CHUNK_SLOTS];
    releaseAllBut(table, kept);
    table.shrink();
    const expected = Array.from({ length: 3 * CHUNK_SLOTS }, (_, i) => i).filter((i) => !kept.includes(i));
    expect(expected.map(() => table.allocate(1, 0, STORED))).toEqual(expected);
    expect(table.state(4 * CHUNK_SLOTS - 1)).toBe(State.free);
  });

  it('asks again when the message that held the last chunk is gone', () => {
    const table = filled(4);
    const last = table.end - 1;
    releaseAllBut(table, [last]);
    table.shrink();
    expect(table.chunks).toHaveLength(4);
    table.onSparse = () => table.shrink();
    table.release(last);
    expect(table.chunks).toHaveLength(0);
  });

  it('leaves a table alone that has filled up again', () => {
    const table = filled(4);
    for (let slot = 2 * CHUNK_SLOTS; slot < 4 * CHUNK_SLOTS; slot++) table.release(slot);
    table.shrink();
    expect(table.chunks).toHaveLength(4);
  });

  it('follows a drained backlog, and the remaining and new messages survive a restart', async () => {
    const shrink = vi.spyOn(MessageTable.prototype, 'shrink');
    const [backlog, other] = ['backlog', 'other'] as [ChannelName, ChannelName];
    const clock = new ManualClock();
    const journal = createMemoryJournal();
    const broker = await openBroker({ journal, clock, log: silentLog });
    const take = (from: OpenBroker, channel: ChannelName) =>
      from.receive({ channel, max: 1000, waitMs: 0, dispatchMode: { kind: 'auto' } });
    await broker.change([backlog, other].map((channel) => ({ do: 'create-queue', channel, settings: {} })));
    await broker.send([{ channel: other, body: Buffer.from('before') }], { form: 'send' });
    const batch = Array.from({ length: 1000 }, () => ({ channel: backlog, body: Buffer.from('x') }));
    for (let i = 0; i < 40; i++) await broker.send(batch, { form: 'send' });
    while ((await take(broker, backlog)).length > 0);

    clock.advance(10_000);
    expect(shrink.mock.contexts.map((table) => (table as MessageTable).chunks.length)).toEqual([1]);
    await broker.send([{ channel: other, body: Buffer.from('after') }], { form: 'send' });
    await broker.close();

    const reopened = createMemoryJournal({ image: journal.image() });
    const again = await openBroker({ journal: reopened, clock, log: silentLog });
    const bodies = (await take(again, other)).map(({ message }) => Buffer.from(message.body).toString());
    expect(bodies).toEqual(['before', 'after']);
    expect(await take(again, backlog)).toEqual([]);
    await again.close();
  });
});
