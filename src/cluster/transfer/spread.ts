import type { IdSource } from '../../base/ids.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { EventLog } from '../../core/log/event-log.ts';
import { listedSlots } from '../../core/log/held-copies.ts';
import type { PartitionState } from '../../core/recovery/checkpoint.ts';
import {
  copyGroupedQueue,
  copyLog,
  copyNames,
  countOn,
  groupedQueuesOf,
  putEntry,
} from '../../core/recovery/state-copy.ts';
import type { Position } from '../../core/ports/journal.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { ON_CONTROLLER, type RoutingTarget } from '../../core/ports/placement.ts';
import type { GroupedQueue } from '../../core/queue/state/grouped-queue.ts';
import {
  RECORD_KINDS,
  type ChannelKind,
  type ChannelRecord,
  type CreatedRecord,
} from '../catalog/records.ts';
import { indexInSorted } from '../../base/binary-search.ts';
import { Bodies } from '../../core/recovery/bodies.ts';

/** Returns the routing target (`at`) with which a channel would be created in a cluster. */
export type TargetOf = (kind: ChannelKind, name: ChannelName) => RoutingTarget | undefined;

type Channel = GroupedQueue | EventLog;

/**
 * Distributes one store over the empty states of all partitions (the controller's first), as if its channels had been
 * created in the cluster.
 */
export function spread(
  whole: PartitionState,
  states: readonly PartitionState[],
  { targetOf, ids }: { readonly targetOf: TargetOf; readonly ids: IdSource },
): void {
  const controller = states[CONTROLLER] as PartitionState;
  for (const state of states) countOn(whole, state);
  copyNames(whole, controller);
  for (const [channel, partition] of partitionsOf(whole, states.length, targetOf)) {
    const state = states[partition] as PartitionState;
    if (channel instanceof EventLog) copyLog(channel, state);
    else copyGroupedQueue(whole, channel, state);
    if (partition === CONTROLLER) continue;
    const [kind, key] = nameOf(channel);
    const made: CreatedRecord = { incarnation: ids.uuid() };
    const record: ChannelRecord = { partition, ...made, settings: channel.settings };
    putEntry(controller, { kind: RECORD_KINDS[kind], key, version: 1, value: record });
    putEntry(state, { kind: RECORD_KINDS[kind], key, version: 1, value: made });
  }
}

function nameOf(channel: Channel): readonly [ChannelKind, ChannelName] {
  return channel instanceof EventLog ? ['log', channel.name] : ['queue', channel.base.name];
}

/**
 * Assigns each group of channels that belong together to the partition with the fewest channels so far, or to the
 * controller if one of them must be there.
 */
function partitionsOf(whole: PartitionState, count: number, targetOf: TargetOf): Map<Channel, number> {
  const channels = [...whole.logs.byId.values(), ...groupedQueuesOf(whole)];
  const groups = new Groups<Channel | typeof ON_CONTROLLER>();
  for (const channel of channels) {
    const target = targetOf(...nameOf(channel));
    if (target !== undefined) groups.join(channel, channelAt(whole, target) ?? ON_CONTROLLER);
  }
  for (const [alias, name] of whole.queues.channels.aliases) {
    const [queue, target] = [channelAt(whole, { queue: name }), targetOf('queue', alias as ChannelName)];
    // The controller can reach an alias's queue in any partition, but a queue can be rewound to a log only in the log's
    // partition.
    const beside = target === undefined ? undefined : channelAt(whole, target);
    if (queue !== undefined && beside !== undefined) groups.join(queue, beside);
  }
  for (const [groupedQueue, log] of holdersOfCopies(whole)) groups.join(groupedQueue, log);
  const ofGroups = new Map([[groups.of(ON_CONTROLLER), CONTROLLER]]);
  const sizes = Array.from({ length: count }, (_, partition) => (partition === CONTROLLER ? Infinity : 0));
  const partitions = new Map<Channel, number>();
  for (const channel of channels) {
    const group = groups.of(channel);
    const partition = ofGroups.getOrInsertComputed(group, () => sizes.indexOf(Math.min(...sizes)));
    sizes[partition] = (sizes[partition] as number) + 1;
    partitions.set(channel, partition);
  }
  return partitions;
}

function channelAt({ queues, logs }: PartitionState, target: RoutingTarget): Channel | undefined {
  if (target === ON_CONTROLLER || 'key' in target || 'partition' in target) return undefined;
  return 'log' in target ? logs.find(target.log) : queues.channels.find(target.queue)?.groupedQueue;
}

/**
 * Yields each queue with the logs whose events it holds copies of. A copy is recognized by having the event's journal
 * position, so both must be in one journal.
 */
function* holdersOfCopies(whole: PartitionState): Generator<readonly [GroupedQueue, EventLog]> {
  const shared = new Float64Array(new Bodies(whole).shared);
  const logsAt = new Map<Position, EventLog>();
  for (const log of whole.logs.byId.values())
    for (let s = log.index.first; s < log.index.end; s++)
      if (indexInSorted(shared, log.index.position(s)) >= 0) logsAt.set(log.index.position(s), log);
  for (const groupedQueue of groupedQueuesOf(whole)) {
    const logs = new Set<EventLog | undefined>();
    for (const slot of listedSlots(whole.core, groupedQueue))
      logs.add(logsAt.get(whole.core.queues.table.position(slot)));
    for (const log of logs) if (log !== undefined) yield [groupedQueue, log];
  }
}

/** A union-find structure. */
class Groups<T> {
  readonly #joined = new Map<T, T>();

  /** Returns the representative of the member's group. */
  of(member: T): T {
    let first = member;
    for (let next = this.#joined.get(first); next !== undefined; next = this.#joined.get(next)) first = next;
    if (first !== member) this.#joined.set(member, first);
    return first;
  }

  join(one: T, other: T): void {
    const [a, b] = [this.of(one), this.of(other)];
    if (a !== b) this.#joined.set(a, b);
  }
}
