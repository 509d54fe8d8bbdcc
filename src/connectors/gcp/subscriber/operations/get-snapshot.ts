import { parseResourceName } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import type { GetSnapshotRequest, Snapshot } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { shownSnapshot } from '../snapshot-view.ts';

/** Returns a snapshot, named in the project of the request. */
export function getSnapshot({ catalog, snapshots }: GcpServices, request: GetSnapshotRequest): Snapshot {
  const info = snapshots.require(request.snapshot);
  const { project } = parseResourceName(request.snapshot, 'snapshots');
  return shownSnapshot(catalog, info, project);
}
