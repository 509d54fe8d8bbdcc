import type { Authorizer } from './access/authorizer.js';
import type { KafkaConfig } from './config.js';
import type { GroupOperations } from './groups/operations.js';
import type { Brokers } from './network/brokers.js';
import type { LeaderWaits } from './network/leader-waits.js';
import type { InjectedFaults } from './testing/injected-faults.js';
import type { Resets } from './testing/resets.js';
import type { Topics } from './topics/topics.js';
import type { TransactionOperations } from './transactions/operations.js';
import type { RecordTraces } from './tracing/record-traces.js';
import type { RegistryService } from './schema-registry/service.js';
import type { Logins } from '../kit/access/logins.js';
import type { Quotas } from '../kit/quotas/quota.js';
import type { StrictMode } from '../../core/strict/strict-mode.js';
import type { PartitionedCoordinators } from './partitioned/coordinators.js';
import type { GroupSettings } from './groups/group-settings.js';
import type { Shares } from './share/shares.js';

/** What all sessions have in common. Nothing here checks access rules, so a request's handler does that first. */
export interface Shared {
  readonly config: KafkaConfig;
  readonly counters: Counters;
  readonly brokers: Brokers;
  readonly leaderWaits: LeaderWaits;
  readonly topics: Topics;
  readonly users: Logins;
  readonly authorizer: Authorizer;
  readonly quotas: Quotas | undefined;
  readonly strict: StrictMode;
  readonly groups: GroupOperations;
  readonly groupSettings: GroupSettings;
  readonly shares: Shares;
  readonly transactions: TransactionOperations;
  /** Only with several partitions. Otherwise this node's registry has all groups and transactions. */
  readonly partitioned: PartitionedCoordinators | undefined;
  readonly traces: RecordTraces;
  readonly faults: InjectedFaults;
  readonly resets: Resets;
  readonly schemaRegistry: RegistryService;
  /** Resolves when this node's registry has every confirmed change. Undefined if it has, as always on a single node. */
  readonly current: () => Promise<void> | undefined;
}

export function newCounters() {
  return {
    requests_total: 0,
    malformed_requests_total: 0,
    produced_records_total: 0,
    produced_bytes_total: 0,
    fetched_bytes_total: 0,
  };
}

type Counters = ReturnType<typeof newCounters>;
