import { hasLengthLimit } from '../../../core/queue-state.ts';
import { formatBytes } from '../../kit/portable/message.ts';
import type { ReachedQueue } from '../../kit/portable/writer.ts';
import { compileFilter } from '../messages/filter.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import type { PublishedMessage } from '../wire/publish.ts';

/** Finds the queues with a length limit that a message of the topic would reach. A subscription gets a limit through an alias. */
export function limitedQueueFinder(
  { catalog }: GcpServices,
  topicId: string,
): (message: PublishedMessage | undefined) => readonly ReachedQueue[] {
  const { broker } = catalog;
  const limited = [...catalog.subscriptionsOf(topicId)].flatMap(({ id, resource }) => {
    const channel = subscriptionChannel(id);
    if (resource.detached || broker.resolve(channel) === channel || !hasLengthLimit(broker, channel))
      return [];
    return { channel, matches: compileFilter(resource.filter) };
  });
  return (message) => {
    if (message === undefined || limited.length === 0) return [];
    const attributes = new Map(
      message.attributes.map(({ key, value }) => [formatBytes(key), formatBytes(value)]),
    );
    return limited
      .filter(({ matches }) => matches(attributes))
      .map(({ channel }) => ({ channel, bytes: message.data.length }));
  };
}
