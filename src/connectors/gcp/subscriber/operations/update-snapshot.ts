import { timestampMs } from '@bufbuild/protobuf/wkt';
import { invalidArgument } from '../../errors.ts';
import { masked } from '../../requests/field-mask.ts';
import { checkLabels } from '../../requests/labels.ts';
import { SNAPSHOT_KIND, snapshotResource } from '../../registry/records.ts';
import { SNAPSHOT_LIFE_MS } from '../../registry/snapshots.ts';
import { parseResourceName } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  SnapshotSchema,
  type Snapshot,
  type UpdateSnapshotRequest,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { shownSnapshot } from '../snapshot-view.ts';

const RULE = { request: 'UpdateSnapshotRequest', mutable: new Set(['labels', 'expire_time']) };

/**
 * Changes the labels and the expiry time, which must lie in the future and within 7 days of the
 * snapshot's creation.
 */
export async function updateSnapshot(
  { broker, catalog, clock, snapshots }: GcpServices,
  { snapshot: patch, updateMask }: UpdateSnapshotRequest,
): Promise<Snapshot> {
  if (patch === undefined) throw invalidArgument('The UpdateSnapshotRequest must have a snapshot.');
  const { id, version, record, resource } = snapshots.require(patch.name);
  const changed = masked(SnapshotSchema, { current: resource, patch }, updateMask, RULE);
  checkLabels(changed.labels);
  const { expireTime } = changed;
  const expiresAt = expireTime === undefined ? 0 : timestampMs(expireTime);
  if (expiresAt <= clock.now() || expiresAt > record.createdAt + SNAPSHOT_LIFE_MS) {
    throw invalidArgument(
      'The expire_time must lie between now and 7 days after the creation of the snapshot.',
    );
  }
  const value = { ...record, resource: snapshotResource(changed) };
  await broker.change([{ do: 'put', kind: SNAPSHOT_KIND, key: id, value, expected: version }]);
  const { project } = parseResourceName(patch.name, 'snapshots');
  return shownSnapshot(catalog, { id, record, resource: changed }, project);
}
