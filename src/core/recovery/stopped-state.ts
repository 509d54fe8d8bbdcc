import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { MemoryAccount } from '../../base/memory/account.js';
import { Scheduler, Timeouts } from '../../base/scheduler.js';
import { DEFAULT_CORE_LIMITS, type CoreContext } from '../core-context.js';
import { LogService } from '../log/log-service.js';
import type { Journal } from '../ports/journal.js';
import { UNCONTESTED } from '../ports/leadership.js';
import { ChannelIds } from '../queue/state/channels.js';
import { QueueService } from '../queue/queue-service.js';
import { QueueStore } from '../queue/state/queue-store.js';
import { RegistryStore } from '../registry/registry-store.js';
import { readCheckpoint, type PartitionState } from './checkpoint.js';
import { LiveExtents } from '../records/live-extents.js';
import { Pipeline } from '../records/pipeline.js';
import { Recovery } from './recovery.js';
import { RecordType, visitRecords } from '../records/records.js';
import { MessageEvents } from '../ports/observer.js';
import { loadWholeIndexes } from './whole-indexes.js';
import { GuardedJournal } from '../records/guarded-journal.js';
import { CallOutcomes } from '../records/call-outcomes.js';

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

export function emptyState(parts: StoppedParts): PartitionState {
  const { clock, log } = parts;
  const journal = new GuardedJournal(parts.journal, log);
  const pipeline = new Pipeline(journal, () => undefined);
  const core: CoreContext = {
    clock,
    log,
    events: new MessageEvents(),
    memory: new MemoryAccount(clock),
    journal,
    leadership: UNCONTESTED,
    pipeline,
    calls: new CallOutcomes(pipeline),
    queues: new QueueStore(new LiveExtents(journal.extentBytes, journal.violated), journal.violated),
    scheduler: new Scheduler(clock),
    timeouts: new Timeouts(),
    translators: new Map(),
    routers: new Map(),
    pendingFormats: new Set(),
    limits: DEFAULT_CORE_LIMITS,
  };
  const queues = new QueueService(core, new ChannelIds());
  return { core, queues, logs: new LogService(core, queues), registry: new RegistryStore() };
}
