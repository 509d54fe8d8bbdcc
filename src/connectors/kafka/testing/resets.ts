import type { Broker } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { GroupCoordinator } from '../groups/coordinator.js';
import { topicsOf } from '../groups/group.js';
import type { NewOffset } from '../groups/offsets.js';
import { channelOf, PREFIX, TOPIC_KIND, topicOfChannel } from '../topics/names.js';
import { allTopics, type Topic, findTopicById, type Topics } from '../topics/topics.js';
import type { Connection } from '../session/connection.js';
import type { SavedResources } from '../../kit/connector.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { nextTurn } from '../../../base/turn.js';

/** The topics that are remembered for one connection. */
const FETCHED_TOPICS_MAX = 10_000;

/**
 * Lets running consumers carry on after the test API's reset. Offsets never go back, so a reset moves the start of each partition to its
 * end. A consumer that found itself before that, or without an offset, would jump to the latest offset and might skip the next test's records.
 */
export class Resets {
  readonly #broker: Broker;
  readonly #coordinator: GroupCoordinator;
  readonly #isTesting: boolean;
  /** The first offset of each partition after the last reset. */
  #starts = new Map<ChannelName, NewOffset>();
  /** The ids of the topics that each open connection has fetched. A consumer without a group is known only by these. */
  readonly #fetched = new Map<Connection, Set<string>>();

  constructor({ ownBroker, faults }: ServerContext, coordinator: GroupCoordinator) {
    this.#isTesting = faults !== undefined;
    this.#broker = ownBroker;
    this.#coordinator = coordinator;
  }

  fetching(connection: Connection, { id }: Topic): void {
    if (!this.#isTesting || connection.signal.aborted) return;
    const ids = this.#fetched.get(connection) ?? new Set();
    if (ids.size === 0) connection.signal.addEventListener('abort', () => this.#fetched.delete(connection));
    if (ids.size >= FETCHED_TOPICS_MAX && !ids.has(id)) ids.clear();
    this.#fetched.set(connection, ids.add(id));
  }

  /** A topic stays while it has a running consumer, which would read a new topic of that name from its old offset. */
  saveResources(topics: Topics): SavedResources {
    let consumed = new Set<string>();
    return {
      restore: async () => {
        // The end of a connection that its client has just closed takes a whole turn to be read.
        await nextTurn();
        await nextTurn();
        for (const group of this.#coordinator.all()) group.dropDisconnected();
        consumed = this.#consumedTopics();
        topics.leftovers.clear();
      },
      revise(kind, key, { saved, current }) {
        if (kind !== TOPIC_KIND || saved !== undefined || !consumed.has(key)) return saved;
        topics.leftovers.add(key);
        return current;
      },
      keeps: (channel) => channel.startsWith(PREFIX) && topics.leftovers.has(topicOfChannel(channel).topic),
    };
  }

  #consumedTopics(): Set<string> {
    const fetched = [...this.#fetched].flatMap(([{ socket }, ids]) => (socket.readable ? [...ids] : []));
    return new Set([
      ...fetched.flatMap((id) => findTopicById(this.#broker.registry, id)?.name ?? []),
      ...this.#coordinator.all().flatMap((group) => [...topicsOf(group.describe())]),
    ]);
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
