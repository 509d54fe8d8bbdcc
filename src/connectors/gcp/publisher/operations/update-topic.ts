import { invalidArgument } from '../../errors.ts';
import { runChecks } from '../../extensions.ts';
import { masked } from '../../requests/field-mask.ts';
import { TOPIC_KIND, topicRecord } from '../../registry/records.ts';
import { checkRegions, checkTopic } from '../../registry/topic-rules.ts';
import { parseResourceName, resourceName } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  TopicSchema,
  type Topic,
  type UpdateTopicRequest,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { keepLog } from '../log-retention.ts';
import { MUTABLE_TOPIC_FIELDS } from '../../requests/mutable-fields.ts';

const RULE = {
  request: 'UpdateTopicRequest',
  mutable: MUTABLE_TOPIC_FIELDS,
  essential: new Set(['schema_settings.schema']),
};

const REGION_PATHS = new Set([
  'message_storage_policy',
  'message_storage_policy.allowed_persistence_regions',
]);

/** Atomically changes the fields that the mask names. */
export async function updateTopic(
  services: GcpServices,
  { topic: patch, updateMask }: UpdateTopicRequest,
): Promise<Topic> {
  const { broker, catalog, extensions } = services;
  if (patch === undefined) throw invalidArgument('The UpdateTopicRequest must have a topic.');
  const { id, version, record, resource } = catalog.requireTopic(patch.name);
  const topic = masked(TopicSchema, { current: resource, patch }, updateMask, RULE);
  checkTopic(topic);
  const policy = topic.messageStoragePolicy;
  if (policy !== undefined && updateMask?.paths.some((path) => REGION_PATHS.has(path)) === true)
    checkRegions(policy.allowedPersistenceRegions);
  await runChecks(extensions.topicChecks, topic, resource);
  const value = topicRecord(topic, record.createdAt);
  await broker.change([{ do: 'put', kind: TOPIC_KIND, key: id, value, expected: version }]);
  await keepLog(services, id);
  const { project } = parseResourceName(patch.name, 'topics');
  return { ...topic, name: resourceName(project, 'topics', id) };
}
