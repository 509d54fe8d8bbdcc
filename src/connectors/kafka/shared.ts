import type { Authorizer } from './access/authorizer.ts';
import type { KafkaConfig } from './config.ts';
import type { FetchPositions } from './groups/fetch-positions.ts';
import type { GroupOperations } from './groups/operations.ts';
import type { Brokers } from './network/brokers.ts';
import type { LeaderWaits } from './network/leader-waits.ts';
import type { InjectedFaults } from './testing/injected-faults.ts';
import type { Resets } from './testing/resets.ts';
import type { Topics } from './topics/topics.ts';
import type { TransactionOperations } from './transactions/operations.ts';
import type { RecordTraces } from './tracing/record-traces.ts';
import type { RegistryService } from './schema-registry/service.ts';
import type { Logins } from '../kit/access/logins.ts';
import type { Quotas } from '../kit/quotas/quota.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { PartitionedCoordinators } from './partitioned/coordinators.ts';
import type { GroupSettings } from './groups/group-settings.ts';
import type { Shares } from './share/shares.ts';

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
  readonly fetchPositions: FetchPositions;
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
