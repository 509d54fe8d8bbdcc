import type { Clock } from '../../base/clock.js';
import type { IdSource } from '../../base/ids.js';
import type { Log } from '../../base/log.js';
import type { Client } from '../../core/access/gatekeeper.js';
import type { Broker } from '../../core/broker-api.js';
import type { Placement } from '../../core/ports/placement.js';
import type { Faults } from '../../core/faults/faults.js';
import type { StrictMode } from '../../core/strict/strict-mode.js';
import type { Clients } from '../kit/access/clients.js';
import type { GcpConfig } from './config.js';
import type { Extensions } from './extensions.js';
import type { MessageIdSource } from './messages/message-ids.js';
import type { AllOperationStats } from './requests/operation-stats.js';
import type { Catalog } from './registry/catalog.js';
import type { Snapshots } from './registry/snapshots.js';
import type { Subscriptions } from './subscriber/subscriptions.js';
import type { GrowthGate } from './transforms/growth-gate.js';
import type { MessageEvents } from '../../core/ports/observer.js';
import type { OwnPorts } from '../../transport/outgoing/own-ports.js';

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
  /** The caller, for the access rules. Undefined when there are no rules. */
  readonly client: Client | undefined;
  readonly clients: Clients;
  readonly ownPorts: OwnPorts;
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
