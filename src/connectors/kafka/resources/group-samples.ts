// Samples the groups that this node coordinates, for the search for problems.
import { mapInSteps, runInSlices, Slice, type Steps } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { AssignedPartition, ReaderSample } from '../../kit/resources/reader-samples.ts';
import type { StoredMember as ClassicMember } from '../groups/classic/member.ts';
import type { StoredMember as ConsumerMember } from '../groups/consumer/member.ts';
import type { GroupDescription, MemberDescription } from '../groups/group.ts';
import { offsetsOfGroup, type CommittedOffset } from '../groups/offsets.ts';
import { describeWindows, sharedTopicsOf } from '../groups/share/windows.ts';
import { storedGroup, storedGroupIds } from '../groups/stored-groups.ts';
import type { Shared } from '../shared.ts';
import { channelOf } from '../topics/names.ts';
import { KafkaError } from '../wire/errors.ts';

type Member = AssignedPartition['member'];

/** A group is left out while its coordinator or one of its partitions is moving. */
export async function sampleGroups({ groups, partitioned }: Shared, broker: Broker): Promise<ReaderSample[]> {
  const samples: ReaderSample[] = [];
  const slice = new Slice();
  for (const registry of partitioned?.registries ?? [broker.registry])
    for (const groupId of storedGroupIds(registry)) {
      if (slice.isSpent()) await slice.next();
      try {
        const hasMembers = storedGroup(registry, groupId).members.length > 0;
        const group = hasMembers ? await groups.describe({ groupId }) : undefined;
        samples.push(await sampleOf(broker, registry, groupId, group));
      } catch (caught) {
        if (!(caught instanceof BrokerError || caught instanceof KafkaError)) throw caught;
      }
    }
  return samples;
}

async function sampleOf(
  broker: Broker,
  registry: RegistryView,
  id: string,
  group: GroupDescription | undefined,
): Promise<ReaderSample> {
  const offsets = offsetsOfGroup(registry, id);
  const lastCommitAt = offsets.reduce((latest, { committedAt }) => Math.max(latest, committedAt), 0);
  const sample = { kind: 'kafka-group', id, memberCount: group?.memberCount ?? 0, lastCommitAt };
  if (group?.state !== 'Stable') return { ...sample, partitions: [] };
  const partitions =
    group.type === 'share'
      ? await sharedPartitions(broker, group)
      : await runInSlices(ownedPartitions(registry, group, offsets));
  return { ...sample, partitions };
}

function* ownedPartitions(
  registry: RegistryView,
  group: GroupDescription,
  offsets: readonly CommittedOffset[],
): Steps<AssignedPartition[]> {
  const assigned = yield* membersByLog(group);
  const stored = storedGroup(registry, group.groupId).members as readonly (ClassicMember | ConsumerMember)[];
  // Java's clients send max.poll.interval.ms as their rebalance timeout.
  const timeouts = stored.map((one) => ('profile' in one ? one.profile : one).rebalanceTimeoutMs);
  const workMsMax = timeouts.reduce((longest, ms) => Math.max(longest, ms), 0);
  const partitions = yield* mapInSteps(offsets, ({ topic, partition, offset }) => {
    const log = channelOf(topic, partition);
    const member = assigned.get(log);
    return member && { topic, partition, log, offset, finished: 0, member, workMsMax };
  });
  return partitions.filter((one) => one !== undefined);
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
  const sampling = mapInSteps(windows, ({ topic, partition, start, finished, canLease, runs }) => {
    const log = channelOf(topic, partition);
    const held = runs.find(({ lease }) => lease !== undefined);
    const member = members.get(held?.lease?.holder) ?? assigned.get(log);
    if (member === undefined) return undefined;
    return {
      topic,
      partition,
      log,
      offset: start,
      finished,
      member,
      workMsMax: 0,
      lease: held?.lease && { deliveries: held.deliveries, endsAt: held.lease.endsAt },
      stopsAt: canLease ? undefined : runs.at(-1)?.end,
    };
  });
  return (await runInSlices(sampling)).filter((one) => one !== undefined);
}

function* membersByLog({ members }: GroupDescription): Steps<ReadonlyMap<string, Member>> {
  const byLog = new Map<string, Member>();
  for (const member of members) {
    const names = namesOf(member);
    for (const { topic, partitions } of member.assignment) {
      for (const partition of partitions) byLog.set(channelOf(topic, partition), names);
      yield;
    }
  }
  return byLog;
}

function namesOf({ memberId, clientId, host }: MemberDescription): Member {
  return { id: memberId, clientId, host: host.replace(/^\//, '') };
}
