import { create } from '@bufbuild/protobuf';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { pageOfListing } from '../../requests/paging.ts';
import { parseResourceName } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  ListTopicSnapshotsResponseSchema,
  type ListTopicSnapshotsRequest,
  type ListTopicSnapshotsResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Names of the snapshots of a topic, by id, whichever project they are in. */
export function listTopicSnapshots(
  { catalog, client, snapshots }: GcpServices,
  request: ListTopicSnapshotsRequest,
): ListTopicSnapshotsResponse {
  const { id, record } = catalog.requireTopic(request.topic);
  const { project } = parseResourceName(request.topic, 'topics');
  const { items, nextPageToken } = pageOfListing(
    {
      from: (first: string) => snapshots.ofTopic(id, record.createdAt, first),
      keyOf: (info) => info.id,
      includes: (info) => client.sees('queue', `gcp.snapshot.${info.id}` as ChannelName),
    },
    request,
  );
  const names = items.map((item) => catalog.projects.shownName(project, 'snapshots', item.id));
  return create(ListTopicSnapshotsResponseSchema, { snapshots: names, nextPageToken });
}
