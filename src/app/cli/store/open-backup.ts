import * as v from 'valibot';
import { BACKUP_IDLE_MS } from '../../../ops/api/requests/limits.ts';
import type { SnapshotExport } from '../../backup/export-snapshots.ts';
import type { ApiClient } from '../client/api-client.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';

const openBackup = v.object(fieldsOf(responses.Backup, 'id', 'isCluster', 'partitions'));
const snapshotBytes = v.object(fieldsOf(responses.BackupBytes, 'bytes', 'damaged'));

/** Has the broker take snapshots of its partitions, and keep them while `use` runs. */
export async function withBackup<T>(
  api: ApiClient,
  use: (backup: SnapshotExport['backup'], fetchFrom: SnapshotExport['fetchFrom']) => Promise<T>,
): Promise<T> {
  const backup = await api.post(openBackup, 'backups', {});
  const path = `backups/${backup.id}`;
  // If this fails, so does the next read.
  const keep = setInterval(
    () => void api.put(v.unknown(), path, {}).catch(() => undefined),
    BACKUP_IDLE_MS / 6,
  );
  try {
    return await use(
      backup,
      ({ node, partition }) =>
        (of, ranges) =>
          api.post(snapshotBytes, `${path}/read`, { node, partition, of, ranges }),
    );
  } finally {
    clearInterval(keep);
    // The backup expires by itself if the broker cannot be reached.
    await api.delete(v.unknown(), path).catch(() => undefined);
  }
}
