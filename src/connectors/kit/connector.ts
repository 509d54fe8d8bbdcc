import type { Socket } from 'node:net';
import type { IoThreads } from '../../transport/net/threads/io-threads.ts';
import type { DrainablePeer } from '../../transport/net/consumers-first.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import type { ClusterNodes } from './cluster-nodes.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { Clock } from '../../base/clock.ts';
import type { MetricSample } from '../../base/duration-histogram.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import type { BodyBudget } from '../../base/body-budget.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { Captures } from './resources/captures.ts';
import type { PrefixFinder, QueueNameCheck } from './channel-prefixes.ts';
import type { ClientConnection } from '../../transport/net/client-connection.ts';
import type { Clients } from './access/clients.ts';
import type { CredentialList } from './access/credential-list.ts';
import type { Identity } from './access/identity.ts';
import type { DeclaredResources } from './declared/declared-kinds.ts';
import type { Lifetime } from './lifetime.ts';
import type { ConnectorResources } from './resources/resources.ts';
import type { ReaderSample } from './resources/reader-samples.ts';
import type { PortGuest } from '../../transport/net/shared-port.ts';
import type { TlsSource } from '../../transport/net/tls-gate.ts';
import type { TopicBridge } from './topic-bridge.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { StorageQuotas } from '../../core/storage-quotas/storage-quotas.ts';
import type { RelaxedSettings } from './relaxed-settings.ts';
import type { OwnPorts } from '../../transport/outgoing/own-ports.ts';

/** A bound listener: what the `ready` line and the health page show. */
export interface Address {
  /** e.g. `aws`, `amqp`, `gcp`, `native-grpc`, `native-rest`. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** A Prometheus metric that a connector reports under its own name. */
export interface MetricFamily {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly samples: readonly MetricSample[];
}

/** The stats of one connector. Its counters are plain numbers, named in snake_case with the unit last. */
export interface ConnectorStatus {
  readonly connections: number;
  readonly counters: Readonly<Record<string, number>>;
  /** The names in `counters` whose values can fall. All others are running totals. */
  readonly gauges?: readonly string[];
  readonly families?: readonly MetricFamily[];
}

/** A connector as the rest of the broker sees it. `HostedConnector` is its one implementation. `start`, `drain` and `stop` are idempotent, and are called in this order. */
export interface Connector {
  readonly name: string;
  /** Listens, and resolves when every port is bound. On the controller's leader, it calls `takeOver` first. */
  start(): Promise<readonly Address[]>;
  /** Puts in order what the former leader has left. Call it when this node becomes the controller's leader, which it stays until it stops. */
  takeOver(): Promise<void>;
  /** The kinds of resources that a file can declare. It loads the connector's code. */
  loadDeclared(): Promise<DeclaredResources>;
  /** Begins the work that one node does for the whole cluster. Call it after `takeOver`, when the declarations have been applied. */
  lead(): Promise<void>;
  /** Serves a connection that another node accepted on its listener of that name, behind its TLS. Unknown names are closed. */
  admit(listener: string, socket: Socket): void;
  /** Closes its ports. Open connections are served as before. */
  stopAccepting(): void;
  /** Its open connections, for `stopInPhases`. */
  peers(): Iterable<readonly [Socket, DrainablePeer]>;
  /** Stops accepting, tells peers, lets running calls end; resolves at the latest after `graceMs`. */
  drain(graceMs: number): Promise<void>;
  /** Closes everything left, at once. */
  stop(): Promise<void>;
  status(): ConnectorStatus;
  /** Metrics that need a look at every resource, which would make `status` slow. It lets other work run in between. */
  slowMetrics?(): Promise<readonly MetricFamily[]>;
  /** The readers of partitions that this node coordinates, for the search for problems. It loads no code. */
  sampleReaders?(): Promise<readonly ReaderSample[]>;
  /** Its resources, with the operations that change them. Called only after `start` and before `stop`. */
  loadResources(): Promise<ConnectorResources>;
  /** Its open connections. The iteration may be paused. */
  connections(): Iterable<ClientConnection>;
  /** How many messages were published since the last call to each of its topics that have no log to count them. */
  takePublishCounts?(): Iterable<{ readonly kind: string; readonly id: string; readonly count: number }>;
  /** How many messages were published since the last call that went to no queue, no log and not through `Broker.live`. */
  takeUnstoredCount?(): number;
  /** The messages that it kept instead of sending them. Undefined while it captures none. */
  captures?(): Captures | undefined;
  /**
   * For the test API's reset: forgets what it keeps in memory about messages. The reset itself empties all queues and logs and
   * restores the registry.
   */
  clear(): void | Promise<void>;
  /** For the test API's reset: notes the resources that a reset returns to. Absent: restoring the registry is enough. */
  saveResources?(): SavedResources;
  /**
   * In place of `start`, on a scratch broker: opens no port and begins no leader's work. With `hasSurvivors`, other nodes are serving, so
   * what their clients have created stays.
   */
  rehearse(cluster: { readonly hasSurvivors: boolean }): Promise<void>;
  /** In place of `lead`, on a scratch broker: logs what is odd about the configuration. */
  warnOfConfiguration(): void;
}

/** A connector's part in returning to the resources that existed at one moment. */
export interface SavedResources {
  /** Restores what the registry does not hold. It runs before the registry is restored. */
  restore?(): Promise<void>;
  /** The value to give a registry entry, where undefined means no entry. Returns `saved` for entries that need nothing special. */
  revise?(kind: string, key: string, values: { readonly saved: unknown; readonly current: unknown }): unknown;
  /** Whether a channel that was created later stays, because a running consumer could not follow its deletion. Asked after `revise`. */
  keeps?(channel: ChannelName): boolean;
  /** How the latest return has harmed running clients. Asked last. */
  warnings?(): readonly string[];
  /** Whether `restore` would remove a consumed channel or a binding that leads to it. Undefined: the store alone decides that. */
  cutsOff?(channel: ChannelName): boolean | undefined;
  /** Whether a queue comes and goes with a client, so that no reset may bring it back unless it is declared. */
  isClientQueue?(channel: ChannelName): boolean;
  /** The same for a registry entry. */
  isClientEntry?(kind: string, key: string): boolean;
  /** The fields of an entry of this kind that hold a past time, in Unix ms, on which behaviour depends. They go back with the clock. */
  timeFieldsOf?(kind: string): readonly string[] | undefined;
}

/** What every connector gets from the composition root. */
export interface ConnectorContext {
  /** Checks no access rules and applies no faults. It is for the connector's own work, such as fan-out and redrives. */
  readonly ownBroker: OwnBroker;
  /** What a client asks for goes to the broker that this has for the client. */
  readonly clients: Clients;
  /** Says which node leads a channel. With several partitions, the connector runs on every node. */
  readonly placement: Placement;
  /** Present in every cluster, also in one with a single partition. */
  readonly nodes?: ClusterNodes | undefined;
  /** Where the connector reports what happens to messages outside the core. */
  readonly events: MessageEvents;
  /** Absent: the test API is off. A client's broker applies them, so they are needed only for calls that do not reach it. */
  readonly faults?: Faults | undefined;
  /** Where the connector says that it accepts something which the real service refuses. */
  readonly strict: StrictMode;
  /** Where the connector says that it accepts something only because of a default of the `dev` profile. */
  readonly relaxed: RelaxedSettings;
  /** The store's free bytes, and the number below which the disk alarm begins. Undefined until the broker has started. */
  readonly storeSpace?: () => { readonly freeBytes: number; readonly minFreeBytes: number } | undefined;
  readonly identity: Identity;
  /** The connector's own users or keys. Take them from here and not from its settings, because a reload changes them. */
  readonly credentials: CredentialList;
  /** Absent: listeners do not use TLS. */
  readonly tls: TlsSource | undefined;
  /** Absent: the main thread serves all sockets. */
  readonly threads?: IoThreads | undefined;
  /** The other connectors that take connections on the listener of that name.  */
  readonly guestsOf?: ((listener: string) => readonly PortGuest[]) | undefined;
  /** Memory for request bodies that are being received, shared by all ports. */
  readonly bodies: BodyBudget;
  /** The host charges connections to it. A connector adds the state that it keeps outside the core. */
  readonly memory: MemoryAccount;
  /** Absent unless a storage quota is configured. */
  readonly storageQuotas?: StorageQuotas | undefined;
  /** Message time, which the test API moves. Use `realTime(clock)` for heartbeats, network timeouts, tokens and signatures. */
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  /** Address listeners bind to; default `0.0.0.0` in the product, `127.0.0.1` in tests. */
  readonly host: string;
  /** `BROWSER_ALLOWED_ORIGINS`, for the browser guard of every HTTP port. Absent: none. */
  readonly browserOrigins?: string | undefined;
  /** For outgoing requests, and for the browser guard of every HTTP port. */
  readonly ownPorts: OwnPorts;
  /** Knows the channel prefixes of all connectors. */
  readonly prefixOf: PrefixFinder;
  readonly requireQueueName: QueueNameCheck;
  /** The same object for all connectors of a node. */
  readonly bridge?: TopicBridge | undefined;
  /** Its clients wait for this at the start, so that they publish nothing before the declared resources exist. It never rejects. */
  readonly whenDeclared?: Promise<unknown> | undefined;
  /** Absent in a cluster. */
  readonly lifetime?: Lifetime | undefined;
  /** The port of the console, once it is open. */
  readonly consolePort?: () => number | undefined;
  /** Version of the product, for greetings. */
  readonly version: string;
}
