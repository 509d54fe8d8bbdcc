import { isDeepStrictEqual } from 'node:util';
import type { RegistryEntry, RegistryView } from '../../../core/registry/types.ts';
import {
  BINDING_KIND,
  bindingOfRecord,
  EXCHANGE_KIND,
  exchangeOfRecord,
  exchangeRecord,
  QUEUE_KIND,
  queueChange,
  queueOfRecord,
  VHOST_KIND,
  type BindingRecord,
  type ExchangeRecord,
  type QueueRecord,
  type VhostRecord,
} from './records.ts';
import { ON_ANOTHER_NODE, transientKind } from './sharing.ts';
import type { Queue, QueueDefinition } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/** Stops watching the registry. */
type Unwatch = () => void;

/** Reads the virtual hosts of the registry and follows them from then on. */
export function followVhosts(registry: RegistryView, vhost: (name: string) => Vhost): readonly Unwatch[] {
  const take = ({ name, defaultQueueType, quorumDeliveryLimit }: VhostRecord): void => {
    vhost(name).defaultQueueType = defaultQueueType;
    if (quorumDeliveryLimit !== undefined) vhost(name).limitDeliveries(quorumDeliveryLimit);
  };
  const unwatch = registry.watch(VHOST_KIND, (_key, entry) => {
    if (entry !== undefined) take(entry.value as VhostRecord);
  });
  for (const entry of registry.list<VhostRecord>(VHOST_KIND)) take(entry.value);
  return [unwatch];
}

export interface ResourceTargets {
  readonly node: string;
  readonly vhost: (name: string) => Vhost;
  readonly putQueue: (vhost: Vhost, definition: QueueDefinition) => Queue;
  readonly removeQueue: (vhost: Vhost, name: string) => void;
}

/** Reads exchanges, queues and bindings of the registry into the virtual hosts and follows them from then on. */
export function followResources(registry: RegistryView, targets: ResourceTargets): readonly Unwatch[] {
  const takers = [
    [EXCHANGE_KIND, takeExchange],
    [QUEUE_KIND, takeQueue],
    [BINDING_KIND, takeBinding],
  ] as const;
  return takers.flatMap(([kind, take]) => [
    follow(registry, kind, (value) => take(targets, value, true)),
    follow(registry, transientKind(kind), (value) => take(targets, value, false)),
  ]);
}

// A node that catches up may hear of a definition before, or without, the removal of an earlier one with that name.

function takeExchange(targets: ResourceTargets, value: unknown, durable: boolean): () => void {
  const record = value as ExchangeRecord;
  const vhost = targets.vhost(record.vhost);
  const known = vhost.exchanges.get(record.name);
  if (known?.durable !== durable || !isDeepStrictEqual(exchangeRecord(vhost.name, known), record))
    vhost.putExchange({ ...exchangeOfRecord(record), durable });
  return () => {
    if (vhost.exchanges.get(record.name)?.durable === durable) vhost.removeExchange(record.name);
  };
}

function takeQueue(targets: ResourceTargets, value: unknown, durable: boolean): () => void {
  const record = value as QueueRecord;
  const { name, exclusiveTo: owner } = record;
  const vhost = targets.vhost(record.vhost);
  const exclusiveTo = owner && (owner.node === targets.node ? owner.connection : ON_ANOTHER_NODE);
  const definition = { ...queueOfRecord(record), durable: owner?.durable ?? durable, exclusiveTo };
  const known = vhost.queues.get(name);
  if (known !== undefined && !isSameQueue(known, definition)) targets.removeQueue(vhost, name);
  const queue = targets.putQueue(vhost, definition);
  vhost.exclusiveNames.add(exclusiveTo, name);
  return () => {
    if (queue.alive) targets.removeQueue(vhost, name);
  };
}

function isSameQueue(one: QueueDefinition, other: QueueDefinition): boolean {
  return one.durable === other.durable && isDeepStrictEqual(queueChange('', one), queueChange('', other));
}

function takeBinding(targets: ResourceTargets, value: unknown, durable: boolean): () => void {
  const record = value as BindingRecord;
  const vhost = targets.vhost(record.vhost);
  const binding = { ...bindingOfRecord(record), durable };
  if (vhost.findBinding(binding)?.durable === !durable) vhost.removeBinding(binding);
  vhost.putBinding(binding);
  return () => {
    if (vhost.findBinding(binding)?.durable === durable) vhost.removeBinding(binding);
  };
}

/**
 * Loads and watches one kind of record. Only the topology writes these kinds, so `put` may assume
 * their type. `put` returns an undo function, because a removal reports only the key.
 */
function follow(registry: RegistryView, kind: string, put: (value: unknown) => () => void): Unwatch {
  const known = new Map<string, () => void>();
  const take = (key: string, entry: RegistryEntry | undefined): void => {
    if (entry === undefined) {
      known.get(key)?.();
      known.delete(key);
    } else {
      known.set(key, put(entry.value));
    }
  };
  const unwatch = registry.watch(kind, take);
  for (const entry of registry.list(kind)) take(entry.key, entry);
  return unwatch;
}
