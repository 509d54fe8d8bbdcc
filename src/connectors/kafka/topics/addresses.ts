import type { RegistryView } from '../../../core/registry/types.ts';
import type { ChannelAddress } from '../../kit/resources/addresses.ts';
import { channelOf, PREFIX, TOPIC_KIND, topicNameProblem, topicOfChannel } from './names.ts';
import type { TopicRecord } from './topics.ts';

/** Reads the name of a partition, and that of a topic which ends with a dot. */
export function readAddress(registry: RegistryView, text: string): ChannelAddress | undefined {
  const { topic, partition } = topicOfChannel(text);
  const channel = channelOf(topic);
  if (!text.startsWith(PREFIX) || channel === text || topicNameProblem(topic) !== undefined) return undefined;
  if (text === PREFIX + topic) return { channel };
  if (partition >= (registry.get<TopicRecord>(TOPIC_KIND, topic)?.value.partitions ?? Infinity))
    return undefined;
  return { channel, part: { property: 'partition', matches: (value) => value === String(partition) } };
}
