// What the broker knows of shovels without the connector's code.
import type { ChannelName } from '../../../core/channel-name.ts';
import type { QueueFeeds } from '../../kit/channel-prefixes.ts';
import type { QueueRecord } from '../topology/records.ts';
import { COPY_QUEUE_PREFIX } from '../config.ts';
import type { ShovelRecord } from '../model/shovels.ts';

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
