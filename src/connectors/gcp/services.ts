import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import type { Log } from '../../base/log.ts';
import type { Authority } from '../../core/access/authority.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { Clients } from '../kit/access/clients.ts';
import type { GcpConfig } from './config.ts';
import type { Extensions } from './extensions.ts';
import type { MessageIdSource } from './messages/message-ids.ts';
import type { AllOperationStats } from './requests/operation-stats.ts';
import type { Catalog } from './registry/catalog.ts';
import type { Snapshots } from './registry/snapshots.ts';
import type { Subscriptions } from './subscriber/subscriptions.ts';
import type { GrowthGate } from './transforms/growth-gate.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { OwnPorts } from '../../transport/outgoing/own-ports.ts';

/** Totals since the start, which are read when metrics are scraped. */
export interface GcpCounters {
  calls: number;
  errors: number;
  published: number;
  delivered: number;
  acknowledged: number;
}

/** What every operation of the connector works with. */
export interface GcpServices {
  readonly broker: Broker;
  /** For calls to which no operation applies the test API's faults by itself. */
  readonly brokerWithFaults: Broker;
  readonly events: MessageEvents;
  /** Absent when the test API is off. */
  readonly faults?: Faults | undefined;
  /** Undefined when all channels are on this node. */
  readonly placement: Placement;
  /** The caller, for the access rules. Without rules, it is `WITHOUT_RULES`. */
  readonly client: Authority;
  readonly clients: Clients;
  readonly ownPorts: OwnPorts;
  readonly memory: MemoryAccount;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly strict: StrictMode;
  readonly config: GcpConfig;
  readonly catalog: Catalog;
  readonly snapshots: Snapshots;
  readonly extensions: Extensions;
  readonly subscriptions: Subscriptions;
  /** Shared by the transforms of all subscriptions. */
  readonly growth: GrowthGate;
  readonly messageIds: MessageIdSource;
  readonly counters: GcpCounters;
  readonly stats: AllOperationStats;
}
