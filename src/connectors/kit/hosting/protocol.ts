import type { Socket } from 'node:net';
import type { BodyBudget } from '../../../base/body-budget.js';
import type { Clock } from '../../../base/clock.js';
import type { IdSource } from '../../../base/ids.js';
import type { Log } from '../../../base/log.js';
import type { MessageEvents } from '../../../core/ports/observer.js';
import type { ClientConnection } from '../../../transport/net/client-connection.js';
import type { ProtocolClient } from '../access/clients.js';
import type { ConnectorContext, ListeningConnector } from '../connector.js';
import type { CoreHooks } from '../core-hooks.js';
import type { Declaration } from '../resources/declarations.js';
import type { ConnectorResources } from '../resources/resources.js';
import type { PeerConnection } from '../../../transport/net/tcp-listener.js';
import type { Credentials } from '../access/logins.js';

/**
 * A protocol over TCP whose ports the kit opens, and whose code is loaded when it is first used. Its two halves are separate functions,
 * so that a session has no way to the unchecked broker.
 */
export interface HostedProtocol<Shared = unknown> {
  createServer(context: ServerContext): ProtocolServer<Shared>;
  /** Takes over a new connection, whose socket is paused. */
  openSession(context: SessionContext, shared: Shared): Session;
}

export type ServerContext = Pick<
  ConnectorContext,
  | 'ownBroker'
  | 'clients'
  | 'placement'
  | 'nodes'
  | 'events'
  | 'faults'
  | 'clock'
  | 'ids'
  | 'log'
  | 'version'
  | 'identity'
  | 'host'
  | 'browserOrigins'
  | 'bodies'
  | 'bridge'
>;

/** What a protocol does apart from its connections. See `ListeningConnector` for the optional methods. */
export interface ProtocolServer<Shared = unknown> extends Pick<
  ListeningConnector,
  'restore' | 'lead' | 'takePublishCounts' | 'slowMetrics'
> {
  readonly hooks: CoreHooks;
  /** With the operations that change them. */
  readonly resources: ConnectorResources;
  /** The resources in the configuration, which are created at every start. */
  readonly declarations: readonly Declaration[];
  /** What its sessions have in common. It must not give them the connector's own broker. */
  readonly shared: Shared;
  /** Running totals for the metrics, named in snake_case with the unit last. */
  readonly counters: Readonly<Record<string, number>>;
  /** The registry kinds that the test API's reset leaves alone, because connected clients depend on their entries. */
  readonly keptOnReset?: readonly string[];
  /** For the test API's reset: forgets what it keeps in memory about messages. */
  clear(): void | Promise<void>;
  /** Ends its background work. The sessions have been closed. It is also called if `restore` fails. */
  stop(): Promise<void>;
}

export interface SessionContext {
  /** The name of the listener that accepted the connection. */
  readonly listener: string;
  /** Behind TLS, if the port has it. The kit listens for its errors. */
  readonly socket: Socket;
  /** Whether authentication is on. A session then reads only small requests until its client has logged in. */
  readonly isLoginRequired: boolean;
  /**
   * The only way to a broker. With authentication, the client is known by its token or its certificate, and the call rejects with
   * `unauthenticated`; otherwise `claimedId` is believed. The session is closed when its token expires.
   */
  readonly logIn: (credentials: Credentials) => Promise<ProtocolClient>;
  /** Where the session reports what the core cannot see, such as a message that is routed nowhere. */
  readonly events: MessageEvents;
  /** Memory for messages that are being received. */
  readonly bodies: BodyBudget;
  /** Message time. Use `realTime(clock)` for heartbeats and network timeouts. */
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}

export interface Session extends PeerConnection {
  /** Called once when the connection ends, whichever side ends it. It releases what the session holds, such as its consumers. */
  destroy(): void;
  /** What the list of connections shows besides the address and the user. Traces keep the name and library of its first receive. */
  describe(): Pick<ClientConnection, 'name' | 'library' | 'consumes'>;
}
