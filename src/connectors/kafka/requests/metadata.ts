import type { ClusterView } from '../network/brokers.js';
import { LEADER_EPOCH } from '../records/wire-batches.js';
import { failureOf, TOPIC_CODES } from '../session/failures.js';
import type { Call, Handler } from '../session/handler.js';
import { requireRight, requireTopicById } from '../session/rights.js';
import { channelOf } from '../topics/names.js';
import {
  allTopics,
  findTopic,
  NO_TOPIC_ID,
  requireTopicName,
  unknownTopic,
  type Topic,
} from '../topics/topics.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import type { MetadataRequestTopic, MetadataResponseTopic } from '../wire/gen/messages.js';

const CODES = { ...TOPIC_CODES, unavailable: ErrorCode.LEADER_NOT_AVAILABLE };

export const metadata: Handler<'Metadata'> = {
  versions: [0, 12],
  async handle({ topics: asked, allowAutoTopicCreation }, call) {
    const { client, shared, connection, version } = call;
    const view = shared.brokers.viewOf(connection);
    const mayCreate = allowAutoTopicCreation && shared.config.autoCreateTopicsEnable;
    const describe = async (one: MetadataRequestTopic): Promise<MetadataResponseTopic> => {
      try {
        return describeTopic(await topicOf(one, mayCreate, call), view);
      } catch (caught) {
        const name = one.name ?? (version < 12 ? '' : null);
        return { errorCode: failureOf(caught, call, CODES).errorCode, name, topicId: one.topicId };
      }
    };
    // Version 0 cannot send null, and asks for all topics with an empty list.
    const topics =
      asked === null || (version === 0 && asked.length === 0)
        ? allTopics(client.broker.registry)
            .filter(({ name }) => client.sees('log', channelOf(name)))
            .map((topic) => describeTopic(topic, view))
        : await Promise.all(
            [...new Map(asked.map((one) => [`${one.topicId} ${one.name}`, one])).values()].map(describe),
          );
    return {
      brokers: [...view.brokers],
      clusterId: view.clusterId,
      controllerId: view.controller.nodeId,
      topics,
    };
  },
};

async function topicOf(
  { name, topicId }: MetadataRequestTopic,
  mayCreate: boolean,
  { client, shared }: Call,
): Promise<Topic> {
  if (name === null || (name === '' && topicId !== NO_TOPIC_ID))
    return requireTopicById(client, 'describe', topicId);
  const { broker } = client;
  requireRight(client, 'describe', channelOf(name));
  const known = findTopic(broker.registry, name);
  if (known !== undefined) return known;
  requireTopicName(name);
  if (!mayCreate || !client.may({ kind: 'log', access: 'write', channel: channelOf(name) }))
    throw unknownTopic(name);
  try {
    return await shared.topics.create(broker, { name });
  } catch (caught) {
    const isRace = caught instanceof KafkaError && caught.code === ErrorCode.TOPIC_ALREADY_EXISTS;
    const created = isRace ? findTopic(broker.registry, name) : undefined;
    if (created === undefined) throw caught;
    return created;
  }
}

function describeTopic({ name, id, partitions }: Topic, view: ClusterView): MetadataResponseTopic {
  return {
    name,
    topicId: id,
    partitions: Array.from({ length: partitions }, (_, partitionIndex) => {
      const leaderId = view.leaderOf(channelOf(name, partitionIndex));
      return {
        partitionIndex,
        leaderId,
        leaderEpoch: LEADER_EPOCH,
        replicaNodes: [leaderId],
        isrNodes: [leaderId],
      };
    }),
  };
}
