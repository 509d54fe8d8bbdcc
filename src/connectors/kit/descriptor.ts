import type * as v from 'valibot';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Translator } from '../../core/message.ts';
import type { Endpoint } from './cluster-nodes.ts';
import type { Placement, RoutingTarget } from '../../core/ports/placement.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import type { DialectDescription } from '../../transport/amqp10/sharing/description.ts';
import type { ChannelPrefix, PrefixFinder } from './channel-prefixes.ts';
import type { Address } from './connector.ts';
import type { Environment } from '../../input/files/variables.ts';
import type { ForeignReader } from './foreign-settings.ts';
import type { DeclaredLists } from './declared/declared-kinds.ts';
import type { HostedProtocol } from './hosting/protocol.ts';
import type { ImportSupport } from './importer.ts';
import type { ClientExample, ProtocolDescription } from './presentation.ts';
import type { ConnectorResources } from './resources/resources.ts';
import type { BridgePlan, InboxReader } from './topic-bridge.ts';
import type { ListEntry } from './access/credential-list.ts';
import type { ListedUser } from './access/secrets.ts';
import type { Log } from '../../base/log.ts';
import type { CoreLimits } from '../../core/core-context.ts';
import type { PointSelection } from '../../core/strict/selection.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { RightSpellings } from './access/right-patterns.ts';

/** A connector's part of the configuration, from the root: usually one group under `connectors`. */
export type SettingsSchema = v.ObjectSchema<v.ObjectEntries, undefined>;

/**
 * Everything that the rest of the broker knows about a connector. Every process loads all descriptors, so a descriptor imports
 * only its settings. The connector's code is behind `code` and `loadStored`.
 */
export interface ConnectorDescriptor<
  Schema extends SettingsSchema = SettingsSchema,
  Settings = v.InferOutput<Schema>,
> {
  /** Appears in logs, metrics and the admin API. */
  readonly name: string;
  /** The console, the help texts, `--protocol` and the test kit are built from these. */
  readonly protocols: readonly [ProtocolDescription, ...ProtocolDescription[]];
  readonly settings: Schema;
  /** Keys of the boolean settings that enable the connector. One is enough. `serve --all`, `dev` and the test kit turn on all of them. */
  readonly switches: readonly string[];
  /** Keys of the boolean settings for parts that run only while the connector is enabled. `serve --all` turns them on too. */
  readonly partSwitches?: readonly string[];
  /** Errors in the combination of settings, one line each. Called only when the connector is enabled. */
  check?(
    settings: Settings & {
      readonly authentication: { readonly enable?: boolean | undefined; readonly users: readonly unknown[] };
      readonly authorization: { readonly enable: boolean };
      readonly store: { readonly engine: string };
      readonly security: {
        readonly certFilename: string;
        readonly certData: string;
        readonly allowPlain: boolean;
      };
    },
  ): readonly string[];
  /** How clients on this machine reach it. `urlOf` gives undefined for a listener that is not open. Its default scheme is that of HTTP. */
  clientSetup(
    settings: Settings,
    urlOf: (listener: string, scheme?: string) => string | undefined,
    environment: Environment,
  ): ClientSetup;
  readonly clientExample: ClientExample;
  /** Settings by key that suit a new installation better than their defaults. `polymq secure` writes them. */
  readonly recommended?: Readonly<Record<string, unknown>>;
  /** By the key of a switch: the key of the setting that turns it on when it is filled, unless the profile has a default for the switch. */
  readonly guardSwitches?: Readonly<Record<string, string>>;
  /** Settings by key that `polymq cluster init` writes. */
  readonly recommendedInCluster?: Readonly<Record<string, string>>;
  /** The key of the setting in which each node of a cluster names its own host. `polymq cluster init` writes it. */
  readonly ownHostSetting?: string;
  /** Absent: its clients send a bearer token. */
  readonly login?: LoginDescription<Settings>;
  readonly rights?: RightSpellings<Settings>;
  /** Variables that keep its clients from looking for a cloud. The test kit gives them even when the connector is disabled. */
  readonly testVariables?: Environment;
  /** Keeps the command of `polymq exec` away from the real service. */
  readonly cloudVariables?: {
    /** Whether an inherited variable holds real credentials, or would override the broker's endpoint. */
    isRemoved(name: string, value: string): boolean;
    /** Variables that override the user's configuration files. `own` has those of `clientSetup`. */
    added?(own: Environment): Environment;
  };
  /** The line that tools look for in the output of the product that the connector replaces. It is printed with the banner. */
  readyLine?(settings: Settings): string;
  /** Called for each port that has been bound, to log what tools wait for. */
  announce?(settings: Settings, address: Address, log: Log): void;
  /** All listeners that it can have. None is opened unless the connector is enabled. */
  listeners(settings: Settings): readonly ListenerDescription[];
  /** The ports of other connectors on which it takes connections too. */
  readonly sharedListeners?: readonly SharedListener[];
  /** Its dialect on the ports that several dialects share, if that is on. `version` is the broker's. */
  dialect?(
    settings: Settings & { readonly authentication: { readonly users: readonly unknown[] } },
    version: string,
  ): DialectDescription | undefined;
  /** The name of the dialect that gets the addresses which several could mean. One connector has this setting for all. */
  defaultDialect?(settings: Settings): string;
  /** The exchange of another connector that its topics are joined with, if the settings name one. */
  bridge?(settings: Settings): BridgePlan | undefined;
  /** For the connector that has that exchange: imports the reader of the messages that it leaves for the topics. */
  readonly loadInboxReader?: (plan: BridgePlan | undefined) => Promise<InboxReader>;
  /** The limits of the core that its strict points decide. */
  strictLimits?(enforces: PointSelection): Partial<CoreLimits>;
  /** The channel names that belong to the connector. Of two prefixes that overlap, the longer one comes first. */
  readonly channels: readonly ChannelPrefix[];
  /**
   * Where it runs in a cluster. With `controller`, it runs on the leader of the controller partition, and the other nodes forward its
   * connections. The channels of its `always` prefixes are kept in that partition. With `shared`, it starts on every node, but both rules
   * hold except where `ProtocolServer.servesHere` and a change's `isSpread` say otherwise.
   */
  readonly runsOn: 'every-node' | 'controller' | 'shared';
  readonly code: ConnectorCode<Settings>;
  /** Imports the modules that export its services (`declareService`). Every node of a cluster loads them, so they import little but types. */
  loadServices?(): readonly Promise<object>[];
  /** Imports the code that reads the connector's data where the connector is not running. */
  loadStored(): Promise<StoredData<Settings>>;
  /**
   * For a connector whose logs feed queues. A node that does not run it calls this before it serves, because other protocols and other
   * nodes can still append to those logs. It sets their fan-out, and follows the registry for as long as the broker is open.
   */
  readonly keepFanOut?: (broker: OwnBroker, placement: Placement) => Promise<void>;
  /** Reads the variables of the product that the connector replaces, for `dev`. It is loaded only if a variable has the prefix, or one of them. */
  readonly foreignVariables?: { readonly prefix: string | readonly string[]; load(): Promise<ForeignReader> };
  readonly importer?: ImportSupport;
  readonly declared: DeclaringSettings<Settings>;
}

/** The settings that declare a connector's resources. Files are read where the configuration is, which for `polymq apply` is not on the broker. */
interface DeclaringSettings<Settings> {
  /** The keys of the lists that `DeclaredResources.wanted` reads. */
  readonly keys: readonly string[];
  /** The keys of the settings that `readFiles` reads. */
  readonly fileKeys?: readonly string[];
  /** The files and folders that `withContents` and `readFiles` read. A change of one is applied like a change of the configuration. */
  readonly pathsOf?: (settings: Settings) => readonly string[];
  /** Returns the lists with the contents of the files that their entries name, in place of those names. Rejects with the place and the reason. */
  readonly withContents?: (lists: DeclaredLists) => Promise<DeclaredLists>;
  /** Reads the files that other settings name, and that declare resources by themselves. Rejects with the setting and the reason. */
  readonly readFiles?: (
    settings: Settings,
    log: Pick<Log, 'warn'>,
  ) => Promise<readonly { readonly path: string; readonly lists: DeclaredLists }[]>;
}

/** How a connector's clients log in. */
interface LoginDescription<Settings> {
  /** The connector's own list of credentials. */
  listed(settings: Settings): readonly ListEntry[];
  /** The keys of the settings that make up that list. */
  readonly listKeys: readonly string[];
  /** The registry kind of the users that it stores itself. */
  readonly storedKind?: string;
  /** The listeners that its list does not guard. */
  unguarded?(settings: Settings): readonly string[];
  /** Whether its settings let some clients store users, rules or quotas, even on a broker without access rules. */
  hasAdministrators?(settings: Settings): boolean;
  /** The channels that belong to a user who has a right to any channel of the connector. */
  ownChannels?(user: string): readonly string[];
  /** What a user's client needs, by label. `patterns` are those of all its rights. `urlOf` gives undefined for a listener that is not open. */
  clientSettings(
    user: ListedUser & { readonly signingKey: string; readonly patterns: readonly string[] },
    urlOf: (listener: string) => string | undefined,
    settings: Settings,
  ): Environment;
}

/** The host opens the connector's ports, and imports its code when that is first needed. */
interface ConnectorCode<Settings> {
  load(settings: Settings, isPartitioned: boolean): Promise<HostedProtocol>;
  /** Whether the configuration declares resources or background work, for which the code is needed at the start. */
  hasDeclarations(settings: Settings): boolean;
  connections(settings: Settings, listener: string): ConnectionRules;
  /**
   * For a connector that earlier releases loaded at every start: the start of all its registry kinds, such as `gcp.`. Their stores have no
   * record of its use, their nodes call it unannounced, and their metrics include it while it is unused. See ADR-0047.
   */
  readonly unrecordedKinds?: string;
}

/** How the host treats the connections of one listener. */
export interface ConnectionRules {
  /** The limit on open connections. 0 means no limit. */
  readonly max: number;
  /** The environment variable that sets `max`, if one does. */
  readonly variable?: string;
  /** Further ports of the same listener. */
  readonly extraPorts?: readonly number[] | undefined;
  /** Turns on TCP keep-alive probes. */
  readonly keepAlive?: boolean;
  /** Each request carries credentials, so the connection has no login and no deadline for one. */
  readonly checksRequests?: boolean;
  /** A forwarded connection is not drained when the node that forwards it begins to stop. */
  readonly ignoresLeaving?: boolean;
  /** With `own`, the server numbers and lists the connections. With `none`, they are neither listed nor counted as clients. */
  readonly listing?: 'own' | 'none';
}

export const HTTP_CONNECTIONS: ConnectionRules = { max: 10_000, checksRequests: true };
export const GRPC_CONNECTIONS: ConnectionRules = {
  ...HTTP_CONNECTIONS,
  keepAlive: true,
  ignoresLeaving: true,
};

/** For the banner of `polymq dev` and the environment of init scripts. Undefined values are left out. */
export interface ClientSetup {
  /** Addresses by label. */
  readonly endpoints: Environment;
  readonly variables?: Environment;
  /** Variables that init scripts get, but that are never printed. */
  readonly secrets?: Environment;
}

export interface ListenerDescription {
  /** The name of the address that `Connector.start` returns for it. */
  readonly name: string;
  /** What the console calls its address and its connections. */
  readonly title: string;
  /** The scheme of its URL, or '' if clients take only a host and a port. With TLS, `http` and `ws` become `https` and `wss`. */
  readonly scheme: string;
  readonly port: number;
  /** The environment variable that sets the port, for error messages. */
  readonly variable: string;
  /** In `dev`, the listener stays closed with a warning if the port is taken. That is for a port that the user has not chosen; see `portOrDefault`. */
  readonly yieldsPort?: boolean;
  /** Default: true. */
  readonly isEnabled?: boolean;
  /** The name of a listener that serves its clients too. While that port is open, this one opens only with another port that the user has set. */
  readonly servedBy?: string;
  /**
   * By default the port speaks TLS when a certificate is configured. An `only` port is open only with a certificate. A `never` port
   * is open only without one, or when unencrypted connections are allowed.
   */
  readonly tls?: 'only' | 'never';
  /** The protocols that TLS offers by ALPN. */
  readonly alpn: readonly string[];
  readonly tryAgain: TryAgain;
  /** Where clients reach it. A cluster's nodes tell each other; see `ClusterNodes`. The port 0 stands for the one that is bound. */
  readonly advertised?: Endpoint | undefined;
}

/**
 * A listener on the port of another connector's listener, with that one's port setting and TLS. While the other connector is enabled, it
 * hands over the connections that begin with one of `firstBytes`. Otherwise this listener opens the port itself.
 */
export interface SharedListener extends Pick<ListenerDescription, 'name' | 'title'> {
  /** The name of the other connector's listener. */
  readonly on: string;
  /** If the port has this number and is taken, this listener stays closed with a warning in `dev`. */
  readonly defaultPort: number;
  /** In Latin-1. */
  readonly firstBytes: readonly string[];
}

/** The port of a listener whose setting is an `optionalPortSetting`. A port that the user has set must be free. */
export function portOrDefault(
  port: number | undefined,
  defaultPort: number,
): Pick<ListenerDescription, 'port' | 'yieldsPort'> {
  return { port: port ?? defaultPort, yieldsPort: port === undefined };
}

/**
 * How a node that cannot serve a connection tells the client to retry: by closing it, with gRPC's UNAVAILABLE, or with HTTP 503.
 * A function gives the 503 a body in the protocol's own format.
 */
export type TryAgain =
  | 'close'
  | 'grpc'
  | 'http'
  | ((reason: string, requestContentType: string) => { readonly contentType: string; readonly body: string });

/** A store can hold the data of a connector that is disabled or runs on another node. Export, import and the admin API use this. */
export interface StoredData<Settings = unknown> {
  /** Let other protocols read the connector's messages, by the protocol name in a message's origin. */
  readonly translators: Readonly<Record<string, Translator>>;
  /** `prefixOf` knows the channel prefixes of all connectors. */
  resources(broker: Broker, settings: Settings, prefixOf: PrefixFinder): ConnectorResources;
  /** Where an import into a cluster must put a channel. Undefined: in any partition. */
  placement?(
    registry: RegistryView,
  ): (kind: 'queue' | 'log', channel: ChannelName) => RoutingTarget | undefined;
  /** Whether an import into a cluster lets a channel of a `shared` connector leave the controller partition. */
  isSpread?(channel: ChannelName, settings: Settings, registry: RegistryView): boolean;
  /** Sets up the routing that an export needs to deliver outbox messages. The controller partition's broker comes first. */
  restoreRouting?(brokers: readonly [OwnBroker, ...OwnBroker[]]): void;
}
