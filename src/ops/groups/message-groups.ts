import { realTime, type Clock } from '../../base/clock.ts';
import { Slice } from '../../base/slices.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { GroupList, GroupQuery, QueueGroups } from '../../core/group-types.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import type { QueueStats } from '../../core/queue-stats-types.ts';
import type { QueueSettings } from '../../core/queue-types.ts';
import { GROUPS, type GroupFacts, type GroupsCall } from '../services.ts';
import { HeaderWatch } from './header-watch.ts';

/** Lists and the overview leave out the facts of a node that is silent for this long. */
const PATIENCE_MS = 1_000;

type Partition = Pick<OpenBroker, 'groupsOf' | 'queueStats'>;
type FactsByQueue = (readonly [ChannelName, GroupFacts])[];

export interface MessageGroupParts {
  /** The partitions that this node leads. */
  readonly partitions: () => readonly Partition[];
  /** Message time. */
  readonly clock: Clock;
}

/** Whether a queue delivers its message groups in order. */
export function hasOrderedGroups({ subChannels, subChannelMarks, groupKey }: QueueSettings): boolean {
  return subChannels === 'ordered' && (groupKey !== undefined || subChannelMarks.length > 0);
}

/** Reads the message groups of queues on the nodes that lead them. It works only when it is asked, so it costs a message nothing. */
export class MessageGroups {
  readonly #parts: MessageGroupParts;
  readonly #bus: NodeBus;
  /** By `QueueGroups.identity`, so a watch ends with its queue or its leadership. */
  #watches = new WeakMap<object, HeaderWatch>();

  constructor(parts: MessageGroupParts, bus: NodeBus) {
    this.#parts = parts;
    this.#bus = bus;
    GROUPS.serve(bus, (question): Promise<GroupsCall['answer']> =>
      question.ask === 'facts'
        ? this.#ownFacts(question.queues)
        : this.#ownList(question.queue, question.query),
    );
  }

  /** Forgets all samples. */
  clear(): void {
    this.#watches = new WeakMap();
  }

  /** By real name. A queue without groups is left out, and so is one whose leader has not answered. */
  async factsOf(queues: readonly QueueStats[]): Promise<ReadonlyMap<ChannelName, GroupFacts>> {
    const facts = new Map<ChannelName, GroupFacts>();
    const wanted = new Set<ChannelName>();
    for (const { channel, settings, ready } of queues) {
      const isOrdered = hasOrderedGroups(settings);
      if (settings.groupKey?.attribute !== undefined || (isOrdered && ready > 0)) wanted.add(channel);
      if (isOrdered && ready === 0) facts.set(channel, { blocked: 0 });
    }
    if (wanted.size === 0) return facts;
    for (const [queue, own] of await this.#ownFacts([...wanted])) {
      facts.set(queue, own);
      wanted.delete(queue);
    }
    if (wanted.size === 0) return facts;
    const patience = { clock: realTime(this.#parts.clock), ms: PATIENCE_MS, suffice: () => true };
    const question = { ask: 'facts', queues: [...wanted] } as const;
    const { answers } = await GROUPS.askAll(this.#bus, question, { nodes: this.#bus.members(), patience });
    return new Map([...facts, ...[...answers.values()].flat()]);
  }

  /** `queue` is a real name. */
  async list(queue: ChannelName, query: GroupQuery): Promise<GroupList> {
    const own = await this.#ownList(queue, query);
    if (own !== null) return own;
    const { answers } = await GROUPS.askAll(this.#bus, { ask: 'list', queue, query });
    const found = [...answers.values()].find((answer) => answer !== null);
    if (found !== undefined) return found;
    throw new BrokerError(
      'unavailable',
      `Cannot list the groups of '${queue}', because the node that leads it has not answered. Its messages can still be browsed.`,
    );
  }

  /** Samples a queue that this node leads for its group header. Returns what `GroupFacts.withoutHeader` has. */
  watchHeader(stats: QueueStats): number | undefined {
    const header = stats.settings.groupKey?.attribute;
    const groups = header === undefined ? undefined : this.#find(stats.channel)?.groups;
    if (header === undefined || groups === undefined) return undefined;
    let watch = this.#watches.get(groups.identity);
    if (watch?.header !== header) this.#watches.set(groups.identity, (watch = new HeaderWatch(header)));
    const now = this.#parts.clock.now();
    watch.sample(groups, stats, now);
    return watch.missingIn(now);
  }

  #find(queue: ChannelName): { readonly partition: Partition; readonly groups: QueueGroups } | undefined {
    for (const partition of this.#parts.partitions()) {
      const groups = partition.groupsOf(queue);
      if (groups !== undefined) return { partition, groups };
    }
    return undefined;
  }

  async #ownFacts(queues: readonly ChannelName[]): Promise<FactsByQueue> {
    const facts: FactsByQueue = [];
    const slice = new Slice();
    for (const queue of queues) {
      if (slice.isSpent()) await slice.next();
      const found = this.#find(queue);
      const stats = found?.partition.queueStats(queue);
      if (found === undefined || stats === undefined) continue;
      const withoutHeader = this.watchHeader(stats);
      const blocked = hasOrderedGroups(stats.settings) ? await found.groups.countBlocked() : undefined;
      facts.push([queue, { blocked, withoutHeader }]);
    }
    return facts;
  }

  async #ownList(queue: ChannelName, query: GroupQuery): Promise<GroupList | null> {
    return (await this.#find(queue)?.groups.list(query)) ?? null;
  }
}

/** A queue's blocked messages. They were counted after its stats were read, when there may have been more. */
export function blockedOf(
  stats: QueueStats,
  facts: ReadonlyMap<ChannelName, GroupFacts>,
): number | undefined {
  const blocked = facts.get(stats.channel)?.blocked;
  return blocked === undefined ? undefined : Math.min(blocked, stats.ready);
}
