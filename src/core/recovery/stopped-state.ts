import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerLife } from '../broker-life.js';
import type { Journal } from '../ports/journal.js';
import { readCheckpoint, type PartitionState } from './checkpoint.js';
import { Recovery } from './recovery.js';
import { RecordType, visitRecords } from '../records/records.js';
import { loadWholeIndexes } from './whole-indexes.js';

export interface StoppedParts {
  /** Opened but not started. The caller closes it. */
  readonly journal: Journal;
  readonly clock: Clock;
  readonly log: Log;
}

/** Recovers a store's state from its journal without serving it: no timers run, and nothing is written. */
export async function recoveredState(parts: StoppedParts): Promise<PartitionState> {
  const { journal, clock } = parts;
  const state = emptyState(parts);
  const checkpoint = await journal.checkpoint();
  if (checkpoint !== undefined) readCheckpoint(state, checkpoint.data);
  const recovery = new Recovery(state);
  let crashed = false as boolean;
  await journal.replay(checkpoint?.position ?? 0, (position, payload) => {
    crashed = payload[0] !== RecordType.closed;
    visitRecords(position, payload, recovery);
  });
  recovery.finish();
  await loadWholeIndexes(state);
  // Skip ahead as a normal start does, because the importing store will have no trace of the crash.
  if (crashed) {
    state.core.queues.directory.begin(clock.now());
    state.core.queues.directory.passOverLost();
  }
  return state;
}

/** The state of a broker that is never started. */
export function emptyState({ journal, clock, log }: StoppedParts): PartitionState {
  const { core, queues, logs, registry } = new BrokerLife({ journal, clock, log });
  return { core, queues, logs, registry };
}
