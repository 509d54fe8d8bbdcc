// Samples the groups that this node coordinates, for the search for problems.
import { mapInSteps, runInSlices, Slice, type Steps } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { AssignedPartition, ReaderSample } from '../../kit/resources/reader-samples.ts';
import type { StoredMember as ClassicMember } from '../groups/classic/member.ts';
import type { StoredMember as ConsumerMember } from '../groups/consumer/member.ts';
import { clientKeyOf, positionOfMember } from '../groups/fetch-positions.ts';
import type { FetchPosition } from '../groups/services.ts';
import type { GroupDescription, MemberDescription } from '../groups/group.ts';
import { offsetsOfGroup, type CommittedOffset } from '../groups/offsets.ts';
import { describeWindows, sharedTopicsOf } from '../groups/share/windows.ts';
import { storedGroup, storedGroupIds } from '../groups/stored-groups.ts';
import type { Shared } from '../shared.ts';
import { channelOf } from '../topics/names.ts';
import { KafkaError } from '../wire/errors.ts';

type Member = AssignedPartition['member'];
type Assignment = Pick<AssignedPartition, 'topic' | 'partition' | 'member'>;

/** The positions of one client in one log, by `${log} ${client}`. */
type Positions = ReadonlyMap<string, readonly FetchPosition[]>;

/** By the same key, the groups in which such a client has the log, with their commits. Only keys with several positions are in it. */
type Sharers = ReadonlyMap<string, readonly { readonly id: string; readonly commit: number | undefined }[]>;

interface Fetches {
  readonly positions: Positions;
  readonly sharers: Sharers;
}

interface FoundGroup {
  readonly registry: RegistryView;
  readonly id: string;
  readonly group: GroupDescription | undefined;
}

/** A group is left out while its coordinator or one of its partitions is moving. */
export async function sampleGroups(shared: Shared, broker: Broker): Promise<ReaderSample[]> {
  const { groups, partitioned, fetchPositions } = shared;
  const found: FoundGroup[] = [];
  const slice = new Slice();
  for (const registry of partitioned?.registries ?? [broker.registry])
    for (const id of storedGroupIds(registry)) {
      if (slice.isSpent()) await slice.next();
      const hasMembers = storedGroup(registry, id).members.length > 0;
      const group = hasMembers ? await groups.describe({ groupId: id }).catch(ifMoving) : undefined;
      if (group !== null) found.push({ registry, id, group });
    }
  const members = found.flatMap(({ group }) => (group?.type === 'share' ? [] : (group?.members ?? [])));
  const clients = [...new Set(members.map(namesOf).map(({ clientId, host }) => clientKeyOf(clientId, host)))];
  const positions = Map.groupBy(
    await fetchPositions.inCluster(clients),
    ({ log, client }) => `${log} ${client}`,
  );
  const sharers = await runInSlices(sharersAmong(found, positions));
  const samples: ReaderSample[] = [];
  for (const one of found) {
    if (slice.isSpent()) await slice.next();
    const sample = await sampleOf(broker, one, { positions, sharers }).catch(ifMoving);
    if (sample !== null) samples.push(sample);
  }
  return samples;
}

function* sharersAmong(found: readonly FoundGroup[], positions: Positions): Steps<Sharers> {
  const sharers = new Map<string, { id: string; commit: number | undefined }[]>();
  if (positions.values().every((all) => all.length === 1)) return sharers;
  for (const { registry, id, group } of found) {
    if (group === undefined || group.type === 'share') continue;
    const commits = yield* commitsByLog(offsetsOfGroup(registry, id));
    yield* mapInSteps([...(yield* membersByLog(group))], ([log, { member }]) => {
      const key = `${log} ${clientKeyOf(member.clientId, member.host)}`;
      if ((positions.get(key)?.length ?? 0) > 1)
        sharers.getOrInsert(key, []).push({ id, commit: commits.get(log)?.offset });
    });
  }
  return sharers;
}

function* commitsByLog(
  offsets: readonly CommittedOffset[],
): Steps<ReadonlyMap<ChannelName, CommittedOffset>> {
  return new Map(yield* mapInSteps(offsets, (one) => [channelOf(one.topic, one.partition), one] as const));
}

function ifMoving(caught: unknown): null {
  if (caught instanceof BrokerError || caught instanceof KafkaError) return null;
  throw caught;
}

async function sampleOf(
  broker: Broker,
  { registry, id, group }: FoundGroup,
  fetches: Fetches,
): Promise<ReaderSample> {
  const offsets = offsetsOfGroup(registry, id);
  const lastCommitAt = offsets.reduce((latest, { committedAt }) => Math.max(latest, committedAt), 0);
  const sample = { kind: 'kafka-group', id, memberCount: group?.memberCount ?? 0, lastCommitAt };
  if (group?.state !== 'Stable') return { ...sample, partitions: [] };
  const partitions =
    group.type === 'share'
      ? await sharedPartitions(broker, group)
      : await runInSlices(ownedPartitions(registry, group, offsets, fetches));
  return { ...sample, partitions };
}

function* ownedPartitions(
  registry: RegistryView,
  group: GroupDescription,
  offsets: readonly CommittedOffset[],
  { positions, sharers }: Fetches,
): Steps<AssignedPartition[]> {
  const assigned = yield* membersByLog(group);
  const commits = yield* commitsByLog(offsets);
  const stored = storedGroup(registry, group.groupId).members as readonly (ClassicMember | ConsumerMember)[];
  // Java's clients send max.poll.interval.ms as their rebalance timeout.
  const timeouts = stored.map((one) => ('profile' in one ? one.profile : one).rebalanceTimeoutMs);
  const workMsMax = timeouts.reduce((longest, ms) => Math.max(longest, ms), 0);
  const partitions = yield* mapInSteps([...assigned], ([log, { member, topic, partition }]) => {
    const commit = commits.get(log);
    const key = `${log} ${clientKeyOf(member.clientId, member.host)}`;
    const rivals = (sharers.get(key) ?? []).filter(({ id }) => id !== group.groupId).map((one) => one.commit);
    const position = positionOfMember(positions.get(key) ?? [], commit?.offset, rivals);
    const progress = progressOf(commit?.offset, position);
    return (
      progress && {
        topic,
        partition,
        log,
        ...progress,
        committedAt: commit?.committedAt,
        finished: 0,
        member,
        workMsMax,
      }
    );
  });
  return partitions.filter((one) => one !== undefined);
}

/** Undefined if the member has neither committed nor fetched. */
function progressOf(
  committed: number | undefined,
  position: FetchPosition | undefined,
): Pick<AssignedPartition, 'offset' | 'inHand' | 'repeats'> | undefined {
  if (position === undefined)
    return committed === undefined ? undefined : { offset: committed, inHand: 0, repeats: 0 };
  const { asked, next, repeatedAt, repeats } = position;
  // A client that keeps going back to one offset has not finished the records that it has fetched since.
  const offset = committed ?? (repeats > 1 ? repeatedAt : asked);
  return {
    offset,
    inHand: next > asked ? Math.max(next - offset, 0) : 0,
    repeats: repeatedAt >= offset ? repeats : 0,
  };
}

async function sharedPartitions(
  { batches, registry }: Broker,
  group: GroupDescription,
): Promise<AssignedPartition[]> {
  const assigned = await runInSlices(membersByLog(group));
  const members = new Map<string | undefined, Member>(
    group.members.map((one) => [one.memberId, namesOf(one)]),
  );
  const windows = await describeWindows(batches, group.groupId, sharedTopicsOf(registry, group), true);
  const sampling = mapInSteps(windows, ({ topic, partition, start, finished, changedAt, canLease, runs }) => {
    const log = channelOf(topic, partition);
    const held = runs.find(({ lease }) => lease !== undefined);
    const member = members.get(held?.lease?.holder) ?? assigned.get(log)?.member;
    if (member === undefined) return undefined;
    return {
      topic,
      partition,
      log,
      offset: start,
      committedAt: changedAt,
      inHand: 0,
      repeats: 0,
      finished,
      member,
      workMsMax: 0,
      lease: held?.lease && { deliveries: held.deliveries, endsAt: held.lease.endsAt },
      stopsAt: canLease ? undefined : runs.at(-1)?.end,
    };
  });
  return (await runInSlices(sampling)).filter((one) => one !== undefined);
}

function* membersByLog({ members }: GroupDescription): Steps<ReadonlyMap<ChannelName, Assignment>> {
  const byLog = new Map<ChannelName, Assignment>();
  for (const member of members) {
    const names = namesOf(member);
    for (const { topic, partitions } of member.assignment) {
      for (const partition of partitions)
        byLog.set(channelOf(topic, partition), { topic, partition, member: names });
      yield;
    }
  }
  return byLog;
}

function namesOf({ memberId, clientId, host }: MemberDescription): Member {
  return { id: memberId, clientId, host: host.replace(/^\//, '') };
}
