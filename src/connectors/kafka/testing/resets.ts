import type { Broker } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { GroupCoordinator } from '../groups/coordinator.js';
import { topicsOf } from '../groups/group.js';
import type { NewOffset } from '../groups/offsets.js';
import { channelOf } from '../topics/names.js';
import { allTopics, type Topic } from '../topics/topics.js';

/**
 * Lets running consumers carry on after the test API's reset. Offsets never go back, so a reset moves the start of each partition to its
 * end. A consumer that found itself before that, or without an offset, would jump to the latest offset and might skip the next test's records.
 */
export class Resets {
  readonly #broker: Broker;
  readonly #coordinator: GroupCoordinator;
  /** The first offset of each partition after the last reset. */
  #starts = new Map<ChannelName, NewOffset>();

  constructor(ownBroker: Broker, coordinator: GroupCoordinator) {
    this.#broker = ownBroker;
    this.#coordinator = coordinator;
  }

  /** Where a Fetch reads. Clients accept the gap, as they do after compaction. */
  fetchOffsetOf({ id }: Topic, log: ChannelName, asked: number): number {
    const start = this.#starts.get(log);
    return start?.topicId === id && asked >= 0 ? Math.max(asked, start.offset) : asked;
  }

  /** Call it when the logs have been emptied and the groups cleared. Each group that still has members gets the new starts as its offsets. */
  async note(): Promise<void> {
    const starts = new Map<ChannelName, NewOffset>();
    for (const { name: topic, id: topicId, partitions } of allTopics(this.#broker.registry))
      for (let partition = 0; partition < partitions; partition++) {
        const channel = channelOf(topic, partition);
        const { start: offset } = (await this.#broker.batches.describe({ channel })).offsets;
        starts.set(channel, { topic, topicId, partition, offset, leaderEpoch: -1, metadata: '' });
      }
    this.#starts = starts;
    const commits = this.#coordinator.all().map((group) => {
      const topics = topicsOf(group.describe());
      const offsets = [...starts.values()].filter(({ topic }) => topics.has(topic));
      return { groupId: group.summary.groupId, clientId: '', offsets };
    });
    await this.#coordinator.commit(commits);
  }
}
