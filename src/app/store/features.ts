// Makes a single node's store list its features before it serves clients. See docs/adr/0049.
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { pause } from '../../connectors/kit/delivery/pause.ts';
import type { OpenBroker } from '../../core/broker.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { missingFeatures, newestFeatureFormat } from '../../core/ports/store-features.ts';

const RETRY_MS = 1_000;

interface FeatureParts {
  readonly broker: OpenBroker;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly log: Log;
  /** Fires when the broker stops. */
  readonly signal: AbortSignal;
}

/**
 * Rejects if the store's format cannot be raised. The format alone keeps out the releases that would misread the store, so a full
 * disk, which takes no journal entry, does not stop the start: consumers can drain it, and the features are listed afterwards.
 */
export async function recordFeatures(parts: FeatureParts): Promise<void> {
  const { broker, journal, log } = parts;
  if (missingFeatures(broker.registry).length === 0) return;
  await journal.raiseFormat?.(newestFeatureFormat());
  const failure = await tryToList(broker);
  if (failure === undefined) return;
  log.warn("Failed to record the store's features; retrying", { error: failure.message });
  void listLater(parts);
}

/** Never rejects. */
async function listLater({ broker, clock, signal }: FeatureParts): Promise<void> {
  do await pause(clock, RETRY_MS, signal);
  while (!signal.aborted && (await tryToList(broker)) !== undefined);
}

async function tryToList(broker: OpenBroker): Promise<BrokerError | undefined> {
  try {
    await broker.change(missingFeatures(broker.registry));
    return undefined;
  } catch (caught) {
    return BrokerError.from(caught);
  }
}
