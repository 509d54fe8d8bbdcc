import { isInternal, type ChannelName } from '../../core/channel-name.ts';
import type { PartitionState } from '../../core/recovery/checkpoint.ts';
import {
  copyGroupedQueue,
  copyLog,
  copyNames,
  countOn,
  groupedQueuesOf,
  putEntry,
} from '../../core/recovery/state-copy.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { applySettings } from '../../core/queue/state/settings-changes.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../core/queue-types.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import { wasInCatalog } from '../catalog/lineage.ts';
import { UnknownChannelError } from '../partitions/unknown-channels.ts';
import {
  CHANNEL_KINDS,
  RECORD_KINDS,
  type ChannelKind,
  type ChannelRecord,
  type CreatedRecord,
  type SettingsOf,
} from '../catalog/records.ts';
import { mergedRecords } from './merge-records.ts';

/**
 * Updates the states of all partitions (the controller's first) to match the catalog, because a leader may have stopped
 * before it applied a change. The internal outbox channels are dropped with their contents.
 */
export function followCatalog(states: readonly PartitionState[]): void {
  const controller = states[CONTROLLER] as PartitionState;
  requireKnownChannels(states);
  states.forEach((state, partition) => {
    const recorded = <K extends ChannelKind>(kind: K, name: string): SettingsOf[K] | undefined => {
      const record = controller.registry.get<ChannelRecord<K>>(RECORD_KINDS[kind], name)?.value;
      return record?.partition === partition && isCreated(state.registry, kind, name, record)
        ? record.settings
        : undefined;
    };
    const isOnController = (kind: ChannelKind, name: string): boolean =>
      partition === CONTROLLER &&
      !isInternal(name) &&
      controller.registry.get(RECORD_KINDS[kind], name) === undefined;
    for (const groupedQueue of groupedQueuesOf(state)) {
      const { name } = groupedQueue.base;
      const settings = recorded('queue', name);
      if (settings !== undefined)
        applySettings(state.core.queues, groupedQueue, { ...DEFAULT_QUEUE_SETTINGS, ...settings });
      else if (!isOnController('queue', name)) state.queues.drop(groupedQueue);
    }
    for (const log of [...state.logs.byId.values()]) {
      const settings = recorded('log', log.name);
      if (settings !== undefined) log.settings = settings;
      else if (!isOnController('log', log.name)) state.logs.drop(log);
    }
  });
}

/** Throws if a partition holds a channel that would be left out although it was never deleted. */
function requireKnownChannels(states: readonly PartitionState[]): void {
  const { registry } = states[CONTROLLER] as PartitionState;
  for (const [partition, state] of states.entries()) {
    for (const kind of CHANNEL_KINDS) {
      const unknown = state.registry
        .list<CreatedRecord>(RECORD_KINDS[kind])
        .find(
          ({ key, value }) =>
            !isCreated(registry, kind, key, value) && !wasInCatalog(registry, value.incarnation),
        );
      if (unknown !== undefined) throw new UnknownChannelError(partition, unknown.key);
    }
  }
}

/**
 * Whether the partition with this registry has created the same incarnation of the channel that the record describes.
 */
function isCreated(registry: RegistryView, kind: ChannelKind, name: string, record: CreatedRecord): boolean {
  return registry.get<CreatedRecord>(RECORD_KINDS[kind], name)?.value.incarnation === record.incarnation;
}

/**
 * Merges the states of all partitions, after `followCatalog`, into the empty state `whole`, which becomes a single
 * node's store.
 */
export function merge(states: readonly PartitionState[], whole: PartitionState): PartitionState {
  const controller = states[CONTROLLER] as PartitionState;
  for (const state of states) countOn(state, whole);
  const { retired } = whole.core.queues.directory;
  for (const name of retired.keys()) if (isInternal(name)) retired.delete(name);
  copyNames(controller, whole, () => false);
  for (const entry of mergedRecords(states.map(({ registry }) => registry))) putEntry(whole, entry);
  for (const state of states) {
    for (const groupedQueue of groupedQueuesOf(state)) copyGroupedQueue(state, groupedQueue, whole);
    for (const log of state.logs.byId.values()) copyLog(log, whole);
  }
  // Add the channels that are in the catalog but that no leader has created yet.
  for (const { key, value } of controller.registry.list<ChannelRecord<'queue'>>(RECORD_KINDS.queue)) {
    if (!whole.core.queues.byName.has(key))
      whole.queues.channels.create(key as ChannelName, { ...DEFAULT_QUEUE_SETTINGS, ...value.settings });
  }
  for (const { key, value } of controller.registry.list<ChannelRecord<'log'>>(RECORD_KINDS.log))
    if (!whole.logs.byName.has(key)) whole.logs.create(key as ChannelName, value.settings);
  return whole;
}
