import type { Log } from '../../../base/log.ts';
import type { BodyBudget } from '../../../base/body-budget.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import type { TlsSource } from '../../../transport/net/tls-gate.ts';
import type { ReplyError } from '../wire/reply.ts';
import type { ConnectionInfo } from './connection-info.ts';
import type { FlushQueue } from './flush-queue.ts';
import type { PublishScheduler } from './publish-scheduler.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { SessionServices } from '../channel/host.ts';
import type { Holder } from '../../../base/memory/holder.ts';
import type { OwnPorts } from '../../../transport/outgoing/own-ports.ts';

/** A connection that has logged in, of AMQP 0-9-1 or of a protocol that is translated to it. */
export interface OpenConnection {
  readonly memory: Holder;
  info(): ConnectionInfo | undefined;
  closeConnection(error: ReplyError, culprit: undefined): void;
}

/** What all connections share. */
export interface ConnectionContext extends SessionServices {
  readonly strict: StrictMode;
  /** Absent when the test API is off. */
  readonly faults?: Faults | undefined;
  readonly log: Log;
  readonly version: string;
  readonly tls: TlsSource | undefined;
  readonly bodies: BodyBudget;
  /** The origins in `BROWSER_ALLOWED_ORIGINS`, if any. */
  readonly browserOrigins?: string | undefined;
  /** Requests that the broker has sent itself are refused. */
  readonly ownPorts?: OwnPorts | undefined;
  readonly publishScheduler: PublishScheduler;
  readonly flushes: FlushQueue;
  /** Counters of the connector; connections add to them when they end. */
  readonly counters: AmqpCounters;
  /** The open connections, by id. */
  readonly connections: Map<number, OpenConnection>;
  /** Only for clients' connections in a cluster. Throws 320 while this node is off the list of those that may have clients. */
  readonly requireListed?: (() => void) | undefined;
  /** Why the broker closes every connection, for the text of its 320. */
  readonly stopReason: () => string;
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
