// What the broker knows of shovels without the connector's code.
import type { ChannelName } from '../../../core/channel-name.js';
import type { QueueFeeds } from '../../kit/channel-prefixes.js';
import type { QueueRecord } from '../topology/records.js';
import { COPY_QUEUE_PREFIX } from '../config.js';
import type { ShovelRecord } from '../model/shovels.js';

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
