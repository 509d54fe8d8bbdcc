/** Which group a client joins. The members of a group take messages from each other, and the right to read a topic must not allow that. */
import type { ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import type { GroupClaims } from './group-claims.ts';
import { nameOf } from './principal.ts';
import type { Requirement, ResourceKind } from './resource.ts';

/** Stands between a group's name and its user's name. */
export const USER_SEPARATOR = '~';

export interface GroupRequest {
  readonly kind: ResourceKind;
  /** The channel or the pattern that the group reads. */
  readonly channel: ChannelName;
  /** Empty: the client is in no group. */
  readonly group: string;
  /** The principals who are known to be members of the group with this very name. */
  readonly members: readonly string[];
}

interface Member {
  readonly clientId: string;
  readonly principal: string;
  may(requirement: Requirement): boolean;
  noteRefusal(requirement: Requirement): void;
}

/** What a gate knows of the groups of its isolated users. */
export interface GroupRules {
  readonly claims: GroupClaims;
  /** False for a store in which users may have shared groups without a right. */
  hasOwnGroups(): boolean;
  memberOf(principal: string): Pick<Member, 'may'>;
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

/**
 * The group that an isolated user joins under a name. With the right to the group's channel, that is the shared one. Otherwise it is
 * the user's own, or, where that could split a shared group, the shared one unless another user has it. Throws `forbidden` then.
 */
export function isolatedGroup(client: Member, request: GroupRequest, rules: GroupRules): string {
  const { kind, channel, group, members } = request;
  if (group === '') return group;
  const right = { kind, access: 'read', channel: groupChannel(group) } as const;
  const mayShare = client.may(right);
  const holder = rules.claims.holderOf(request);
  if (holder === undefined && rules.hasOwnGroups())
    return mayShare ? group : qualifiedName(group, client.clientId);
  // A user who may no longer read the channel gives the group up.
  const reads = (principal: string): boolean =>
    rules.memberOf(principal).may({ kind, access: 'read', channel });
  const users = [holder ?? [], members].flat().filter(reads);
  if (users.length === 0) rules.claims.claim(request, client.principal);
  if (mayShare || users.length === 0 || users.some((one) => nameOf(one) === client.clientId)) return group;
  client.noteRefusal(right);
  throw new BrokerError(
    'forbidden',
    `Access denied: ${client.clientId} may not join the group '${group}' of ${channel}, which another user has. ` +
      `To share its messages, grant Read on ${right.channel}. To get all of them, choose another group name`,
  );
}
