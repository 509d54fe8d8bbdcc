import type { Clock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { withPeerChannels } from '../../cluster/catalog/definitions.js';
import { definitionsOf, type Definitions } from '../../core/recovery/definitions.js';
import { readCheckpoint } from '../../core/recovery/checkpoint.js';
import { emptyState } from '../../core/recovery/stopped-state.js';
import { createMemoryJournal } from '../../journal/memory/index.js';

/** The definitions in the state of a snapshot of partition 0, which has those of a whole cluster. */
export function definitionsInSnapshot(checkpoint: Uint8Array, clock: Clock): Definitions {
  const state = emptyState({ journal: createMemoryJournal(), clock, log: silentLog });
  readCheckpoint(state, checkpoint);
  return withPeerChannels(definitionsOf(state));
}
