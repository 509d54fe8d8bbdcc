import type { ChannelName } from '../../../../core/channel-name.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import { namespaceOf } from '../../shared/namespaces.ts';

/* A group's key is its name, after a prefix outside the default namespace. A schedule's key is `{group key}:{name}`. */

export const GROUP_PREFIX = 'scheduler.';
export const DEFAULT_GROUP = 'default';

/** A group's name in access rules and traces, and the queue of its pending deliveries. A channel's name cannot end with a dot. */
export function groupChannel(group: string): ChannelName {
  return (GROUP_PREFIX + group.replace(/\.$/, '%2E')) as ChannelName;
}

/** The key of the group that a channel with Scheduler's prefix belongs to. */
export function groupOfChannel(channel: string): string {
  return channel.slice(GROUP_PREFIX.length).replace(/%2E$/, '.');
}

export function scheduleKey(group: string, name: string): string {
  return `${group}:${name}`;
}

export function partsOfScheduleKey(key: string): { readonly group: string; readonly name: string } {
  const colon = key.indexOf(':');
  return { group: key.slice(0, colon), name: key.slice(colon + 1) };
}

function arnOf(config: AwsConfig, type: string, group: string): string {
  const { region, accountId } = namespaceOf(config, group);
  return `arn:aws:scheduler:${region}:${accountId}:${type}/${nameOfKey(group)}`;
}

export function groupArn(config: AwsConfig, group: string): string {
  return arnOf(config, 'schedule-group', group);
}

export function scheduleArn(config: AwsConfig, key: string): string {
  const { group, name } = partsOfScheduleKey(key);
  return `${arnOf(config, 'schedule', group)}/${name}`;
}
