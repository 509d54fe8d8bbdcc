// Makes a cluster's store list its features before a node serves clients. See docs/adr/0049.
import type { Clock } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import { featuresInUse, LOG_WINDOWS, missingFeatures } from '../../core/ports/store-features.ts';
import type { Change, RegistryView } from '../../core/registry/types.ts';
import { WINDOWS_USED } from '../../core/window-types.ts';
import { pause } from '../held-calls.ts';

/**
 * A node tries to record the features this many times, at four attempts for each node lease. An older node that was
 * killed blocks the change until its node lease has ended.
 */
const ATTEMPTS_MAX = 16;
const ATTEMPTS_PER_LEASE = 4;
/** A member lacks a feature or has not announced it yet, or the controller's leader has changed. */
const RETRIED: ReadonlySet<BrokerError['kind']> = new Set(['precondition', 'unavailable']);

export interface RecordingParts {
  readonly leaseMs: number;
  readonly clusterClock: Clock;
}

/** The changes that record the missing features which every store has. */
export function featureChanges(registry: RegistryView): readonly Change[] {
  const missing = missingFeatures(registry);
  // An earlier release recorded this feature with its first window. Afterwards the list no longer tells whether there was one.
  const hadWindows = missing.length > 0 && featuresInUse(registry).includes(LOG_WINDOWS);
  return hadWindows ? [...missing, { do: 'put', ...WINDOWS_USED, value: true }] : missing;
}

/** Has the controller's leader write the changes that are due, as one entry. Rejects with the last error if every attempt fails. */
export async function recordFeatures(
  { leaseMs, clusterClock }: RecordingParts,
  controller: Pick<OwnBroker, 'change' | 'registry'>,
  dueChanges: (registry: RegistryView) => readonly Change[],
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      const changes = dueChanges(controller.registry);
      if (changes.length > 0) await controller.change(changes);
      return;
    } catch (error) {
      if (!RETRIED.has(BrokerError.from(error).kind) || attempt >= ATTEMPTS_MAX) throw error;
    }
    await pause(clusterClock, leaseMs / ATTEMPTS_PER_LEASE);
  }
}
