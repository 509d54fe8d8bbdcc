import { DELETED_TOPIC, resourceName } from '../names/resource-names.ts';
import type { Catalog } from '../registry/catalog.ts';
import type { SnapshotInfo } from '../registry/records.ts';
import type { Snapshot } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** A snapshot as it is shown under a project. Once its topic is deleted, it does not belong to a new one of the same name. */
export function shownSnapshot(
  catalog: Catalog,
  { id, record, resource }: Omit<SnapshotInfo, 'version'>,
  project: string,
): Snapshot {
  const hasTopic = catalog.topic(record.topicId)?.record.createdAt === record.topicCreatedAt;
  const name = resourceName(project, 'snapshots', id);
  return { ...resource, name, topic: hasTopic ? resource.topic : DELETED_TOPIC };
}
