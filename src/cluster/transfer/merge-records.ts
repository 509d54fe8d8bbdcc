import type { KeyedKind } from '../../core/ports/partition-state.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { CLUSTER_FEATURES, STORE_FEATURE_KIND } from '../../core/ports/store-features.ts';
import type { RegistryStore } from '../../core/registry/registry-store.ts';
import type { RegistryEntry } from '../../core/registry/types.ts';
import { FIRST_CHANNEL_ID, HOLD_KIND, RECORD_KINDS } from '../catalog/records.ts';
import { KEY_SPACE, MOVE_KIND, moveIn, partitionOfKey, routingKeyOf, type Move } from '../keyed/keys.ts';
import { SPREADS_BY_DEFAULT } from '../../core/ports/placement.ts';

/** The registry kinds that describe how a cluster is partitioned. They mean nothing to another store. */
const CLUSTER_KINDS: ReadonlySet<string> = new Set([
  RECORD_KINDS.queue,
  RECORD_KINDS.log,
  FIRST_CHANNEL_ID.kind,
  KEY_SPACE.kind,
  SPREADS_BY_DEFAULT.kind,
  MOVE_KIND,
  HOLD_KIND,
]);

/** The records of all partitions (the controller's first) as a single node stores them. Of two with the same key, the later one counts. */
export function* mergedRecords(registries: readonly RegistryStore[]): Generator<RegistryEntry> {
  const catalog = registries[CONTROLLER] as RegistryStore;
  const keyed = new Map<string, KeyedKind & { readonly name: string }>();
  for (const { key: name, value } of registries.flatMap((one) => one.list<Move>(MOVE_KIND)))
    for (const kind of value.kinds) keyed.set(kind.kind, { ...kind, name });

  // During a move, a record may be in two places. The catalog's copy counts until the record's partition has copied its
  // whole share.
  const holderOf = (name: string, routingKey: string): number => {
    const partition = partitionOfKey(catalog, routingKey);
    const copied = moveIn(registries[partition] as RegistryStore, name);
    return copied !== undefined && copied.id === moveIn(catalog, name)?.id ? partition : CONTROLLER;
  };
  const isExported = ({ kind, key }: RegistryEntry, partition: number): boolean => {
    const rule = keyed.get(kind);
    if (rule !== undefined)
      return rule.isDerived !== true && holderOf(rule.name, routingKeyOf(rule, key)) === partition;
    if (kind === STORE_FEATURE_KIND) return partition === CONTROLLER && !CLUSTER_FEATURES.includes(key);
    return partition === CONTROLLER ? !CLUSTER_KINDS.has(kind) : !kind.startsWith('cluster.');
  };
  for (const [partition, registry] of registries.entries())
    for (const entry of registry.all()) if (isExported(entry, partition)) yield entry;
}
