import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { exportCluster } from '../../cluster/transfer/index.ts';
import { exportState, type PortableItem, type PortableStats } from '../../core/recovery/portable.ts';
import type { OpenBackup } from '../../ops/backup/backups.ts';
import { restoreRouting } from '../store/stored-channels.ts';
import { SnapshotJournal } from './snapshot-journal.ts';
import { SnapshotReader, type FetchRanges } from './snapshot-reader.ts';

export interface SnapshotExport {
  readonly backup: OpenBackup;
  readonly fetchFrom: (partition: OpenBackup['partitions'][number]) => FetchRanges;
  /** Leave out damaged messages. Without it, the export fails at the first. */
  readonly detectsDamage: boolean;
  /** Called after each body, with the bytes exported so far and the bytes in all. */
  readonly onProgress: (bytes: number, total: number) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** Turns the snapshots of a running broker into the same export that a stopped one gives. */
export async function* exportSnapshots(parts: SnapshotExport): AsyncGenerator<PortableItem, PortableStats> {
  const { backup, detectsDamage, clock, log } = parts;
  const totals = new Map<number, number>();
  const journals: SnapshotJournal[] = [];
  for (const head of backup.partitions) {
    const reader = new SnapshotReader(parts.fetchFrom(head));
    const onExpected = (bytes: number): void => void totals.set(head.partition, bytes);
    const state = await reader.readState(head.stateBytes);
    journals.push(await SnapshotJournal.open({ head, reader, detectsDamage, onExpected }, state));
  }
  const open = async (partition: number): Promise<SnapshotJournal> =>
    (journals[partition] = await (journals[partition] as SnapshotJournal).reopen());
  const items = backup.isCluster
    ? exportCluster({ partitions: journals.length, open, clock, log }, restoreRouting)
    : exportState({ journal: await open(0), clock, log });

  let total: number | undefined;
  for (let bytes = 0; ;) {
    const next = await items.next();
    if (next.done === true) return next.value;
    yield next.value;
    if (next.value.kind !== 'body') continue;
    bytes += next.value.bytes.length;
    total ??= [...totals.values()].reduce((sum, one) => sum + one, 0);
    parts.onProgress(bytes, Math.max(bytes, total));
  }
}
