import { parseResourceName, resourceName } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import type { GetSnapshotRequest, Snapshot } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Returns a snapshot, named in the project of the request. */
export function getSnapshot({ snapshots }: GcpServices, request: GetSnapshotRequest): Snapshot {
  const { id, resource } = snapshots.require(request.snapshot);
  const { project } = parseResourceName(request.snapshot, 'snapshots');
  return { ...resource, name: resourceName(project, 'snapshots', id) };
}
