import type { ByteWriter } from '../../base/bytes.ts';
import { hasEntries } from '../../base/has-entries.ts';
import { Slice } from '../../base/slices.ts';
import type { SavedBatchState } from '../log/batches/batch-state.ts';
import type { EventLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import type { LogSettings } from '../log-types.ts';
import { BATCH_TABLE, EVENT_TABLE, IndexTables, type Table } from './index-tables.ts';
import { blockAfter, Runs, type Range } from './row-blocks.ts';

/** The logs that are looked at in one step. */
const STEP_LOGS = 32;
/** A checkpoint encodes fewer logs in its own tick. */
export const PREPARED_LOGS_MIN = 1024;
/** Each pass encodes the logs that have changed during the one before. */
const PASSES_MAX = 3;

/** A list in a checkpoint with one row for each log. A row has a table of the log's index between its head and its tail. */
export interface LogList {
  readonly table: Table;
  writeHead(w: ByteWriter, log: EventLog): void;
  writeTail?(w: ByteWriter, log: EventLog): void;
}

/** `isCurrent` must compare everything that these two lists write. */
export const LOG_LIST: LogList = {
  table: EVENT_TABLE,
  writeHead(w, { id, name, settings, lastStoredAt, index }) {
    w.u32(id);
    w.text(name);
    w.text(JSON.stringify(settings));
    w.u64(lastStoredAt);
    w.u64(index.first);
    w.u64(index.end);
  },
  writeTail(w, { cursors }) {
    w.varint(cursors.size);
    for (const [name, sequence] of cursors) {
      w.text(name);
      w.u64(sequence);
    }
  },
};

export const BATCH_LOG_LIST: LogList = {
  table: BATCH_TABLE,
  writeHead(w, { id, batches }) {
    w.u32(id);
    w.text(JSON.stringify(batches?.save()));
  },
};

interface Row extends Range {
  /** Where a long table belongs, which `IndexTables` prepares. Undefined if the row has its table. */
  readonly tableAt: number | undefined;
}

/** The rows of one log, with the state that they were made from. */
interface Prepared {
  readonly logRow: Row;
  readonly batchRow: Row | undefined;
  readonly settings: LogSettings;
  readonly lastStoredAt: number;
  readonly first: number;
  readonly end: number;
  readonly revision: number;
  readonly cursors: readonly (readonly [string, number])[];
  readonly batches: SavedBatchState | undefined;
}

/** It compares the state itself, so the code that changes a log need not report to the checkpoint. */
function isCurrent(
  prepared: Prepared,
  { settings, lastStoredAt, index, cursors, batches }: EventLog,
): boolean {
  return (
    prepared.settings === settings &&
    prepared.lastStoredAt === lastStoredAt &&
    prepared.first === index.first &&
    prepared.end === index.end &&
    prepared.revision === index.revision &&
    hasEntries(cursors, prepared.cursors) &&
    (prepared.batches === undefined || batches?.isAsSaved(prepared.batches) === true)
  );
}

/** The logs of one checkpoint. Many are encoded in slices before the checkpoint's own tick, which encodes only those that have changed. */
export class LogRows {
  readonly #logs: LogService;
  readonly #tables: IndexTables;
  readonly #prepared = new Map<EventLog, Prepared>();
  readonly #blocks = new Map<LogList, ByteWriter>();

  constructor(logs: LogService, tables: IndexTables) {
    this.#logs = logs;
    this.#tables = tables;
  }

  get areMany(): boolean {
    return this.#logs.byId.size >= PREPARED_LOGS_MIN;
  }

  async prepare(): Promise<void> {
    const slice = new Slice();
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      let encoded = 0;
      for (const [at, log] of [...this.#logs.byId.values()].entries()) {
        if (at % STEP_LOGS === 0 && slice.isSpent()) await slice.next();
        // The position of an event that is not durable may still change, without a new revision.
        if (log.committed !== log.index.end - 1 || this.#hasCurrentRows(log)) continue;
        this.#prepared.set(log, this.#encode(log));
        encoded++;
      }
      if (encoded < PREPARED_LOGS_MIN) return;
    }
  }

  /** Forgets the rows of the logs that have changed. Call it in the checkpoint's own tick, before `write`. */
  dropOutdated(): void {
    this.#prepared.forEach((prepared, log) => {
      if (!isCurrent(prepared, log)) this.#prepared.delete(log);
    });
  }

  /** Writes the number of these logs, and their rows. */
  write(w: ByteWriter, list: LogList, logs: readonly EventLog[]): void {
    w.varint(logs.length);
    const runs = new Runs((bytes) => this.#tables.insert(w, bytes));
    for (const log of logs) {
      const prepared = this.#prepared.get(log);
      const row = list === LOG_LIST ? prepared?.logRow : prepared?.batchRow;
      if (row === undefined) {
        runs.flush();
        list.writeHead(w, log);
        this.#tables.write(w, list.table, log.index);
        list.writeTail?.(w, log);
      } else if (row.tableAt === undefined) runs.add(row);
      else {
        runs.add({ block: row.block, start: row.start, end: row.tableAt });
        runs.flush();
        this.#tables.write(w, list.table, log.index);
        runs.add({ block: row.block, start: row.tableAt, end: row.end });
      }
    }
    runs.flush();
  }

  #hasCurrentRows(log: EventLog): boolean {
    const prepared = this.#prepared.get(log);
    return prepared !== undefined && isCurrent(prepared, log);
  }

  #encode(log: EventLog): Prepared {
    const { settings, lastStoredAt, index, cursors, batches } = log;
    return {
      logRow: this.#encodeRow(LOG_LIST, log),
      batchRow: batches && this.#encodeRow(BATCH_LOG_LIST, log),
      settings,
      lastStoredAt,
      first: index.first,
      end: index.end,
      revision: index.revision,
      cursors: [...cursors],
      batches: batches?.save(),
    };
  }

  #encodeRow(list: LogList, log: EventLog): Row {
    const block = blockAfter(this.#blocks.get(list));
    this.#blocks.set(list, block);
    const start = block.length;
    list.writeHead(block, log);
    const tableAt = IndexTables.writeIfShort(block, list.table, log.index) ? undefined : block.length;
    list.writeTail?.(block, log);
    return { block, start, end: block.length, tableAt };
  }
}
