import type { Socket } from 'node:net';
import type { BodyBudget } from '../../../base/body-budget.ts';
import type { Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Log } from '../../../base/log.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { ClientConnection } from '../../../transport/net/client-connection.ts';
import type { ProtocolClient } from '../access/clients.ts';
import type { Address, Connector, ConnectorContext, ConnectorStatus } from '../connector.ts';
import type { CoreHooks } from '../core-hooks.ts';
import type { DeclaredResources } from '../declared/declared-kinds.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import type { Credentials } from '../access/logins.ts';
import type { LoginDeadline } from './login-deadline.ts';

/**
 * A protocol whose ports the host opens, and whose code is loaded when it is first used. Its two halves are separate functions,
 * so that a session has no way to the unchecked broker.
 */
export interface HostedProtocol<Shared = unknown> {
  createServer(context: ServerContext): ProtocolServer<Shared> | Promise<ProtocolServer<Shared>>;
  /** Called at the first connection to each listener, so it may import code that only this listener needs. */
  sessionsOf(listener: string, shared: Shared, port: PortContext): OpenSession | Promise<OpenSession>;
}

/** Takes over a new connection. Its `data` events begin in the next tick. Pause them through `inputOf`, and write with `writeOutput`. */
export type OpenSession = (context: SessionContext) => Session;

/** What an HTTP server on one of the ports needs. */
export type PortContext = Pick<
  ConnectorContext,
  'host' | 'browserOrigins' | 'ownPorts' | 'bodies' | 'clock' | 'log'
>;

export interface ServerContext extends Omit<ConnectorContext, 'guestsOf'> {
  readonly ports: HostedPorts;
}

/** What a server may know of its ports. */
export interface HostedPorts {
  /** Empty until the ports are bound, which is before `lead`. */
  readonly addresses: readonly Address[];
  readonly refusedConnections: number;
  /** When the broker started, in Unix ms. The server may be created much later. */
  readonly startedAt: number;
}

/** What a protocol does apart from its connections. The host calls `restore`, `start`, `takeOver`, `lead`, `drain` and `stop`, in this order. */
export interface ProtocolServer<Shared = unknown> extends Pick<
  Connector,
  | 'loadResources'
  | 'takePublishCounts'
  | 'takeUnstoredCount'
  | 'slowMetrics'
  | 'sampleReaders'
  | 'captures'
  | 'saveResources'
> {
  readonly hooks: CoreHooks;
  /** Reads the state that its hooks need. They are installed next. */
  restore?(): Promise<void>;
  /**
   * Begins the work that every node does. The hooks of all connectors that the store needs are installed by now. A check of the
   * configuration calls it too, so whatever reaches another host belongs in `lead` or under a `Supervisor`.
   */
  start?(): Promise<void>;
  /** Follows `start` in a cluster with several partitions. It loads and starts the code that works with the other nodes. */
  join?(): Promise<void>;
  /** On the controller's leader: puts in order what the former leader or the last run has left, before anything is declared. */
  takeOver?(): Promise<void>;
  /** The resources that a file can declare. Their operations are called on the controller's leader, before `lead` and at any time after it. */
  declared(): DeclaredResources | Promise<DeclaredResources>;
  /** Begins the work that one node does for the whole cluster. */
  lead?(): Promise<void>;
  /** Logs what is odd about the configuration. It follows `lead`, and the declarations in a check of the configuration. */
  warnOfConfiguration?(): void;
  /** For a connector that `runsOn` `shared`. While it is false, new connections are forwarded to the controller's leader. */
  servesHere?(): boolean;
  /** Ends long polls and streams, and lets background work finish. `closed` resolves when the connections have closed, or after `graceMs`. */
  drain?(graceMs: number, closed: Promise<unknown>): Promise<void>;
  /** The connections of its listeners whose `listing` is `own`. */
  connections?(): Iterable<ClientConnection>;
  /** What its sessions have in common. It must not give them the connector's own broker. */
  readonly shared: Shared;
  status(): Omit<ConnectorStatus, 'connections'>;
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
  /** Behind TLS, if the port has it. Its remote address is the client's, also if another node forwards it. The host listens for its errors. */
  readonly socket: Socket;
  /** Whether authentication is on. A session then reads only small requests until its client has logged in. */
  readonly isLoginRequired: boolean;
  /**
   * The only way to a broker. With authentication, the client is known by its token or its certificate, and the call rejects with
   * `unauthenticated`; otherwise `claimedId` is believed. The session is closed when its token expires.
   */
  readonly logIn: (credentials: Credentials) => Promise<ProtocolClient>;
  /** With authentication, it runs from the moment that the connection is accepted. `logIn` ends it. */
  readonly loginDeadline: LoginDeadline;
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
