import type { RegistryView } from '../../../../core/registry/types.js';
import { findTopic, type Topic } from '../../topics/topics.js';
import { ErrorCode, KafkaError } from '../../wire/errors.js';
import { GROUP_LIMITS } from '../limits.js';
import { ASSIGNORS } from './assignors.js';
import { subscribedTopics, type Member, type Profile } from './member.js';
import { isSame, NO_PARTITIONS } from './partitions.js';

/** The assignor that most members ask for. */
export function electAssignor(members: readonly Member[]): string {
  const votes = (name: string): number => members.filter(({ profile }) => profile.assignor === name).length;
  return [...ASSIGNORS.keys()].reduce((best, name) => (votes(name) > votes(best) ? name : best));
}

/** Throws GROUP_MAX_SIZE_REACHED if members with these subscriptions would be too many or too large for one group. */
export function requireRoom(registry: RegistryView, profiles: readonly Profile[]): void {
  const { membersMax, subscribedTopicsMax, subscribedPartitionsMax } = GROUP_LIMITS;
  const names = namesOf(profiles);
  const partitions = existing(registry, names).reduce((sum, topic) => sum + topic.partitions, 0);
  if (
    profiles.length > membersMax ||
    names.size > subscribedTopicsMax ||
    partitions > subscribedPartitionsMax
  )
    throw new KafkaError(
      ErrorCode.GROUP_MAX_SIZE_REACHED,
      `The group would have ${profiles.length} members, ${names.size} topics and ${partitions} partitions. The limits are ${membersMax}, ${subscribedTopicsMax} and ${subscribedPartitionsMax}.`,
    );
}

/** Gives each member its target, and returns whether any has changed. */
export function assignTargets(registry: RegistryView, members: readonly Member[], assignor: string): boolean {
  const subscribers = members.map(({ id, profile, target }) => ({
    name: profile.instanceId ?? id,
    topics: subscribedTopics(profile),
    target,
  }));
  const topics = existing(registry, namesOf(members.map(({ profile }) => profile)));
  const targets = ASSIGNORS.get(assignor)?.(subscribers, topics) ?? [];
  let hasChanged = false;
  for (const [i, member] of members.entries()) {
    const target = targets[i] ?? NO_PARTITIONS;
    hasChanged ||= !isSame(member.target, target);
    member.target = target;
  }
  return hasChanged;
}

function namesOf(profiles: readonly Profile[]): Set<string> {
  return new Set(profiles.flatMap(({ topicNames, regexTopics }) => [...topicNames, ...regexTopics]));
}

function existing(registry: RegistryView, names: ReadonlySet<string>): Topic[] {
  return [...names].sort().flatMap((name) => findTopic(registry, name) ?? []);
}
