import type { Clock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { withPeerChannels } from '../../cluster/catalog/definitions.ts';
import { definitionsOf, type Definitions } from '../../core/recovery/definitions.ts';
import { readCheckpoint } from '../../core/recovery/checkpoint.ts';
import { emptyState } from '../../core/recovery/stopped-state.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';

/** The definitions in the state of a snapshot of partition 0, which has those of a whole cluster. */
export function definitionsInSnapshot(checkpoint: Uint8Array, clock: Clock): Definitions {
  const state = emptyState({ journal: createMemoryJournal(), clock, log: silentLog });
  readCheckpoint(state, checkpoint);
  return withPeerChannels(definitionsOf(state));
}
