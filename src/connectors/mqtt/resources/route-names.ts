// What the names of MQTT's resources mean as the ends of a route.
import { unescape } from 'node:querystring';
import type { ChannelName } from '../../../core/channel-name.ts';
import { filterProblem, parseFilter, textProblem, topicProblem } from '../topics/filters.ts';
import { isReserved } from '../topics/reserved.ts';
import {
  SESSION_PREFIX,
  SHARE_PREFIX,
  shareChannel,
  STATE_CHANNEL,
  topicOfChannel,
} from '../topics/names.ts';
import { shareIdOf } from './kinds.ts';

export function nameProblem(channel: ChannelName, side: 'source' | 'target'): string | undefined {
  if (channel === STATE_CHANNEL) return 'is internal to the broker';
  if (side === 'target' && (sessionIdOf(channel) ?? sharedSubscriptionIdOf(channel)) !== undefined)
    return 'takes no messages. Route to a topic instead';
  const topic = topicOfChannel(channel);
  if (topic === undefined) return undefined;
  const { group, filter } = parseFilter(topic);
  if (side === 'source' && group !== undefined)
    return `is a shared subscription. Its name in a route is '${shareChannel(group, filter)}'`;
  if (side === 'target' && isReserved(topic)) return 'is under $SYS, which belongs to the broker';
  return textProblem(topic, side === 'source' ? filterProblem : topicProblem);
}

export function sessionIdOf(channel: ChannelName): string | undefined {
  return channel.startsWith(SESSION_PREFIX) ? unescape(channel.slice(SESSION_PREFIX.length)) : undefined;
}

export function sharedSubscriptionIdOf(channel: ChannelName): string | undefined {
  if (!channel.startsWith(SHARE_PREFIX)) return undefined;
  const parts = channel.slice(SHARE_PREFIX.length).split('~');
  const [group = '', ...filter] = parts.map((part) => unescape(part));
  return shareIdOf(group, filter.join('~'));
}
