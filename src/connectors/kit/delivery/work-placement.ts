import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import { isFinalized } from '../../../core/ports/store-features.js';
import type { RegistryView } from '../../../core/registry/types.js';

/** The place of a worker's new queue, for its `Change`. Until the cluster is finalized, workers run only on the controller (ADR-0085). */
export function placeOfWorkQueue({ registry }: { readonly registry: RegistryView }): {
  readonly at?: typeof ON_CONTROLLER;
} {
  return isFinalized(registry) ? {} : { at: ON_CONTROLLER };
}
