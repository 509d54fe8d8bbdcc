import type { LogFields } from '../../../base/log.ts';
import type { ErrorInfo } from '../../../transport/amqp10/types/errors.ts';
import type { SessionContext } from '../../kit/hosting/protocol.ts';
import type { Grants } from '../access/grants.ts';
import type { SessionLock } from '../links/session-lock.ts';
import type { Shared } from '../shared.ts';
import type { Transactions } from '../transactions/transactions.ts';

/** What the links of one AMQP connection have in common. */
export interface Peer {
  readonly shared: Shared;
  readonly context: SessionContext;
  readonly grants: Grants;
  readonly transactions: Transactions;
  /** The sessions that its receivers hold, or are still releasing, by their channel. */
  readonly sessions: Map<string, SessionLock>;
  /** The queue of each open receiver. */
  readonly receivers: Map<{ readonly holdsMessages: boolean }, string>;
  /** Whether the broker is stopping, so that no more messages are dispatched. */
  readonly isStopping: boolean;
  /** Whether the connection is about to close, so that settlements are refused. */
  readonly isClosing: boolean;
  /** Closes the connection, once the settlements that are under way are answered. */
  drain(): void;
  /** What the client is told of an error. An injected fault that calls for it ends the connection instead. `path` is the entity in use. */
  refusalOf(caught: unknown, path?: string): ErrorInfo & { readonly status: number };
  /** Whether the client is Qpid JMS, or Azure's JMS library on top of it. */
  readonly usesJms: boolean;
  /** Whether the client is the JavaScript SDK. */
  readonly usesRhea: boolean;
  /** Logs a constant text once for this connection. */
  warnOnce(message: string, fields: LogFields): void;
  /** A graceful stop waits for this work, which must not reject. */
  track(work: Promise<void>): void;
}
