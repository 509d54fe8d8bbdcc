import { BrokerError, shuttingDown } from '../errors.ts';
import { formatFor } from '../ports/store-features.ts';
import type { PartitionState } from './checkpoint.ts';
import type { Housekeeping } from './housekeeping.ts';

/** A journal keeps two checkpoints and falls back to the older one, so both must have the new format. */
const CHECKPOINTS_KEPT = 2;
/** An attempt writes nothing if a seek or the rewrite of a batch log is in progress, or if the journal fails. */
const ATTEMPTS_MAX = 20;

interface RaiseFormatParts {
  readonly state: PartitionState;
  readonly housekeeping: Housekeeping;
  readonly requireOnAllNodes: ((features: readonly string[]) => void) | undefined;
}

/**
 * Makes the releases that lack `features` refuse this store, and then calls `record`, which writes the features to the registry.
 * Because of this order, a feature that is in the registry is safe to use, even after a crash.
 */
export async function raiseFormat<T>(
  { state, housekeeping, requireOnAllNodes }: RaiseFormatParts,
  features: readonly string[],
  record: () => Promise<T>,
): Promise<T> {
  const { journal, pendingFormats } = state.core;
  const pending = { format: formatFor(features) };
  state.queues.admission.checkChange(false);
  requireOnAllNodes?.(features);
  pendingFormats.add(pending);
  try {
    if (journal.raiseFormat === undefined) await replaceCheckpoints(state, housekeeping);
    else await journal.raiseFormat(pending.format);
    // An older node that joined meanwhile may have loaded an old checkpoint, and would follow the journal from there.
    requireOnAllNodes?.(features);
    return await record();
  } finally {
    pendingFormats.delete(pending);
  }
}

/** Raises the format of a journal that has no other place for it than its checkpoints. */
async function replaceCheckpoints(state: PartitionState, housekeeping: Housekeeping): Promise<void> {
  // A checkpoint that is being written now may still have the old format.
  await housekeeping.idle();
  const target = housekeeping.checkpoints + CHECKPOINTS_KEPT;
  for (let attempt = 0; housekeeping.checkpoints < target; attempt++) {
    if (attempt >= ATTEMPTS_MAX)
      throw new BrokerError(
        'unavailable',
        "Cannot raise the store's format: no checkpoint could be written. Check that the store has free space",
      );
    if (state.queues.admission.stopping) throw shuttingDown();
    await state.core.journal.flush();
    await housekeeping.run();
  }
}
