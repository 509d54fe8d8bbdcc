import type { PartitionState } from './checkpoint.ts';
import { DedupTables } from './dedup-tables.ts';
import { IndexTables } from './index-tables.ts';
import { LogRows } from './log-rows.ts';
import { QueueRows } from './queue-rows.ts';
import { RegistryTable } from './registry-table.ts';

/** The parts of one checkpoint that can be made in slices. The checkpoint itself is written in one tick, and completes them. */
export class CheckpointDraft {
  readonly tables = new IndexTables();
  readonly dedup: DedupTables;
  readonly registry: RegistryTable;
  readonly logRows: LogRows;
  readonly queueRows: QueueRows;
  readonly #state: PartitionState;

  constructor(state: PartitionState) {
    this.#state = state;
    this.dedup = new DedupTables(state.core.queues);
    this.registry = new RegistryTable(state.registry);
    this.logRows = new LogRows(state.logs, this.tables);
    this.queueRows = new QueueRows(state.core, this.dedup, this.tables);
  }

  /** Whether the state is so large that `prepare` should come first. */
  get isLarge(): boolean {
    const { logs } = this.#state;
    return (
      IndexTables.areLong(logs) ||
      this.dedup.areLong ||
      this.registry.isLarge ||
      this.logRows.areMany ||
      this.queueRows.areMany
    );
  }

  async prepare(): Promise<void> {
    const { logs } = this.#state;
    if (IndexTables.areLong(logs)) await this.tables.prepare(logs);
    if (this.dedup.areLong) await this.dedup.prepare();
    if (this.registry.isLarge) await this.registry.prepare();
    if (this.logRows.areMany) await this.logRows.prepare();
    if (this.queueRows.areMany) await this.queueRows.prepare();
  }
}
