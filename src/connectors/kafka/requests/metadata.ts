import type { ClusterView } from '../network/brokers.ts';
import { LEADER_EPOCH } from '../records/wire-batches.ts';
import { failureOf, TOPIC_CODES } from '../session/failures.ts';
import type { Call, Handler } from '../session/handler.ts';
import { distinct, mapInSlices } from '../session/lists.ts';
import { clusterOperationsOf, topicOperationsOf } from '../session/operations.ts';
import { requireRight, requireTopicById } from '../session/rights.ts';
import { channelOf } from '../topics/names.ts';
import {
  allTopics,
  findTopic,
  NO_TOPIC_ID,
  requireTopicName,
  unknownTopic,
  type Topic,
} from '../topics/topics.ts';
import { reportRefusedMetadata } from '../tracing/refusals.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type {
  MetadataRequestTopic,
  MetadataResponsePartition,
  MetadataResponseTopic,
} from '../wire/gen/messages.ts';
import { meetsNeeds } from '../../kit/access/declarations.ts';
import { KAFKA_POINTS } from '../strict-points.ts';

const CODES = { ...TOPIC_CODES, unavailable: ErrorCode.LEADER_NOT_AVAILABLE };
/** The topics that one request creates. Clients ask again for the others. */
const CREATIONS_MAX = 100;
const FIRST_VERSION_WITH_TOPIC_IDS = 10;

export const metadata: Handler<'Metadata'> = {
  versions: [0, 12],
  async handle(request, call) {
    const { topics: asked, allowAutoTopicCreation } = request;
    const { client, shared, connection, version } = call;
    const { brokers, shares } = shared;
    let view = brokers.viewOf(connection);
    if (view.brokers.length > 1 && asked?.length !== 0 && shares.mayHaveSessions)
      view = brokers.viewOf(connection, await shares.finder.find(connection));
    const creations =
      allowAutoTopicCreation && shared.config.autoCreateTopicsEnable ? { left: CREATIONS_MAX } : undefined;
    const withOperations = (topic: Topic): MetadataResponseTopic => ({
      name: topic.name,
      topicId: topic.id,
      // The encoder reads this in the topic's own step, so the partitions of all topics are never in memory together.
      get partitions() {
        return describePartitions(topic, view);
      },
      topicAuthorizedOperations: request.includeTopicAuthorizedOperations
        ? topicOperationsOf(call, topic.name)
        : undefined,
    });
    const describe = async (one: MetadataRequestTopic): Promise<MetadataResponseTopic> => {
      try {
        const topic = await topicOf(one, creations, call);
        if (topic === undefined)
          return { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, name: one.name, topicId: one.topicId };
        if (version >= FIRST_VERSION_WITH_TOPIC_IDS) shared.resets.lookingUp(connection, topic);
        return withOperations(topic);
      } catch (caught) {
        if (!isById(one)) reportRefusedMetadata(call, caught, one.name ?? '');
        const name = one.name ?? (version < 12 ? '' : null);
        return { errorCode: failureOf(caught, call, CODES).errorCode, name, topicId: one.topicId };
      }
    };
    // Version 0 cannot send null, and asks for all topics with an empty list.
    const topics =
      asked === null || (version === 0 && asked.length === 0)
        ? allTopics(client.broker.registry)
            .filter(({ name }) => client.sees('log', channelOf(name)))
            .map(withOperations)
        : await mapInSlices(
            distinct(asked, (one) => (isById(one) ? `id ${one.topicId}` : `name ${one.name}`)),
            describe,
          );
    return {
      brokers: [...view.brokers],
      clusterId: view.clusterId,
      controllerId: view.controller.nodeId,
      topics,
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? clusterOperationsOf(call)
        : undefined,
    };
  },
};

function isById({ name, topicId }: MetadataRequestTopic): boolean {
  return name === null || (name === '' && topicId !== NO_TOPIC_ID);
}

/** `creations` is undefined if missing topics are not created. Returns undefined for a new topic that the client must ask for again. */
async function topicOf(
  asked: MetadataRequestTopic,
  creations: { left: number } | undefined,
  call: Call,
): Promise<Topic | undefined> {
  const { client, shared } = call;
  if (isById(asked)) return requireTopicById(call, asked.topicId);
  const name = asked.name ?? '';
  const { broker } = client;
  requireRight(call, 'topic', name);
  const known = findTopic(broker.registry, name);
  if (known !== undefined) return known;
  requireTopicName(name);
  if (creations === undefined || !mayCreate(call, name)) throw unknownTopic(name);
  if (creations.left-- <= 0)
    throw new KafkaError(
      ErrorCode.LEADER_NOT_AVAILABLE,
      `One request creates at most ${CREATIONS_MAX} topics.`,
    );
  try {
    const created = await shared.topics.createOnFirstUse(
      call.connection.login.access.clientFor('CreateTopics'),
      name,
    );
    const problem = `Topic '${name}' was created on first use. Kafka answers that request with UNKNOWN_TOPIC_OR_PARTITION, so the client must retry.`;
    return shared.strict.applies(KAFKA_POINTS['kafka-auto-creation'], name, problem) ? undefined : created;
  } catch (caught) {
    const isRace = caught instanceof KafkaError && caught.code === ErrorCode.TOPIC_ALREADY_EXISTS;
    const created = isRace ? findTopic(broker.registry, name) : undefined;
    if (created === undefined) throw caught;
    return created;
  }
}

/** A reader that waits for its topic has done nothing wrong, so no refusal is counted. Where ACLs alone decide, it is refused as in Kafka. */
function mayCreate({ connection, rights: { each } }: Call, name: string): boolean {
  const { access } = connection.login;
  const client = access.clientFor('CreateTopics');
  if (access.needsAcls) client.require('log', 'manage', channelOf(name));
  return each.newTopic !== undefined && meetsNeeds(client, each.newTopic, name);
}

export function describePartitions(
  { name, partitions }: Topic,
  view: ClusterView,
): MetadataResponsePartition[] {
  return Array.from({ length: partitions }, (_, partitionIndex) => {
    const leaderId = view.leaderOf(channelOf(name, partitionIndex));
    const nodes = [leaderId];
    return { partitionIndex, leaderId, leaderEpoch: LEADER_EPOCH, replicaNodes: nodes, isrNodes: nodes };
  });
}
