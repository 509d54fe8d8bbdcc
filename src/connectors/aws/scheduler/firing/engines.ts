import type { ChannelName } from '../../../../core/channel-name.js';
import type { PartitionStore } from '../../../../core/ports/partition-state.js';
import { CONTROLLER } from '../../../../core/ports/peer-partitions.js';
import { PlaceWatch } from '../../../kit/delivery/place-watch.js';
import { Supervisor } from '../../../kit/delivery/supervisor.js';
import { DELIVERY_QUEUE_KIND } from '../../event-model/events/records.js';
import type { AwsContext } from '../../shared/context.js';
import type { Source } from './agenda.js';
import { Engine, type FiringCounters } from './engine.js';

export interface EnginePartition {
  readonly partition: number;
  /** Undefined for the controller partition, whose progress is in the registry, and for one that this node does not lead. */
  readonly store: PartitionStore | undefined;
}

/** Runs an engine for each partition that this node leads, by its number. An entry fires in the partition of its group's or bus's queue. */
export function superviseEngines(
  services: AwsContext,
  sources: readonly Source[],
  counters: FiringCounters,
): Supervisor<EnginePartition, Engine> {
  const { placement } = services;
  const engines: Supervisor<EnginePartition, Engine> = new Supervisor<EnginePartition, Engine>(services, {
    kind: 'Scheduler partition',
    keys: () => [String(CONTROLLER)],
    find: (key) => ({ partition: Number(key), store: placement.progressStore({ partition: Number(key) }) }),
    watch: (changed) =>
      watchQueues(services, (partition, hasMoved) => {
        if (hasMoved) for (const engine of engines.all()) engine.rescan();
        changed(String(partition));
      }),
    placeOf: ({ partition }) => ({ partition }),
    isSame: (before, now) => before.store === now.store,
    start({ partition, store }) {
      if (partition !== CONTROLLER && store === undefined) return undefined;
      const includes = (queue: ChannelName): boolean =>
        placement.owns(placement.workTarget({ queue })) && placement.progressStore({ queue }) === store;
      const engine = new Engine(services, sources, { store, includes, counters });
      engine.start();
      return engine;
    },
  });
  return engines;
}

/** Reports the partition of each delivery queue, now and when it may have changed. A deleted queue may be created again in another one. */
function watchQueues(
  services: AwsContext,
  seen: (partition: number, hasMoved: boolean) => void,
): readonly (() => void)[] {
  const { broker, placement } = services;
  const partitions = new Map<string, number>();
  const places: PlaceWatch = new PlaceWatch(services, locate);
  function locate(key: string): void {
    const place = broker.registry.get(DELIVERY_QUEUE_KIND, key) && { queue: key as ChannelName };
    const before = partitions.get(key);
    places.set(key, place);
    partitions.delete(key);
    if (place === undefined) return;
    const partition = placement.partitionOf(place);
    partitions.set(key, partition);
    seen(partition, (before ?? partition) !== partition);
  }
  // The queue itself is created later in the same change as its entry.
  const locateSoon = (key: string): void => queueMicrotask(() => locate(key));
  for (const { key } of broker.registry.list(DELIVERY_QUEUE_KIND)) locateSoon(key);
  return [broker.registry.watch(DELIVERY_QUEUE_KIND, locateSoon), () => places.stop()];
}
