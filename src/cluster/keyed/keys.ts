import type { KeyedKind } from '../../core/ports/partition-state.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import { scoreOf } from '../partitions/assignment.ts';

/** The number of partitions with which the cluster got store format 13. Those that are added later get no keys. */
export const KEY_SPACE = { kind: 'cluster.keys', key: 'partitions' } as const;

/** By the name of a `KeyedState`. A partition gets the catalog's `Move` once it has copied its share. */
export const MOVE_KIND = 'cluster.move';

export interface Move {
  /**
   * Distinguishes this move from a move that an earlier, lost catalog has made. Absent until the catalog has the derived
   * records.
   */
  readonly id?: string;
  readonly kinds: readonly KeyedKind[];
}

type Registry = Pick<RegistryView, 'get'>;

/**
 * The number of partitions over which keys are spread, including the controller. It is 1 in a store before format 13, and in
 * a catalog that has not been loaded.
 */
export function keySpaceOf(catalog: Registry): number {
  return catalog.get<number>(KEY_SPACE.kind, KEY_SPACE.key)?.value ?? 1;
}

/** Stored records are found by this function, so its results must never change. */
export function partitionOfKey(catalog: Registry, key: string): number {
  const others = keySpaceOf(catalog) - 1;
  return others === 0 ? CONTROLLER : 1 + (scoreOf(key, 0) % others);
}

export function routingKeyOf({ routedBy }: KeyedKind, recordKey: string): string {
  if (routedBy === 'key') return recordKey;
  return (recordKey.split('/', 1)[0] ?? '').replace(/%25|%2F/g, decodeURIComponent);
}

/** Undefined while the move has no id. */
export function moveIn(registry: Registry, name: string): Move | undefined {
  const move = registry.get<Move>(MOVE_KIND, name)?.value;
  return move?.id === undefined ? undefined : move;
}
