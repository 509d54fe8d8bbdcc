import type { Authority } from '../../../../core/access/authority.ts';
import type { Client } from '../../../../core/access/gatekeeper.ts';
import { nameOf } from '../../../../core/access/principal.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { need, type Need, type Right } from '../../../kit/access/declarations.ts';
import { hasRight } from '../../../kit/delivery/run-as-user.ts';

/** A subscription, rule or schedule. It has no name in access rules, and may share its topic, bus or group with those of other users. */
export interface Owned {
  readonly owner: string | undefined;
  /** Where it delivers. Undefined stands for a URL or a function, which no right covers. */
  readonly targets: readonly (ChannelName | undefined)[];
  /** Its topic, bus or group. A user with Manage on this channel has every right to the resource. */
  readonly parent: ChannelName;
}

export function isOwner(client: Client, owner: string | undefined): boolean {
  return owner !== undefined && nameOf(owner) === client.clientId;
}

/** What a client needs unless it is the owner: `right` on every target, or Manage on the parent. */
export function nonOwnerNeeds(
  client: Client,
  { owner, targets, parent }: Owned,
  right: Right,
): readonly Need[] {
  if (isOwner(client, owner)) return [];
  const onParent = need('manage', 'queue', parent);
  if (hasRight(client, onParent) || targets.length === 0) return [onParent];
  // A refusal names the missing right, and must not reveal a target that lists hide.
  const isHidden = (channel: ChannelName): boolean => client.isIsolated && !client.sees('queue', channel);
  return targets.map((channel) =>
    channel === undefined || isHidden(channel) ? onParent : need(right, 'queue', channel),
  );
}

/** `nonOwnerNeeds`, if users are isolated and the resource exists. */
export function isolationNeeds(client: Client, owned: Owned | undefined, right: Right): readonly Need[] {
  return client.isIsolated && owned !== undefined ? nonOwnerNeeds(client, owned, right) : [];
}

/** Whether lists show the resource to a client who sees its topic, bus or group. */
export function isListed(client: Authority, owned: () => Owned): boolean {
  return !client.isIsolated || nonOwnerNeeds(client, owned(), 'any').every((one) => hasRight(client, one));
}
