import type { KeyedKind } from '../../../core/ports/partition-state.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { OFFSETS_KIND } from '../groups/offsets.ts';
import { GROUP_KIND, MEMBER_KIND } from '../groups/stored-groups.ts';
import { TRANSACTION_KIND } from '../transactions/transaction.ts';
import { PENDING_KIND } from './pending-offsets.ts';

/** The routing key is a group id or a transactional id. */
export const KEYED_KINDS: readonly KeyedKind[] = [
  { kind: TRANSACTION_KIND, routedBy: 'key' },
  { kind: GROUP_KIND, routedBy: 'key' },
  { kind: MEMBER_KIND, routedBy: 'prefix' },
  { kind: PENDING_KIND, routedBy: 'prefix', isDerived: true },
  { kind: OFFSETS_KIND, routedBy: 'prefix' },
];

const KINDS: ReadonlySet<string> = new Set(KEYED_KINDS.map(({ kind }) => kind));

/** What a partition's coordinators see: its own groups and transactions, and the catalog's topics. */
export function joinedRegistry(partition: RegistryView, catalog: RegistryView): RegistryView {
  const holderOf = (kind: string): RegistryView => (KINDS.has(kind) ? partition : catalog);
  return {
    get: (kind, key) => holderOf(kind).get(kind, key),
    list: (kind) => holderOf(kind).list(kind),
    scan: (kind, from, prefix) => holderOf(kind).scan(kind, from, prefix),
    scanGroup: (index, group, from) => holderOf(index.kind).scanGroup(index, group, from),
    countGroup: (index, group) => holderOf(index.kind).countGroup(index, group),
    count: (kind) => holderOf(kind).count(kind),
    hasKinds: (prefix) => partition.hasKinds(prefix) || catalog.hasKinds(prefix),
    watch: (kind, seen) => holderOf(kind).watch(kind, seen),
  };
}
