import { create } from '@bufbuild/protobuf';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { pageOfListing } from '../../requests/paging.ts';
import { parseProject } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  ListSnapshotsResponseSchema,
  type ListSnapshotsRequest,
  type ListSnapshotsResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { shownSnapshot } from '../snapshot-view.ts';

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
        client.sees('queue', `gcp.snapshot.${info.id}` as ChannelName),
    },
    request,
  );
  const shown = items.map((info) => shownSnapshot(catalog, info, project));
  return create(ListSnapshotsResponseSchema, { snapshots: shown, nextPageToken });
}
