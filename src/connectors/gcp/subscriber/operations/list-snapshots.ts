import { create } from '@bufbuild/protobuf';
import type { ChannelName } from '../../../../core/channel-name.js';
import { pageOfListing } from '../../requests/paging.js';
import { parseProject, resourceName } from '../../names/resource-names.js';
import type { GcpServices } from '../../services.js';
import {
  ListSnapshotsResponseSchema,
  type ListSnapshotsRequest,
  type ListSnapshotsResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.js';

/** Lists a project's snapshots by id. */
export function listSnapshots(
  { catalog, client, snapshots }: GcpServices,
  request: ListSnapshotsRequest,
): ListSnapshotsResponse {
  const project = parseProject(request.project);
  // To the access rules a snapshot is a queue of this name.
  const { items, nextPageToken } = pageOfListing(
    {
      from: (first: string) => snapshots.list(first),
      keyOf: (info) => info.id,
      includes: (info) =>
        catalog.projects.includes(project, 'snapshots', info.id) &&
        client?.sees('queue', `gcp.snapshot.${info.id}` as ChannelName) !== false,
    },
    request,
  );
  const shown = items.map(({ id, resource }) => ({
    ...resource,
    name: resourceName(project, 'snapshots', id),
  }));
  return create(ListSnapshotsResponseSchema, { snapshots: shown, nextPageToken });
}
