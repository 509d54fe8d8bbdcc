import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { GroupCoordinator } from '../groups/coordinator.ts';
import { topicsOf } from '../groups/group.ts';
import { OFFSETS_KIND, type NewOffset } from '../groups/offsets.ts';
import { channelOf, PREFIX, TOPIC_KIND, topicOfChannel } from '../topics/names.ts';
import { allTopics, type Topic, findTopicById, type Topics } from '../topics/topics.ts';
import type { Connection } from '../session/connection.ts';
import type { SavedResources } from '../../kit/connector.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { CutOff } from '../../../core/faults/cut-off.ts';
import { realTime } from '../../../base/clock.ts';
import { nextTurn } from '../../../base/turn.ts';
import { RESET_POINTS } from '../../kit/strict-points.ts';
import { GROUP_KIND, MEMBER_KIND } from '../groups/stored-groups.ts';
import { DEAD_LETTER_TOPIC, GROUP_CONFIG_KIND, groupSetting } from '../groups/group-settings.ts';
import { DEAD_LETTER_OWNERS_KIND } from '../groups/dead-letter-owners.ts';

const GROUP_SETTING_KINDS = [GROUP_CONFIG_KIND, DEAD_LETTER_OWNERS_KIND];

/** The topics that are remembered for one connection. */
const NOTED_TOPICS_MAX = 10_000;
const GROUP_KINDS = [GROUP_KIND, MEMBER_KIND, OFFSETS_KIND];

interface TopicIds {
  readonly open: Map<Connection, Set<string>>;
  /** The ids of connections that the test has cut off, until a client uses them again. */
  readonly cutOff: Map<string, CutOff>;
}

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
  readonly #fetched: TopicIds = { open: new Map(), cutOff: new Map() };
  /** The ids that each open connection has been told. Its client fails with UNKNOWN_TOPIC_ID if such a topic is created again. */
  readonly #lookedUp: TopicIds = { open: new Map(), cutOff: new Map() };
  readonly #strict: ServerContext['strict'];

  constructor({ ownBroker, faults, strict }: ServerContext, coordinator: GroupCoordinator) {
    this.#strict = strict;
    this.#isTesting = faults !== undefined;
    this.#broker = ownBroker;
    this.#coordinator = coordinator;
  }

  fetching(connection: Connection, topic: Topic): void {
    this.#remember(this.#fetched, connection, topic);
  }

  lookingUp(connection: Connection, topic: Topic): void {
    this.#remember(this.#lookedUp, connection, topic);
  }

  #remember(all: TopicIds, connection: Connection, { id }: Topic): void {
    if (!this.#isTesting || connection.signal.aborted) return;
    all.cutOff.delete(id);
    const ids = all.open.get(connection) ?? new Set();
    if (ids.size === 0)
      connection.signal.addEventListener('abort', () => {
        all.open.delete(connection);
        if (connection.isCutOff) for (const one of ids) all.cutOff.set(one, new CutOff());
      });
    if (ids.size >= NOTED_TOPICS_MAX && !ids.has(id)) ids.clear();
    all.open.set(connection, ids.add(id));
  }

  /** A topic stays while it has a running consumer, which would read a new topic of that name from its old offset. */
  saveResources(topics: Topics): SavedResources {
    let consumed = new Set<string>();
    let known = new Set<string>();
    let warnings: string[] = [];
    const isSpared = (name: string): boolean => {
      const point = RESET_POINTS['reset-under-client'];
      if (!known.has(name)) return false;
      if (this.#strict.enforces(point)) return true;
      const problem = `The reset has removed ${channelOf(name)}, although a connected client knows its id and may now fail with UNKNOWN_TOPIC_ID. Declare the topic, or reset with keepResources.`;
      warnings.push(this.#strict.hit(point, channelOf(name), problem));
      return false;
    };
    return {
      restore: async () => {
        // The end of a connection that its client has just closed takes a whole turn to be read.
        await nextTurn();
        await nextTurn();
        for (const group of this.#coordinator.all()) this.#coordinator.absent.drop(group);
        consumed = this.#consumedTopics();
        known = new Set(this.#namesIn(this.#lookedUp));
        warnings = [];
        topics.leftovers.clear();
      },
      revise: (kind, key, { saved, current }) => {
        // Running members carry on with the settings that they were started with.
        if (GROUP_SETTING_KINDS.includes(kind) && this.#coordinator.find(key)?.isUnused === false)
          return saved ?? current;
        if (kind !== TOPIC_KIND || saved !== undefined || !(consumed.has(key) || isSpared(key))) return saved;
        topics.leftovers.add(key);
        return current;
      },
      warnings: () => warnings,
      isClientEntry: (kind) => GROUP_KINDS.includes(kind),
      keeps: (channel) => channel.startsWith(PREFIX) && topics.leftovers.has(topicOfChannel(channel).topic),
    };
  }

  #namesIn(all: TopicIds): string[] {
    const open = [...all.open].flatMap(([{ socket }, ids]) => (socket.readable ? [...ids] : []));
    const now = realTime(this.#coordinator.context.clock).now();
    for (const [id, client] of all.cutOff) if (!client.mayReturn(now)) all.cutOff.delete(id);
    return [...open, ...all.cutOff.keys()].flatMap(
      (id) => findTopicById(this.#broker.registry, id)?.name ?? [],
    );
  }

  /** They include the dead-letter topics of running groups. */
  #consumedTopics(): Set<string> {
    const running = this.#coordinator.all().filter(({ isUnused }) => !isUnused);
    return new Set([
      ...this.#namesIn(this.#fetched),
      ...running.map(({ summary }) =>
        groupSetting(this.#coordinator.context, summary.groupId, DEAD_LETTER_TOPIC),
      ),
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
    const consumerGroups = this.#coordinator.all().filter(({ record }) => record.type !== 'share');
    const commits = consumerGroups.map((group) => {
      const topics = topicsOf(group.describe());
      const offsets = [...starts.values()].filter(({ topic }) => topics.has(topic));
      return { groupId: group.summary.groupId, clientId: '', offsets };
    });
    await this.#coordinator.commit(commits);
  }
}
