// After a loss of the controller's data, each partition puts its channels back into the catalog. New channels wait until
// then, because a channel that was created again earlier could be placed on another partition than its messages.
import type { Clock } from '../../base/clock.ts';
import type { Change, RegistryView } from '../../core/registry/types.ts';
import { pause } from '../held-calls.ts';
import { GENERATION, generationOf } from './lineage.ts';

/** How long new channels wait for a partition that has no leader. */
const ADOPTION_MS_MAX = 30_000;
const POLL_MS = 50;

type Registry = Pick<RegistryView, 'get'>;

const keyOf = (partition: number): string => `adopted.${partition}`;

export function hasAdopted(registry: Registry, partition: number): boolean {
  return (registry.get<number>(GENERATION.kind, keyOf(partition))?.value ?? 0) >= generationOf(registry);
}

export function adoptionRecord(registry: Registry, partition: number): Change {
  return { do: 'put', kind: GENERATION.kind, key: keyOf(partition), value: generationOf(registry) };
}

/** Resolves when the catalog has the channels of all partitions, or the time is up. Undefined if it has them already. */
export function untilAdopted(
  registry: Registry,
  partitions: number,
  clock: Clock,
): Promise<void> | undefined {
  const others = Array.from({ length: partitions - 1 }, (_, i) => i + 1);
  const isDone = (): boolean => others.every((partition) => hasAdopted(registry, partition));
  const wait = async (): Promise<void> => {
    for (let ms = 0; ms < ADOPTION_MS_MAX && !isDone(); ms += POLL_MS) await pause(clock, POLL_MS);
  };
  return isDone() ? undefined : wait();
}
