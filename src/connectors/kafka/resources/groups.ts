// Consumer groups and share groups as resources. Their offsets and links are read from the store, and their members' state from the coordinator.
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import * as v from 'valibot';
import type {
  ReaderLock,
  ReaderOperations,
  ReaderQuery,
  ReaderState,
} from '../../kit/resources/partitions.ts';
import type { Resource, ResourceCollection, ResourceOperations } from '../../kit/resources/resources.ts';
import { storedGroupIds } from '../groups/stored-groups.ts';
import type { Shared } from '../shared.ts';
import { groupChannelOf, requireRight } from '../session/rights.ts';
import { channelOf } from '../topics/names.ts';
import { hiddenGroups } from '../tracing/group-names.ts';
import { findTopic } from '../topics/topics.ts';
import { readGroupStats, shareGroupsIn, withShareOffsets, isStored, type GroupStats } from './group-stats.ts';
import { brokerErrorOf } from './errors.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { groupConfigs } from '../groups/group-settings.ts';
import { describeWindows, sharedTopicsOf } from '../groups/share/windows.ts';
import { mapInSlices } from '../session/lists.ts';

const KIND = 'kafka-group';
const TYPE = 'Kafka consumer group';
const SOURCE = 'kafka-topic';

export function groupCollection(registry: RegistryView): ResourceCollection {
  return {
    kind: KIND,
    description: { protocolName: 'Apache Kafka', type: TYPE, role: 'reader', linksTo: [SOURCE], fields: [] },
    hiddenInTrace: hiddenGroups,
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
    get type() {
      return group.record.type === 'share' ? 'Kafka share group' : TYPE;
    },
    name: id,
    channel,
    role: 'reader',
    usesLog: false,
    isVisibleTo: (client) => client.sees('log', channel),
    // The links are not part of the details, which would name topics that the client may not see.
    describe() {
      const { type, protocolType, protocol } = group.record;
      const configs = groupConfigs(registry, id);
      const settings = Object.keys(configs).length === 0 ? {} : { configs };
      return { definition: { name: id, type, protocolType, assignor: protocol, ...settings }, links: [] };
    },
    routing() {
      const committed = group.offsets.map(({ topic }) => topic);
      const topics = [...new Set([...committed, ...group.assignedTopics])];
      const existing = topics.filter((topic) => findTopic(registry, topic) !== undefined).sort();
      return { links: existing.map((topic) => ({ relation: 'source', kind: SOURCE, id: topic })) };
    },
    progress: () => ({
      memberCount: group.memberCount,
      pausedAt: group.record.pausedAt,
      offsets: group.offsets.map(({ topic, partition, offset, committedAt, finished }) => ({
        kind: SOURCE,
        id: topic,
        partition,
        log: channelOf(topic, partition),
        offset,
        committedAt,
        finished,
      })),
    }),
  };
}

function converted(caught: unknown): never {
  throw brokerErrorOf(caught);
}

async function inspectGroup(
  { groups }: Shared,
  { batches, registry }: Broker,
  groupId: string,
): Promise<ReaderState> {
  const group = await groups.describe({ groupId });
  const members = (group?.members ?? []).map(({ memberId, clientId, host, instanceId, assignment }) => ({
    id: memberId,
    clientId,
    host: host.replace(/^\//, ''),
    instanceId: instanceId ?? undefined,
    assignment: assignment.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ kind: SOURCE, id: topic, partition })),
    ),
  }));
  if (group?.type !== 'share') return { state: group?.state ?? 'Empty', members };
  const windows = await describeWindows(batches, groupId, sharedTopicsOf(registry, group), true);
  const locks = windows.flatMap(({ topic: id, partition, runs }) =>
    runs.flatMap(({ first, end, deliveries, lease }): ReaderLock | [] =>
      lease === undefined
        ? []
        : {
            kind: SOURCE,
            id,
            partition,
            member: lease.holder,
            first,
            last: end - 1,
            deliveries,
            lockedUntil: lease.endsAt,
          },
    ),
  );
  return { state: group.state, members, locks };
}

async function fetchGroups(
  { partitioned }: Shared,
  broker: Broker,
  query: ReaderQuery,
): ReturnType<ReaderOperations['fetch']> {
  const { registry } = broker;
  const remote = await partitioned?.storedGroups(query);
  const byId = new Map(remote?.map((group) => [group.id, group]));
  const wanted =
    query.isForCount === true
      ? []
      : (remote ?? shareGroupsIn(registry, query.id)).filter(
          ({ id, record }) => record.type === 'share' && id === (query.id ?? id),
        );
  if (remote === undefined && wanted.length === 0) return undefined;
  await mapInSlices(wanted, async (group) =>
    byId.set(group.id, await withShareOffsets(broker, group, query.source)),
  );
  if (remote !== undefined)
    return reading(
      registry,
      () => [...byId.keys()].sort(),
      (id) => byId.get(id),
    );
  return reading(
    registry,
    () => storedGroupIds(registry),
    (id) => (isStored(registry, id) ? (byId.get(id) ?? readGroupStats(registry, id)) : undefined),
  );
}

/** As for Kafka's own requests, changing a group needs Read for the group, and for each topic whose offsets change. */
export function groupActions(
  shared: Shared,
  broker: Broker,
): {
  operations: ResourceOperations;
  readers: ReaderOperations;
} {
  const { groups } = shared;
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
      async checkClients({ client }, { id }) {
        requireRight({ client, rights: KAFKA_RIGHTS.DeleteGroups }, 'group', id);
        const { state = 'Empty' } = (await groups.describe({ groupId: id })) ?? {};
        if (state !== 'Empty')
          throw new BrokerError('precondition', `Group '${id}' has members. Stop its consumers first.`);
      },
      async delete({ client }, group) {
        requireRight({ client, rights: KAFKA_RIGHTS.DeleteGroups }, 'group', group.id);
        await groups.delete({ groupId: group.id });
      },
    },
    readers: {
      inspect: ({ id }) => inspectGroup(shared, broker, id).catch(converted),
      fetch: (query) => fetchGroups(shared, broker, query).catch(converted),
      async setPausedAt({ client }, { id: groupId }, { pausedAt: at, dryRun }) {
        requireRight({ client, rights: KAFKA_RIGHTS.DeleteGroups }, 'group', groupId);
        await groups.setPausedAt({ groupId, at, dryRun }).catch(converted);
      },
      async setOffsets({ client }, group, { offsets, dryRun }) {
        requireRight({ client, rights: KAFKA_RIGHTS.OffsetCommit }, 'group', group.id);
        for (const { id } of offsets)
          requireRight({ client, rights: KAFKA_RIGHTS.OffsetCommit }, 'topic', id);
        const {
          type,
          memberCount: length = 0,
          isAtRest,
        } = (await groups.describe({ groupId: group.id }).catch(converted)) ?? {};
        const orPause =
          group.progress?.().pausedAt === undefined
            ? `, or pause the group with \`polymq pause ${KIND} ${group.id}\``
            : ', or wait until they have given up their partitions';
        if (length > 0 && isAtRest !== true)
          throw new BrokerError(
            'precondition',
            `Cannot reset the offsets of ${group.type} '${group.id}': it has ${length === 1 ? '1 member' : `${length} members`}, whose next commit would undo the reset. Stop its consumers first${type === 'share' ? '' : orPause}.`,
          );
        const wanted = offsets.map(({ id: topic, partition, offset }) => ({ topic, partition, offset }));
        const set = type === 'share' ? groups.setShareOffsets : groups.setOffsets;
        if (!dryRun) await set({ groupId: group.id, offsets: wanted }).catch(converted);
      },
    },
  };
}
