import type { RegistryIndex } from '../../../core/registry/types.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import { TOPIC_KIND, topicInfo, type TopicInfo } from '../registry/records.ts';
import { DELETED_SCHEMA } from './names.ts';
import type { SchemaServices } from './revisions.ts';

/** Groups by the schema's id, without its project. */
const BY_SCHEMA: RegistryIndex = {
  kind: TOPIC_KIND,
  groupOf: (entry) => schemaOf(topicInfo(entry)).split('/')[3],
};

export function topicsWithSchema({ broker, catalog }: SchemaServices, id: string): readonly TopicInfo[] {
  return [...broker.registry.scanGroup(BY_SCHEMA, nameOfKey(id))]
    .map(topicInfo)
    .filter((topic) => catalog.projects.linkedKey(topic.id, schemaOf(topic), 'schemas') === id);
}

function schemaOf({ resource }: TopicInfo): string {
  return resource.schemaSettings?.schema ?? DELETED_SCHEMA;
}
