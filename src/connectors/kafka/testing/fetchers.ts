import type { Clock } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { ConsumerQuery, SeenConsumer } from '../../../core/ports/consumers.ts';
import type { GroupDescription, MemberDescription } from '../groups/group.ts';
import type { Connection } from '../session/connection.ts';
import { channelOf } from '../topics/names.ts';
import { resourceOf } from '../tracing/record-events.ts';
import type { GroupCoordinator } from '../groups/coordinator.ts';

interface Fetch {
  readonly clientId: string;
  readonly logs: ReadonlySet<ChannelName>;
  /** In real time. Infinity while it runs. */
  endedAt: number;
}

/**
 * Knows which consumers are ready. An assignment is not enough: a member looks up the end of a partition afterwards, and skips what
 * arrives before that. So it must have fetched. A Fetch names no group, and is matched to members by its client id.
 */
export class Fetchers {
  readonly #latest = new Map<Connection, Fetch>();
  readonly #realTime: Clock;

  constructor(realTime: Clock) {
    this.#realTime = realTime;
  }

  /** Notes a Fetch. Call the result when it ends. */
  begin(connection: Connection, logs: readonly ChannelName[]): () => void {
    const { clientId, signal } = connection;
    const fetch: Fetch = { clientId, logs: new Set(logs), endedAt: Infinity };
    if (!this.#latest.has(connection))
      signal.addEventListener('abort', () => this.#latest.delete(connection));
    if (!signal.aborted) this.#latest.set(connection, fetch);
    return () => {
      fetch.endedAt = this.#realTime.now();
    };
  }

  findConsumers(coordinator: GroupCoordinator, { matches, since }: ConsumerQuery): SeenConsumer[] {
    const groups = coordinator.all().map((group) => group.describe());
    const fetches = [...this.#latest.values()];
    const isWanted = (topic: string): boolean => matches(channelOf(topic));
    const logsOf = ({ assignment }: MemberDescription): ChannelName[] =>
      assignment.flatMap(({ topic, partitions }) =>
        isWanted(topic) ? partitions.map((one) => channelOf(topic, one)) : [],
      );
    const members = groups.flatMap((group) =>
      group.members
        .map((member) => ({ ...member, group, logs: new Set(logsOf(member)) }))
        .filter(({ topics, logs }) => logs.size > 0 || topics.some(isWanted)),
    );
    const unready = members.filter(({ clientId, logs }) =>
      [...logs].some((log) => countReaders(fetches, clientId, log) < countReaders(members, clientId, log)),
    );
    const problemOf = (group: GroupDescription): string | undefined => {
      if (group.state !== 'Stable') return `group ${group.groupId} is rebalancing`;
      if (!members.some((one) => one.group === group && one.logs.size > 0))
        return `group ${group.groupId} has no partitions of the topic yet`;
      const late = unready.find((one) => one.group === group);
      return late && `a member with the client id '${late.clientId}' is not fetching all its partitions`;
    };
    const withoutGroup = fetches.filter(
      ({ clientId, logs, endedAt }) =>
        endedAt > since &&
        [...logs].some((log) => matches(resourceOf(log))) &&
        !members.some((one) => one.clientId === clientId),
    );
    return [
      ...members.map(({ group }) => ({ group: group.groupId, problem: problemOf(group) })),
      ...withoutGroup.map(({ clientId }) => ({
        problem: coordinator.absent.mayBeUnaware(clientId)
          ? `a reset has removed a member with the client id '${clientId}', which has not joined again`
          : undefined,
      })),
    ];
  }
}

function countReaders(
  readers: readonly Omit<Fetch, 'endedAt'>[],
  clientId: string,
  log: ChannelName,
): number {
  return readers.filter((one) => one.clientId === clientId && one.logs.has(log)).length;
}
