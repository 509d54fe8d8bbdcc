// What the broker knows of shovels without the connector's code.
import type { ChannelName } from '../../../core/channel-name.js';
import type { RegistryView } from '../../../core/registry/types.js';
import type { QueueFeeds } from '../../kit/channel-prefixes.js';
import type { QueueRecord } from '../topology/records.js';
import type { ShovelRecord } from '../model/shovels.js';

export const COPY_QUEUE_PREFIX = 'polymq-shovel-';

/** Whether a stored shovel collects messages in the queue, or has left some there. That is a use, also while the shovel waits. */
export function isKeptByShovel(registry: RegistryView, name: string): boolean {
  return (
    name.startsWith(COPY_QUEUE_PREFIX) &&
    registry
      .list<ShovelRecord>('amqp.shovel')
      .some(
        ({ value }) =>
          value.copyQueue === name || value.formerBindings?.some(({ queue }) => queue === name) === true,
      )
  );
}

/** The queue in which a shovel collects the messages of an exchange counts for that exchange. */
export const COPY_QUEUE_FEEDS: QueueFeeds = {
  registryKind: 'amqp.queue',
  read({ value }, registry) {
    const { name, channel } = value as QueueRecord;
    if (!name.startsWith(COPY_QUEUE_PREFIX)) return undefined;
    const shovel = registry.list<ShovelRecord>('amqp.shovel').find((one) => one.value.copyQueue === name);
    const exchange = shovel?.value.value['src-exchange'];
    if (typeof exchange !== 'string') return undefined;
    return {
      queue: channel as ChannelName,
      topics: [channel.slice(0, channel.lastIndexOf(name)) + exchange],
    };
  },
};
