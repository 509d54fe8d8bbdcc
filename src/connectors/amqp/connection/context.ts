import type { Clock } from '../../../base/clock.js';
import type { IdSource } from '../../../base/ids.js';
import type { Log } from '../../../base/log.js';
import type { Placement } from '../../../core/ports/placement.js';
import type { BodyBudget } from '../../../base/body-budget.js';
import type { Faults } from '../../../core/faults/faults.js';
import type { Clients } from '../../kit/access/clients.js';
import type { TlsSource } from '../../../transport/net/tls-gate.js';
import type { AccessPolicy } from '../access/access-policy.js';
import type { Limits } from '../access/limits.js';
import type { DirectReplies } from '../channel/direct-replies.js';
import type { AmqpCluster } from '../cluster/amqp-cluster.js';
import type { AmqpConfig } from '../config.js';
import type { RunningShovels } from '../shovels/running.js';
import type { ReplyError } from '../wire/reply.js';
import type { ConnectionInfo } from './connection-info.js';
import type { PublishScheduler } from './publish-scheduler.js';
import type { Topology } from '../topology/topology.js';
import type { MessageEvents } from '../../../core/ports/observer.js';
import type { Grants } from '../../../core/access/grants.js';
import type { SessionBroker } from '../channel/host.js';
import type { StrictMode } from '../../../core/strict/strict-mode.js';
import type { ImportedUsers } from '../access/imported-users.js';

/** A connection that has logged in, of AMQP 0-9-1 or of a protocol that is translated to it. */
export interface OpenConnection {
  info(): ConnectionInfo | undefined;
  closeConnection(error: ReplyError, culprit: undefined): void;
}

/** What all connections share. */
export interface ConnectionContext {
  readonly broker: SessionBroker;
  readonly grants: Grants;
  readonly clients: Clients;
  readonly events: MessageEvents;
  readonly strict: StrictMode;
  /** Absent when the test API is off. */
  readonly faults?: Faults | undefined;
  /** Undefined when all channels are on this node. */
  readonly placement: Placement | undefined;
  /** Set before the connector starts, in a cluster with several partitions. */
  cluster?: AmqpCluster | undefined;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly config: AmqpConfig;
  readonly version: string;
  readonly topology: Topology;
  readonly access: AccessPolicy;
  readonly importedUsers: ImportedUsers;
  readonly limits: Limits;
  readonly tls: TlsSource | undefined;
  readonly bodies: BodyBudget;
  /** The origins in `BROWSER_ALLOWED_ORIGINS`, if any. */
  readonly browserOrigins?: string | undefined;
  readonly replies: DirectReplies;
  readonly shovels: RunningShovels;
  readonly publishScheduler: PublishScheduler;
  /** Counters of the connector; connections add to them when they end. */
  readonly counters: AmqpCounters;
  /** The open connections, by id. */
  readonly connections: Map<number, OpenConnection>;
  readonly nextConnectionId: () => number;
  /** Tracks work that may continue after its socket has closed. */
  readonly supervise: (work: Promise<void>) => void;
}

/** The connector's totals since it started. */
export interface AmqpCounters {
  published_messages_total: number;
  returned_messages_total: number;
  settled_deliveries_total: number;
  refused_commands_total: number;
}
