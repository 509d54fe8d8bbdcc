import type { ChannelName } from '../../../../core/channel-name.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import { keyOf, namespaceOf } from '../../shared/namespaces.ts';

/*
 * A bus's key is its name, after a prefix outside the default namespace. Archives, replays, connections and API destinations have keys
 * of the same form. A rule's key is `{bus key}:{name}`.
 */

export const BUS_PREFIX = 'eventbridge.';
/** Begins the header X-Amz-Target of every request. */
export const TARGET_PREFIX = 'AWSEvents.';
export const DEFAULT_BUS = 'default';
/** Begins the part of a channel's name that follows the bus. No bus has it in its name. */
export const SEPARATOR = '~';

/** A bus's name in access rules and traces, and the queue of its pending deliveries. */
export function busChannel(bus: string): ChannelName {
  return (BUS_PREFIX + bus) as ChannelName;
}

export function ruleKey(bus: string, name: string): string {
  return `${bus}:${name}`;
}

export function partsOfRuleKey(key: string): { readonly bus: string; readonly name: string } {
  const colon = key.indexOf(':');
  return { bus: key.slice(0, colon), name: key.slice(colon + 1) };
}

/** The ARN `…:{type}/{name}` of the resource with this key. */
export function eventsArn(config: AwsConfig, type: string, key: string): string {
  const { region, accountId } = namespaceOf(config, key);
  return `arn:aws:events:${region}:${accountId}:${type}/${nameOfKey(key)}`;
}

export function busArn(config: AwsConfig, bus: string): string {
  return eventsArn(config, 'event-bus', bus);
}

export function ruleArn(config: AwsConfig, key: string): string {
  const { bus, name } = partsOfRuleKey(key);
  const arn = eventsArn(config, 'rule', bus);
  return `${isDefaultBus(bus) ? arn.slice(0, -DEFAULT_BUS.length - 1) : arn}/${name}`;
}

const EVENTS_ARN = /^arn:[^:]+:events:([^:]*):([^:]*):([a-z-]+)\/([^/]+)(?:\/(.+))?$/;

/** Reads `arn:aws:events:{region}:{account}:{type}/{name}[/{rest}]`. `key` is the key of `name`. */
export function readEventsArn(
  config: AwsConfig,
  arn: string,
): { readonly type: string; readonly key: string; readonly rest: string | undefined } | undefined {
  const [, region, accountId, type, name = '', rest] = EVENTS_ARN.exec(arn) ?? [];
  if (type === undefined || name.startsWith('@')) return undefined;
  return { type, key: keyOf(config, name, { region, accountId }), rest };
}

/** An API destination's name in access rules. */
export function destinationResource(key: string): ChannelName {
  return `${BUS_PREFIX}${SEPARATOR}api-destination.${key}` as ChannelName;
}

/** A connection's name in access rules. */
export function connectionResource(key: string): ChannelName {
  return `${BUS_PREFIX}${SEPARATOR}connection.${key}` as ChannelName;
}

export function isDefaultBus(bus: string): boolean {
  return nameOfKey(bus) === DEFAULT_BUS;
}

export const ARCHIVE_PREFIX = 'eventbridge-archive.';

/** The log that holds an archive's events. */
export function archiveChannel(key: string): ChannelName {
  return (ARCHIVE_PREFIX + key) as ChannelName;
}
