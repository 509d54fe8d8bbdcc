import type { ChannelAddress } from '../../kit/resources/addresses.ts';
import {
  filterProblem,
  hasWildcards,
  literalPrefix,
  matcherOf,
  parseFilter,
  sampleTopic,
} from './filters.ts';
import { PREFIX, shareChannel, topicChannel, topicOfChannel } from './names.ts';

/** Reads a topic that is not percent-encoded, a filter and a shared subscription. Only the first needs the prefix. */
export function readAddress(text: string): ChannelAddress | undefined {
  const hasPrefix = text.startsWith(PREFIX);
  const name = hasPrefix ? (topicOfChannel(text) ?? text.slice(PREFIX.length)) : text;
  if (text.includes('*') || text.startsWith(`${PREFIX}~`) || filterProblem(name) !== undefined)
    return undefined;
  const { group, filter } = parseFilter(name);
  if (group !== undefined) return { channel: shareChannel(group, filter) };
  if (!hasWildcards(filter)) return hasPrefix ? { channel: topicChannel(filter) } : undefined;
  const isTopic = matcherOf(filter);
  const matches = (channel: string): boolean => {
    const topic = topicOfChannel(channel);
    return topic !== undefined && isTopic(topic);
  };
  return {
    // A dot is encoded only at the end of a name.
    channel: `${topicChannel(literalPrefix(filter)).replace(/%2E$/, '')}*`,
    filter: { matches, sample: topicChannel(sampleTopic(filter)) },
  };
}
