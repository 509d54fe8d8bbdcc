import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { batchOf, createBatchLog } from '../../../test/support/core/batches.ts';
import { shortenSlices } from '../../../test/support/core/short-slices.ts';
import { ByteWriter } from '../../base/bytes.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import { channelName } from '../channel-name.ts';
import type { SavedBatchState } from '../log/batches/batch-state.ts';
import { EventLog, isBatchLog, type BatchLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import { DEFAULT_LOG_SETTINGS } from '../log-types.ts';
import { IndexTables } from './index-tables.ts';
import { BATCH_LOG_LIST, LOG_LIST, LogRows, PREPARED_LOGS_MIN } from './log-rows.ts';

describe('a checkpoint of many logs', () => {
  const LOGS = 3 * PREPARED_LOGS_MIN;
  const nameOf = (index: number) => channelName(`log-${index}`);
  const open = (journal: MemoryJournal) => openBroker({ journal, clock: new ManualClock(), log: silentLog });

  it.each([
    ['few', 3],
    ['half of them', LOGS / 2],
  ])('encodes a few in each turn, and has the changes that %s get meanwhile', async (_, changed) => {
    const journal = new MemoryJournal();
    const broker = await open(journal);
    onTestFinished(() => broker.close());
    await createBatchLog(broker);
    const names = Array.from({ length: LOGS }, (__, index) => nameOf(index));
    const settings = { batchFormat: 'commas' };
    await broker.change(names.map((channel) => ({ do: 'create-log', channel, settings })));
    await Promise.all(names.map((channel) => broker.batches.append(batchOf('a', { channel }))));
    await broker.checkpoint();
    const { checkpoints } = broker.stats();

    shortenSlices(0);
    const encoded = vi.spyOn(LOG_LIST, 'writeHead').mock.calls;
    const written = broker.checkpoint();
    let mostInOneTurn = encoded.length;
    const turnsWhile = async (goesOn: () => boolean): Promise<void> => {
      while (goesOn()) {
        const before = encoded.length;
        await nextTurn();
        mostInOneTurn = Math.max(mostInOneTurn, encoded.length - before);
      }
    };
    await turnsWhile(() => encoded.length < LOGS / 2);
    const changes = Promise.all([
      ...names.slice(1, changed).map((channel) => broker.batches.append(batchOf('b,c', { channel }))),
      broker.change([
        { do: 'delete-log', channel: nameOf(0) },
        { do: 'create-log', channel: nameOf(LOGS), settings },
      ]),
    ]);
    await turnsWhile(() => broker.stats().checkpoints === checkpoints);
    await Promise.all([changes, written]);
    expect(mostInOneTurn).toBeLessThanOrEqual(64);

    const next = await open(new MemoryJournal({ image: journal.crash() }));
    onTestFinished(() => next.close());
    const lasts = [...names, nameOf(LOGS)].map((name) => next.logStats(name)?.lastSequence);
    expect(lasts).toEqual([undefined, ...Array(changed - 1).fill(3), ...Array(LOGS - changed).fill(1), 0]);
  });
});

describe.each([
  ['short', 3],
  ['long', 300],
])('the prepared rows of a log with a %s index', (_, events) => {
  const push = ({ index }: EventLog, position: number): void => index.push(position, 10, 1);
  const abort = (markerOffset: number) => ({ producerId: 1, firstOffset: 0, markerOffset });

  function newLog(id: number, batchFormat: string | undefined): EventLog {
    const log = new EventLog(id, channelName(`log-${id}`), { ...DEFAULT_LOG_SETTINGS, batchFormat });
    for (let event = 0; event < events; event++) push(log, 100 * event);
    log.committed = events;
    log.cursors.set('reader', 1);
    log.batches?.producers.record(batchOf('a', { producerId: 1, kind: 'transactional' }), 0, 1);
    log.batches?.addAborted([abort(1)]);
    log.batches?.changeWindow('workers', { origin: 0, start: 0, at: 1, runs: [] });
    return log;
  }

  function bytesOf(rows: LogRows, tables: IndexTables, all: readonly EventLog[]): string {
    const w = new ByteWriter(0);
    rows.dropOutdated();
    rows.write(w, LOG_LIST, all);
    rows.write(w, BATCH_LOG_LIST, all.filter(isBatchLog));
    return Buffer.concat(tables.partsOf(w)).toString('hex');
  }

  /** Prepares the rows of three logs, changes the middle one, and compares the result with that of no preparation. */
  async function compareAfter(change: (log: BatchLog) => unknown, before?: (log: BatchLog) => void) {
    const log = newLog(2, 'commas') as BatchLog;
    const all = [newLog(1, undefined), log, newLog(3, 'commas')];
    const logs = { byId: new Map(all.map((one) => [one.id, one])) } as unknown as LogService;
    const unprepared = (): string => {
      const tables = new IndexTables();
      return bytesOf(new LogRows(logs, tables), tables, all);
    };
    before?.(log);
    const original = unprepared();
    const tables = new IndexTables();
    const rows = new LogRows(logs, tables);
    await tables.prepare(logs);
    await rows.prepare();
    change(log);
    const expected = unprepared();
    expect(expected).not.toBe(original);
    const encoded = vi.spyOn(LOG_LIST, 'writeHead');
    expect(bytesOf(rows, tables, all)).toBe(expected);
    expect(encoded).toHaveBeenCalledTimes(1);
  }

  const OF_BATCHES: Record<keyof SavedBatchState, (log: BatchLog) => unknown> = {
    start: ({ batches }) => batches.start++,
    next: ({ batches }) => batches.next++,
    producers: ({ batches }) => batches.producers.record(batchOf('b', { producerId: 1 }), 1, 1),
    open: ({ batches }) => batches.producers.open.set(1, 5),
    aborted: ({ batches }) => {
      batches.forgetAbortedBefore(2);
      batches.addAborted([abort(2)]);
    },
    windows: ({ batches }) =>
      batches.changeWindow('workers', {
        start: 0,
        at: 1,
        runs: [{ first: 0, end: 1, state: 'ready', deliveries: 1 }],
      }),
  };
  const CHANGES: Record<string, (log: BatchLog) => unknown> = {
    ...OF_BATCHES,
    settings: (log) => (log.settings = { ...log.settings, batchFormat: 'other' }),
    'the last time': (log) => log.lastStoredAt++,
    'the last event': (log) => push(log, 7),
    'the first event': ({ index }) => index.trim(2),
    'a position': ({ index }) => index.setPosition(1, 7),
    'a length': ({ index }) => index.clear(1),
    'the whole index': (log) => {
      log.index.startAt(1);
      for (let event = 0; event < events; event++) push(log, 7);
    },
    'a cursor': ({ cursors }) => cursors.set('reader', 2),
    'the number of cursors': ({ cursors }) => cursors.clear(),
    'the number of windows': ({ batches }) => batches.changeWindow('workers', null),
  };

  it.each(Object.entries(CHANGES))('follow a change of %s', (__, change) => compareAfter(change));

  it('follow an event that gets its place in the journal', () =>
    compareAfter(
      ({ index }) => index.shift(events + 1, events + 2, 1000),
      (log) => push(log, 7),
    ));
});
