import { afterEach, expect, it, vi } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

const QUEUE = 'q' as ChannelName;
const IDS = 10_000;
const WINDOW_MS = 60_000;

afterEach(() => vi.restoreAllMocks());

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, index) => from + index);

/** A queue that remembers `IDS` ids. The first half is a second older. */
async function withLongWindow() {
  const clock = new ManualClock();
  const open = (journal: MemoryJournal) => openBroker({ journal, clock, log: silentLog });
  const journal = new MemoryJournal();
  const broker = await open(journal);
  await broker.change([{ do: 'create-queue', channel: QUEUE, settings: { dedupWindowMs: WINDOW_MS } }]);
  const send = (ids: number[]) =>
    broker.send(
      ids.map((id) => ({ channel: QUEUE, body: Buffer.from('m'), dedupId: `id-${id}` })),
      { form: 'send' },
    );
  for (let id = 0; id < IDS; id += 500) {
    if (id === IDS / 2) clock.advance(1000);
    await send(range(id, id + 500));
  }
  shortenSlices(0);
  /** The ids that a broker knows after a crash. */
  const remembered = async () => {
    const next = await open(new MemoryJournal({ image: journal.crash() }));
    return range(0, IDS + 10).filter((id) => next.remembers(QUEUE, `id-${id}`));
  };
  /** Makes a change when about three quarters of the window are encoded. */
  const checkpointAround = async (change: () => Promise<unknown>) => {
    const encoded = countEncoded();
    const written = broker.checkpoint();
    while (encoded.count < IDS * 0.75) await nextTurn();
    expect(broker.stats().checkpoints).toBe(0);
    await change();
    await written;
    expect(broker.stats().checkpoints).toBe(1);
  };
  return { broker, clock, send, remembered, checkpointAround };
}

function countEncoded() {
  const encoded = { count: 0 };
  const { stringify } = JSON;
  vi.spyOn(JSON, 'stringify').mockImplementation((value: unknown) => {
    if (value instanceof Object && 'enqueuedAt' in value) encoded.count++;
    return stringify(value);
  });
  return encoded;
}

it('a checkpoint encodes a long window over many turns, and each id once', async () => {
  const { broker, remembered } = await withLongWindow();
  const encoded = countEncoded();
  const written = broker.checkpoint();
  for (let before = 0; broker.stats().checkpoints === 0; before = encoded.count) {
    await nextTurn();
    expect(encoded.count - before).toBeLessThan(IDS / 4);
  }
  await written;
  expect(encoded.count).toBe(IDS);
  expect(await remembered()).toEqual(range(0, IDS));
});

it('ids that arrive meanwhile are in the checkpoint', async () => {
  const { send, remembered, checkpointAround } = await withLongWindow();
  await checkpointAround(() => send(range(IDS, IDS + 10)));
  expect(await remembered()).toEqual(range(0, IDS + 10));
});

it('ids that expire meanwhile stay expired, unless they are sent again', async () => {
  const { clock, send, remembered, checkpointAround } = await withLongWindow();
  await checkpointAround(() => {
    clock.advance(WINDOW_MS - 500);
    return send([7]);
  });
  expect(await remembered()).toEqual([7, ...range(IDS / 2, IDS)]);
});

it('ids that a purge clears meanwhile do not come back', async () => {
  const { broker, send, remembered, checkpointAround } = await withLongWindow();
  await checkpointAround(() =>
    Promise.all([broker.purge(QUEUE, { ready: true, delayed: true, inFlight: true }), send([7])]),
  );
  expect(await remembered()).toEqual([7]);
});
