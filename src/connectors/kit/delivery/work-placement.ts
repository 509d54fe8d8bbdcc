// Where the broker's own work runs in a cluster. See docs/adr/0085-work-runs-at-its-source.md.
import type { PartitionStore } from '../../../core/ports/partition-state.js';
import { CONTROLLER } from '../../../core/ports/peer-partitions.js';
import { ON_CONTROLLER, type Placement, type RoutingTarget } from '../../../core/ports/placement.js';
import { isFinalized, STORE_FEATURE_KIND } from '../../../core/ports/store-features.js';
import { CHANNEL_NAMES, type RegistryView } from '../../../core/registry/types.js';

export interface WorkParts {
  readonly broker: { readonly registry: RegistryView };
  readonly placement?: Placement | undefined;
}

/** Whether every node runs workers. Until then, only a single node or the controller's leader starts any. */
export function isWorkSpread({ placement }: WorkParts): boolean {
  return placement?.isSpread === true;
}

/** Calls `start` if the work is spread, and when it becomes so. It may be called again. Returns the function that stops watching. */
export function whenWorkIsSpread(parts: WorkParts, start: () => void): () => void {
  const check = (): void => {
    if (isWorkSpread(parts)) start();
  };
  check();
  return parts.broker.registry.watch(STORE_FEATURE_KIND, check);
}

/** Where the worker of a source runs. */
export function workTarget(parts: WorkParts, source: RoutingTarget): RoutingTarget {
  return isWorkSpread(parts) ? source : ON_CONTROLLER;
}

/** On a node that has started its workers: whether the worker of this source is among them. */
export function worksHere(parts: WorkParts, source: RoutingTarget): boolean {
  return !isWorkSpread(parts) || parts.placement?.owns(source) === true;
}

/** The place of a worker's new queue, for its `Change`. */
export function placeOfWorkQueue({ registry }: WorkParts['broker']): { readonly at?: typeof ON_CONTROLLER } {
  return isFinalized(registry) ? {} : { at: ON_CONTROLLER };
}

/** Where the worker of a source stores its progress. Undefined: in the registry. */
export function progressStore(parts: WorkParts, source: RoutingTarget): PartitionStore | undefined {
  if (!isWorkSpread(parts)) return undefined;
  const partition = parts.placement?.partitionOf(source) ?? CONTROLLER;
  return partition === CONTROLLER ? undefined : parts.placement?.state.storeOf(partition);
}

/** Calls `review` when `worksHere` may have changed for the channels that are sources. Returns the function that stops watching. */
export function watchWork(
  parts: WorkParts,
  isSource: (channel: string) => boolean,
  review: () => void,
): () => void {
  const { broker, placement } = parts;
  if (placement?.isPartitioned !== true) return () => undefined;
  let state: 'idle' | 'due' | 'stopped' = 'idle';
  const changed = (): void => {
    if (state !== 'idle' || !isWorkSpread(parts)) return;
    state = 'due';
    // Watchers are called in the middle of a change, and often many times for one.
    queueMicrotask(() => {
      if (state === 'stopped') return;
      state = 'idle';
      review();
    });
  };
  const stops = [
    placement.watch(changed),
    broker.registry.watch(STORE_FEATURE_KIND, changed),
    broker.registry.watch(CHANNEL_NAMES, (channel) => {
      if (isSource(channel)) changed();
    }),
  ];
  return () => {
    state = 'stopped';
    for (const stop of stops) stop();
  };
}
