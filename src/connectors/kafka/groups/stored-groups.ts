// A group is one registry entry, and each member another, so that a large group stays below the limit of one value.
import type { RegistryView } from '../../../core/registry/types.ts';
import { keyPrefixOf, OFFSETS_KIND, type CommittedOffset } from './offsets.ts';
import type { Batch } from './writer.ts';

export const GROUP_KIND = 'kafka.group';
export const MEMBER_KIND = 'kafka.group-member';

/** `consumer` is the protocol of KIP-848, in which the broker assigns the partitions. */
export type GroupType = 'classic' | 'consumer' | 'share';

export interface GroupRecord {
  readonly type: GroupType;
  /** Such as `consumer` or `connect`. Empty for a group that nobody has joined. */
  readonly protocolType: string;
  /** The assignor. */
  readonly protocol: string;
  /** The generation or the group epoch. */
  readonly generation: number;
  readonly leaderId: string;
  /** When its last member left, in message time. 0 if it has never had one. */
  readonly emptySince: number;
  /** Of a share group: the numbers of partitions of the topics in which it may have windows, by topic id. */
  readonly sharedTopics?: Readonly<Record<string, number>> | undefined;
  /** The numbers that they had when a subscription added them. Only those partitions start at `share.auto.offset.reset`. */
  readonly initialPartitions?: Readonly<Record<string, number>> | undefined;
  /** When an operator paused it, in message time. Its members are assigned no partitions meanwhile. */
  readonly pausedAt?: number | undefined;
  /** Of a classic group: its members have got empty assignments in place of those that their leader made. */
  readonly isAssignmentWithheld?: true | undefined;
}

export interface StoredGroup<Member extends { readonly id: string } = { readonly id: string }> {
  readonly record: GroupRecord;
  readonly members: readonly Member[];
}

export const NEW_GROUP: StoredGroup<never> = {
  record: { type: 'classic', protocolType: '', protocol: '', generation: 0, leaderId: '', emptySince: 0 },
  members: [],
};

/** The groups that have been joined or have offsets, sorted. */
export function storedGroupIds(registry: RegistryView): string[] {
  const ids = new Set(registry.list(GROUP_KIND).map(({ key }) => key));
  for (let from = ''; ;) {
    const [first] = registry.scan<CommittedOffset>(OFFSETS_KIND, from);
    if (first === undefined) return [...ids].sort();
    ids.add(first.value.groupId);
    // `0` is the character after `/`, so this skips the group's other offsets.
    from = first.key.replace(/\/.*|$/s, '0');
  }
}

/** A group as it was when it last became stable or empty. */
export function storedGroup(registry: RegistryView, groupId: string): StoredGroup {
  const record = registry.get<GroupRecord>(GROUP_KIND, groupId)?.value;
  if (record === undefined) return NEW_GROUP;
  const members = registry.scan<{ id: string }>(MEMBER_KIND, '', keyPrefixOf(groupId));
  return { record, members: Array.from(members, ({ value }) => value) };
}

export function putGroup(batch: Batch, groupId: string, { record, members }: StoredGroup): void {
  const prefix = keyPrefixOf(groupId);
  const gone = batch.keys(MEMBER_KIND, prefix);
  batch.add({ do: 'put', kind: GROUP_KIND, key: groupId, value: record });
  for (const value of members) {
    gone.delete(prefix + value.id);
    putMember(batch, groupId, value);
  }
  batch.remove(MEMBER_KIND, gone);
}

export function putMember(batch: Batch, groupId: string, value: { readonly id: string }): void {
  batch.add({ do: 'put', kind: MEMBER_KIND, key: keyPrefixOf(groupId) + value.id, value });
}

/** With its members and offsets. */
export function removeGroup(batch: Batch, groupId: string): void {
  batch.remove(GROUP_KIND, [groupId]);
  for (const kind of [MEMBER_KIND, OFFSETS_KIND]) batch.remove(kind, batch.keys(kind, keyPrefixOf(groupId)));
}
