import { tryJson } from '../../../input/files/json.ts';
import { asNumber, asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { filled } from '../../kit/importer.ts';
import { notKnown } from '../../kit/not-known.ts';
import type { TerraformMapping, TerraformResource } from '../../kit/terraform.ts';
import { ACCESS_TYPES, importAcls, importQuotas } from '../access/terraform.ts';
import { importSubjects, REGISTRY_TYPES } from '../schema-registry/terraform.ts';
import { KafkaError } from '../wire/errors.ts';
import { PARTITIONS_MAX, topicNameProblem } from './names.ts';
import { checkedConfigs, type TopicConfigs } from './topic-settings.ts';

/** The arguments of each provider's topic, and its default number of partitions. */
const TOPICS: Readonly<
  Record<string, readonly [name: string, partitions: string, configs: string, fallback?: number]>
> = {
  kafka_topic: ['name', 'partitions', 'config'],
  confluent_kafka_topic: ['topic_name', 'partitions_count', 'config', 6],
  aws_msk_topic: ['name', 'partition_count', 'configs'],
};

/** They say where the topic is, and how often it is copied. */
const WITHOUT_EFFECT =
  /^(replication_factor|kafka_cluster|cluster_arn|rest_endpoint|credentials|region|configs_actual)$/;

export const terraform: TerraformMapping = {
  related: /^(confluent_)?kafka_|^confluent_(schema|subject)_/,
  types: [...Object.keys(TOPICS), ...REGISTRY_TYPES, ...ACCESS_TYPES],
  computed: { kafka_topic: { id: (topic) => topic.required('name') } },
  convert(project) {
    const topics = new Map<string, Table>();
    for (const [type, [nameKey, partitionsKey, configsKey, fallback]] of Object.entries(TOPICS))
      project.each(type, (resource) => {
        const name = resource.required(nameKey);
        const problem = topics.has(name) ? `the topic '${name}' is already defined` : topicNameProblem(name);
        if (problem !== undefined) notKnown(problem);
        const partitions = resource.attempt(partitionsKey, () => {
          const count = asNumber(resource.value(partitionsKey) ?? fallback) ?? NaN;
          return Number.isInteger(count) && count >= 1 && count <= PARTITIONS_MAX
            ? count
            : notKnown(`it must be a whole number from 1 to ${PARTITIONS_MAX}`);
        });
        topics.set(name, filled({ name, partitions, configs: configsOf(resource, configsKey) }));
        resource.skipRest(WITHOUT_EFFECT);
      });
    const notes: string[] = [];
    const subjects = importSubjects(project, notes);
    return {
      settings: filled({
        'connectors.kafka.enable': true,
        'connectors.kafka.topics': [...topics.values()],
        'connectors.kafka.schemaRegistryEnable': subjects.length > 0 ? true : undefined,
        'connectors.kafka.subjects': subjects,
        'connectors.kafka.acls': importAcls(project, notes),
        'connectors.kafka.quotas': importQuotas(project),
      }),
      notes,
    };
  },
};

/** The settings that the broker accepts. They are added one at a time, so that a bad one does not take the others with it. */
function configsOf(resource: TerraformResource, key: string): TopicConfigs {
  const fromJson = (): Table => {
    const configs = tryJson(resource.text(key) ?? '{}');
    return isTable(configs) ? configs : notKnown('it is not a JSON object');
  };
  const given = key === 'configs' ? resource.attempt(key, fromJson) : resource.texts(key);
  return Object.entries(given ?? {}).reduce(
    (kept: TopicConfigs, [name, value]) =>
      resource.attempt(`${key}.${name}`, () => {
        try {
          return checkedConfigs([...Object.entries(kept), [name, asText(value) ?? '']]);
        } catch (error) {
          if (error instanceof KafkaError) notKnown(error.message);
          throw error;
        }
      }) ?? kept,
    {},
  );
}
