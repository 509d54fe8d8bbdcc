import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { MemoryAccount } from '../../base/memory/account.ts';
import { Scheduler, Timeouts } from '../../base/scheduler.ts';
import { DEFAULT_CORE_LIMITS, type CoreContext } from '../core-context.ts';
import { LogService } from '../log/log-service.ts';
import type { Journal } from '../ports/journal.ts';
import { UNCONTESTED } from '../ports/leadership.ts';
import { ChannelIds } from '../queue/channels.ts';
import { QueueService } from '../queue/queue-service.ts';
import { QueueStore } from '../queue/state/queue-store.ts';
import { RegistryStore } from '../registry/registry-store.ts';
import { readCheckpoint, type PartitionState } from './checkpoint.ts';
import { LiveExtents } from '../records/live-extents.ts';
import { Pipeline } from '../records/pipeline.ts';
import { Recovery } from './recovery.ts';
import { RecordType, visitRecords } from '../records/records.ts';
import { MessageEvents } from '../ports/observer.ts';
import { loadWholeIndexes } from './whole-indexes.ts';
import { GuardedJournal } from '../records/guarded-journal.ts';
import { CallOutcomes } from '../records/call-outcomes.ts';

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
