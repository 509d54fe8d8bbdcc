import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import type { MemoryImage } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { DedupWindows, EXPIRED_PER_STEP_MAX } from './dedup-windows.ts';
import { GroupedQueue } from './grouped-queue.ts';
import { MessageTable } from './message-table.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../queue-types.ts';

const QUEUE = 'q' as ChannelName;

async function opened(clock: ManualClock, image?: MemoryImage): Promise<[OpenBroker, MemoryJournal]> {
  const journal = new MemoryJournal(image === undefined ? {} : { image });
  return [await openBroker({ journal, clock, log: silentLog }), journal];
}

describe('the dedup window', () => {
  it('remembers an id from the send until the window ends, also after the message is gone and after a restart', async () => {
    const clock = new ManualClock();
    const [broker, journal] = await opened(clock);
    const settings = { dedupWindowMs: 1000, maxLength: 1 };
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings }]);
    expect(broker.remembers(QUEUE, 'a')).toBe(false);
    expect(broker.remembers('none' as ChannelName, 'a')).toBe(false);
    const send = (dedupId: string) =>
      broker.send([{ channel: QUEUE, body: Buffer.from('x'), dedupId }], { form: 'send' });
    const sent = send('a');
    // A second sender in the same tick must see it too.
    expect(broker.remembers(QUEUE, 'a')).toBe(true);
    await sent;
    await send('b');
    expect(broker.queueStats(QUEUE)?.ready).toBe(1);
    expect(broker.remembers(QUEUE, 'a')).toBe(true);
    await broker.close();
    const [again] = await opened(clock, journal.image());
    expect(again.remembers(QUEUE, 'a')).toBe(true);
    clock.advance(1000);
    expect(again.remembers(QUEUE, 'a')).toBe(false);
  });

  it('throttles at the memory budget, forgets no id early, and recovers when the window ends', async () => {
    const clock = new ManualClock();
    const limits = { memoryBytesMax: 100_000 };
    const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog, limits });
    const settings = { dedupWindowMs: 1000, maxLength: 1 };
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings }]);
    const send = (id: number) =>
      broker.send([{ channel: QUEUE, body: Buffer.from('x'), dedupId: `${id}` }], { form: 'send' });
    let sent = 0;
    while (broker.resourceAlarms().length === 0) await send(sent++);
    await expect(send(sent)).rejects.toMatchObject({ kind: 'unavailable' });
    for (let id = 0; id < sent; id++) expect(broker.remembers(QUEUE, `${id}`)).toBe(true);
    clock.advance(1000);
    expect(await send(sent)).toMatchObject([{ ok: true, duplicate: false }]);
  });

  it('keeps more than a million ids, and expires them in bounded steps', () => {
    const groupedQueue = new GroupedQueue(
      1,
      QUEUE,
      { ...DEFAULT_QUEUE_SETTINGS, dedupWindowMs: 1000 },
      { table: new MessageTable(), mintId: 1 },
    );
    const windows = new DedupWindows();
    const entry = { at: 1, id: 'm', channel: QUEUE, sequence: 1, enqueuedAt: 1, expiresAt: 0, delayedTo: 0 };
    const ids = 1_050_000;
    for (let id = 0; id < ids; id++) windows.remember(groupedQueue, String(id), entry);
    expect(windows.recall(groupedQueue, '0', 1000)).toBe(entry);
    expect(windows.recall(groupedQueue, String(ids - 1), 1000)).toBe(entry);
    windows.remember(groupedQueue, 'later', { ...entry, at: 1001 });
    expect(windows.count).toBe(ids + 1 - EXPIRED_PER_STEP_MAX);
    expect(windows.recall(groupedQueue, String(ids - 1), 1001)).toBeUndefined();
  }, 30_000);

  it('remembers an id that was sent right after a purge, also after a restart', async () => {
    const clock = new ManualClock();
    const [broker, journal] = await opened(clock);
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings: { dedupWindowMs: 60_000 } }]);
    // In the same tick: the send is appended immediately, and the purge at the end of the tick.
    const purged = broker.purge(QUEUE, { ready: true, delayed: true, inFlight: true });
    await Promise.all([
      purged,
      broker.send([{ channel: QUEUE, body: Buffer.from('x'), dedupId: 'a' }], { form: 'send' }),
    ]);
    expect(broker.remembers(QUEUE, 'a')).toBe(true);
    const [again] = await opened(clock, journal.image());
    expect(again.remembers(QUEUE, 'a')).toBe(true);
  });
});
