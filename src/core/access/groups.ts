/**
 * Stands between a group's name and its user's name. An isolated user has separate groups, because the members of a group
 * take messages from each other, and the right to read a topic must not allow that.
 */
import type { ChannelName } from '../channel-name.js';
import type { Requirement, ResourceKind } from './resource.js';

export const USER_SEPARATOR = '~';

interface Member {
  readonly clientId: string;
  readonly isIsolated: boolean;
  may(requirement: Requirement): boolean;
}

/** A user's own variant of a name that clients choose. No two users get the same result. */
export function qualifiedName(name: string, user: string): string {
  const encode = (character: string): string => `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  return name + USER_SEPARATOR + user.replace(/[%~/]/g, encode);
}

/** A group's name in access rules. */
export function groupChannel(group: string): ChannelName {
  return `polymq.group.${group}` as ChannelName;
}

/** The group that a client joins under this name. An isolated user has its own, unless it may read the group's channel. */
export function groupFor(client: Member, kind: ResourceKind, group: string): string {
  const isShared =
    group === '' || !client.isIsolated || client.may({ kind, access: 'read', channel: groupChannel(group) });
  return isShared ? group : qualifiedName(group, client.clientId);
}
