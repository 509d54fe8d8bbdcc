import { invalidArgument } from '../../errors.js';
import { runChecks } from '../../extensions.js';
import { masked } from '../../requests/field-mask.js';
import { TOPIC_KIND, topicRecord } from '../../registry/records.js';
import { checkRegions, checkTopic } from '../../registry/topic-rules.js';
import { parseResourceName, resourceName } from '../../names/resource-names.js';
import type { GcpServices } from '../../services.js';
import {
  TopicSchema,
  type Topic,
  type UpdateTopicRequest,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.js';
import { keepLog } from '../log-retention.js';

const RULE = {
  request: 'UpdateTopicRequest',
  mutable: new Set([
    'labels',
    'message_retention_duration',
    'message_storage_policy',
    'kms_key_name',
    'schema_settings',
    'ingestion_data_source_settings',
    'message_transforms',
  ]),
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
