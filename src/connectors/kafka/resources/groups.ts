// Consumer groups as resources. Their offsets and links are read from the store, and their members' state from the coordinator.
import { BrokerError } from '../../../core/errors.js';
import type { RegistryView } from '../../../core/registry/types.js';
import * as v from 'valibot';
import type { ReaderOperations } from '../../kit/resources/partitions.js';
import type { Resource, ResourceCollection, ResourceOperations } from '../../kit/resources/resources.js';
import { storedGroupIds } from '../groups/stored-groups.js';
import type { Shared } from '../shared.js';
import { groupChannelOf, requireRight } from '../session/rights.js';
import { channelOf } from '../topics/names.js';
import { findTopic } from '../topics/topics.js';
import { readGroupStats, isStored, type GroupStats } from './group-stats.js';
import { brokerErrorOf } from './errors.js';
import { KAFKA_RIGHTS } from '../session/declarations.js';

const KIND = 'kafka-group';
const TYPE = 'Kafka consumer group';
const SOURCE = 'kafka-topic';

export function groupCollection(registry: RegistryView): ResourceCollection {
  return {
    kind: KIND,
    description: { protocolName: 'Apache Kafka', type: TYPE, role: 'reader', linksTo: [SOURCE], fields: [] },
    ...reading(
      registry,
      () => storedGroupIds(registry),
      (id) => (isStored(registry, id) ? readGroupStats(registry, id) : undefined),
    ),
  };
}

function reading(
  registry: RegistryView,
  sortedIds: () => readonly string[],
  find: (id: string) => GroupStats | undefined,
): Pick<ResourceCollection, 'list' | 'get'> {
  const get = (id: string): Resource | undefined => {
    // The group with the empty id cannot be named in a path.
    const group = id === '' ? undefined : find(id);
    return group && resourceOf(registry, group);
  };
  return {
    get,
    list: (from) =>
      sortedIds()
        .filter((id) => id >= from)
        .flatMap((id) => get(id) ?? []),
  };
}

function resourceOf(registry: RegistryView, group: GroupStats): Resource {
  const { id } = group;
  const channel = groupChannelOf(id);
  return {
    kind: KIND,
    id,
    type: TYPE,
    name: id,
    channel,
    role: 'reader',
    usesLog: false,
    isVisibleTo: (client) => client.sees('log', channel),
    // The links are not part of the details, which would name topics that the client may not see.
    describe() {
      const { type, protocolType, protocol } = group.record;
      return { definition: { name: id, type, protocolType, assignor: protocol }, links: [] };
    },
    routing() {
      const committed = group.offsets.map(({ topic }) => topic);
      const topics = [...new Set([...committed, ...group.assignedTopics])];
      const existing = topics.filter((topic) => findTopic(registry, topic) !== undefined).sort();
      return { links: existing.map((topic) => ({ relation: 'source', kind: SOURCE, id: topic })) };
    },
    progress: () => ({
      memberCount: group.memberCount,
      offsets: group.offsets.map(({ topic, partition, offset, committedAt }) => ({
        kind: SOURCE,
        id: topic,
        partition,
        log: channelOf(topic, partition),
        offset,
        committedAt,
      })),
    }),
  };
}

function converted(caught: unknown): never {
  throw brokerErrorOf(caught);
}

/** As for Kafka's own requests, changing a group needs Read for the group, and for each topic whose offsets change. */
export function groupActions(
  { groups, partitioned }: Shared,
  registry: RegistryView,
): {
  operations: ResourceOperations;
  readers: ReaderOperations;
} {
  const inspect: ReaderOperations['inspect'] = async ({ id: groupId }) => {
    const { state = 'Empty', members = [] } = (await groups.describe({ groupId }).catch(converted)) ?? {};
    return {
      state,
      members: members.map(({ memberId, clientId, host, instanceId, assignment }) => ({
        id: memberId,
        clientId,
        host: host.replace(/^\//, ''),
        instanceId: instanceId ?? undefined,
        assignment: assignment.flatMap(({ topic, partitions }) =>
          partitions.map((partition) => ({ kind: SOURCE, id: topic, partition })),
        ),
      })),
    };
  };
  return {
    operations: {
      schema: v.looseObject({}),
      idOf: () => undefined,
      create: () =>
        Promise.reject(
          new BrokerError(
            'invalid-argument',
            `A ${TYPE} cannot be created here. It begins when a consumer joins it or commits an offset.`,
          ),
        ),
      async delete({ client }, group) {
        requireRight({ client, rights: KAFKA_RIGHTS.DeleteGroups }, 'group', group.id);
        await groups.delete({ groupId: group.id });
      },
    },
    readers: {
      inspect,
      async fetch(query) {
        const found = await partitioned?.storedGroups(query).catch(converted);
        const byId = new Map(found?.map((group) => [group.id, group]));
        return (
          found &&
          reading(
            registry,
            () => [...byId.keys()].sort(),
            (id) => byId.get(id),
          )
        );
      },
      async setOffsets({ client }, group, { offsets, dryRun }) {
        requireRight({ client, rights: KAFKA_RIGHTS.OffsetCommit }, 'group', group.id);
        for (const { id } of offsets)
          requireRight({ client, rights: KAFKA_RIGHTS.OffsetCommit }, 'topic', id);
        const { length } = (await inspect(group)).members;
        if (length > 0)
          throw new BrokerError(
            'precondition',
            `Cannot reset the offsets of ${TYPE} '${group.id}': it has ${length === 1 ? '1 member' : `${length} members`}, whose next commit would undo the reset. Stop its consumers first.`,
          );
        const wanted = offsets.map(({ id: topic, partition, offset }) => ({ topic, partition, offset }));
        if (!dryRun) await groups.setOffsets({ groupId: group.id, offsets: wanted }).catch(converted);
      },
    },
  };
}
