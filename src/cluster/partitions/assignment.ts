import { CONTROLLER } from '../../core/ports/peer-partitions.ts';

const ABOVE_ALL_SCORES = 2 ** 32;

/** A member that is willing to lead partitions numbered below its configured partition count. */
export interface Taker {
  readonly id: string;
  readonly partitions: number;
}

/** The rendezvous score of a name for a partition: equal on every node, and independent between pairs. */
export function scoreOf(name: string, partition: number): number {
  // FNV-1a, then the finaliser of MurmurHash3.
  let hash = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
  hash ^= Math.imul(partition, 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/**
 * Assigns every partition but the controller by rendezvous hashing with bounded loads: in score order, until a member has
 * its share. Shares differ by at most one, and a join or leave moves few other partitions. The current leaders in `present`
 * are preferred, so a partition moves only from a member that has more than its share. Making some of the resulting moves
 * does not change the remaining moves.
 */
export function assign(
  takers: readonly Taker[],
  present?: ReadonlyMap<number, string>,
): ReadonlyMap<number, string> {
  const pairs = takers
    .flatMap(({ id, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({
        id,
        partition,
        score: scoreOf(id, partition) + (present?.get(partition) === id ? ABOVE_ALL_SCORES : 0),
      })),
    )
    .filter(({ partition }) => partition !== CONTROLLER)
    .sort((a, b) => b.score - a.score || (a.id < b.id ? -1 : 1));
  const count = Math.max(1, ...takers.map(({ partitions }) => partitions)) - 1;
  const share = Math.floor(count / takers.length);
  let spare = count % takers.length;
  const leaders = new Map<number, string>();
  const loads = new Map<string, number>();
  for (const { id, partition } of pairs) {
    const load = loads.get(id) ?? 0;
    if (leaders.has(partition) || load > share || (load === share && spare === 0)) continue;
    if (load === share) spare--;
    leaders.set(partition, id);
    loads.set(id, load + 1);
  }
  // While the partition count is being raised, the few members that accept the new ones take them all.
  for (const { id, partition } of pairs) if (!leaders.has(partition)) leaders.set(partition, id);
  return leaders;
}
