import { nameOfKey } from '../kit/access/namespaces.js';
import type { ChannelAddress } from '../kit/resources/addresses.js';
import { ARCHIVE_PREFIX, BUS_PREFIX, DEFAULT_BUS } from './event-model/events/names.js';
import { SNS_PREFIX, SQS_PREFIX } from './shared/names.js';
import { keyOf } from './shared/namespaces.js';
import { DEFAULT_GROUP, GROUP_PREFIX } from './event-model/scheduler/names.js';
import { queueKeyOfUrl, type QueueLookup } from './shared/urls.js';

const ARN = /^arn:[^:]+:(\w+):([^:]*):([^:]*):([a-z-]+\/)?([^:]+)$/;
/** By an ARN's service and resource type. */
const PREFIXES = new Map([
  ['sqs:', SQS_PREFIX],
  ['sns:', SNS_PREFIX],
  ['events:event-bus/', BUS_PREFIX],
  ['events:archive/', ARCHIVE_PREFIX],
  ['scheduler:schedule-group/', GROUP_PREFIX],
]);
const BUILT_IN = [
  [BUS_PREFIX, DEFAULT_BUS],
  [GROUP_PREFIX, DEFAULT_GROUP],
] as const;

/** Reads ARNs and queue URLs. */
export function readAddress(lookup: QueueLookup, text: string): ChannelAddress | undefined {
  const channel = channelOf(lookup, text) ?? text;
  const isBuiltIn = BUILT_IN.some(
    ([prefix, name]) => channel.startsWith(prefix) && nameOfKey(channel.slice(prefix.length)) === name,
  );
  return isBuiltIn || channel !== text ? { channel, isBuiltIn } : undefined;
}

function channelOf(lookup: QueueLookup, text: string): string | undefined {
  if (/^https?:\/\/.+\/(?:(?:[a-z\d-]+\.)?\d+|queue)\/./.test(text))
    return SQS_PREFIX + queueKeyOfUrl(lookup, text);
  const [, service = '', region, accountId, type = '', name = ''] = ARN.exec(text) ?? [];
  return PREFIXES.get(`${service}:${type}`)?.concat(keyOf(lookup.config, name, { region, accountId }));
}
