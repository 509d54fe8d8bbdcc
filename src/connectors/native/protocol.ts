import { hostname } from 'node:os';
import { within } from '../../base/within.ts';
import { type ConnectorStatus, type SavedResources } from '../kit/connector.ts';
import type { CoreHooks } from '../kit/core-hooks.ts';
import { GrpcConnections } from '../../transport/grpc/connections.ts';
import { ANONYMOUS, credentialCheck } from '../kit/access/identity.ts';
import type { DeclaredResources } from '../kit/declared/declared-kinds.ts';
import { declaredChannels } from './declared.ts';
import type { ConnectorResources } from '../kit/resources/resources.ts';
import type { CloudEventsConfig } from './cloud-events/config.ts';
import { AMQP10_LISTENER, type Amqp10Config } from './amqp10/config.ts';
import type { NativeRouting } from './cluster/routing.ts';
import type { DeclaredChannels, NativeConfig } from './config.ts';
import { nativeStatus } from './errors.ts';
import { addNativeApi, nativeApi, type NativeApi } from './grpc/api.ts';
import { NATIVE_LIMITS } from './limits.ts';
import { CHANNEL_KIND, channelRule } from './channels/channel-types.ts';
import { GroupReaders } from './events/group-reader.ts';
import { StoreSubscriber } from './events/store-subscriber.ts';
import { runningResources } from './resources.ts';
import type { RestConfig } from './rest/config.ts';
import { RestApi } from './rest/rest-api.ts';
import { newCounters, type NativeService, type SubscribeToStore } from './service.ts';
import { Sessions } from './sessions.ts';
import { reportUnread } from '../kit/refusals/unread-sends.ts';
import { cutSend } from './refused-sends.ts';
import type { HostedProtocol, OpenSession, ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import { peerSession } from '../kit/hosting/sessions.ts';
import { isInternal } from '../../core/channel-name.ts';
import { FAILURE_NAMES } from '../../transport/grpc/status-codes.ts';
import { UNKNOWN_HOST } from '../../core/access/resource.ts';

/** The transport reads a little more than the limit, so that a body of exactly the limit passes with what surrounds it. */
const ENVELOPE_BYTES = 64 * 1024;

/** Native channels have no prefix, and their messages are stored in the neutral form, which is what the core assumes. */
const HOOKS: CoreHooks = {
  channels: {},
  registryRules: { [CHANNEL_KIND]: channelRule },
  translators: {},
  faultErrors: { '': { names: FAILURE_NAMES, partial: ['send'] } },
  routers: {},
};

/** The REST API, and the CloudEvents endpoints on its port. */
type RestPort = RestConfig & { readonly cloudEvents?: CloudEventsConfig };

/** The declared channels, and the settings of AMQP 1.0. */
type OtherSettings = DeclaredChannels & { readonly amqp10: Amqp10Config };

/** The native API: gRPC (service `kubemq.kubemq` of `wire/kubemq.proto`), and REST with WebSockets; each when it is enabled. */
export function loadProtocol(
  config: NativeConfig,
  rest: RestPort,
  declared: OtherSettings,
): HostedProtocol<Endpoints> {
  return {
    createServer: (context) => new NativeServer(context, config, rest, declared),
    sessionsOf(listener, endpoints) {
      const load = endpoints.get(listener);
      if (load === undefined) throw new Error(`The native API has no listener ${listener}`);
      return load();
    },
  };
}

/** Sets up what serves a listener, by the listener's name. */
type Endpoints = Map<string, () => OpenSession | Promise<OpenSession>>;

class NativeServer implements ProtocolServer<Endpoints> {
  readonly shared: Endpoints = new Map();
  readonly hooks = HOOKS;
  readonly #context: ServerContext;
  readonly #config: NativeConfig;
  readonly #restConfig: RestPort;
  readonly #declared: OtherSettings;
  readonly #sessions = new Sessions();
  readonly #counters = newCounters();
  #grpc: GrpcConnections | undefined;
  #rest: RestApi | undefined;
  #routing: NativeRouting | undefined;
  /** Set by `start`, whose service it routes. */
  join?: () => Promise<void>;

  constructor(context: ServerContext, config: NativeConfig, rest: RestPort, declared: OtherSettings) {
    this.#context = context;
    this.#config = config;
    this.#restConfig = rest;
    this.#declared = declared;
  }

  async start(): Promise<void> {
    const { ownBroker: broker, placement, clients, identity, clock, ids, log, tls, version } = this.#context;
    const service = {
      client: clients.clientOf(ANONYMOUS, UNKNOWN_HOST),
      broker,
      ownBroker: broker,
      faults: this.#context.faults,
      events: this.#context.events,
      placement,
      clients,
      identity,
      certificates: tls?.credentials.authority !== undefined && tls.certificateIdentity,
      memory: this.#context.memory,
      clock,
      ids,
      log,
      sessions: this.#sessions,
      counters: this.#counters,
      prefixOf: this.#context.prefixOf,
      requireQueueName: this.#context.requireQueueName,
      hostName: hostname(),
      version,
      startedAt: this.#context.ports.startedAt,
    };
    const groups = new GroupReaders(broker);
    const here: SubscribeToStore = (own, call) => new StoreSubscriber(own, groups, call).start();
    const serviceFor = ({ subBuffSize }: { readonly subBuffSize: number }): NativeService => ({
      ...service,
      subscriberBuffer: subBuffSize,
    });
    const apiFor = (config: { readonly subBuffSize: number }): NativeApi =>
      this.#routing?.api(serviceFor(config)) ?? nativeApi(serviceFor(config), here);
    let api = apiFor(this.#config);
    this.join = async () => {
      const { NativeRouting } = await import('./cluster/routing.ts');
      this.#routing = new NativeRouting(this.#context, serviceFor(this.#config), here);
      await this.#routing.calls.start();
      api = apiFor(this.#config);
    };
    this.shared.set('native-grpc', () => this.#serveGrpc(api));
    this.shared.set('native-rest', () => this.#serveRest(apiFor(this.#restConfig), this.#restConfig));
    this.shared.set(AMQP10_LISTENER, async () =>
      (await import('./amqp10/dialect.ts')).sessionOpener(
        {
          service: serviceFor(this.#config),
          api,
          config: this.#declared.amqp10,
          tls,
          identity,
        },
        this.#context.nodes?.peers,
      ),
    );
  }

  #serveGrpc(api: NativeApi): OpenSession {
    const { clock, log, tls, bodies, identity } = this.#context;
    const grpc = new GrpcConnections({
      maxReceiveBytes: this.#config.bodyLimit + ENVELOPE_BYTES,
      sizeSetting: 'GRPC_BODY_LIMIT',
      onOversize: ({ path, shown, error, beginning }) =>
        reportUnread(this.#context, shown, error, () =>
          cutSend(path.slice(path.lastIndexOf('/') + 1), beginning),
        ),
      bodies,
      check: credentialCheck(identity, nativeStatus),
      clock,
      log,
      tls,
    });
    addNativeApi(grpc.server, api, this.#sessions);
    this.#grpc = grpc;
    return (context) => peerSession(context, grpc.serve(context.socket));
  }

  #serveRest(api: NativeApi, config: RestPort): OpenSession {
    const { ownBroker: broker, clock, log, host, tls, version, bodies, identity } = this.#context;
    const announced = (): Promise<void> | undefined => broker.live.announced();
    const rest = new RestApi({
      api,
      announced,
      onUnread: (operation, shown, error) =>
        reportUnread(this.#context, shown, error, () => cutSend(operation)),
      bodies,
      check: credentialCheck(identity, nativeStatus),
      config,
      cloudEvents: config.cloudEvents,
      ids: this.#context.ids,
      host,
      browserOrigins: this.#context.browserOrigins,
      ownPorts: this.#context.ownPorts,
      tls,
      clock,
      log,
      hostName: hostname(),
      version,
    });
    this.#rest = rest;
    return (context) => peerSession(context, rest.serve(context.socket));
  }

  async drain(_graceMs: number, closed: Promise<unknown>): Promise<void> {
    this.#sessions.drain();
    this.#routing?.calls.drain();
    await closed;
    this.#grpc?.stop();
    await this.#idle();
  }

  async stop(): Promise<void> {
    this.#routing?.calls.stop();
    this.#grpc?.stop();
    this.#rest?.stop();
    await this.#idle();
  }

  /** Calls that were cut off are cancelled a moment later, and then requeue the messages that they held. */
  async #idle(): Promise<void> {
    await within(this.#context.clock, NATIVE_LIMITS.stopMs, this.#sessions.idle());
  }

  async loadResources(): Promise<ConnectorResources> {
    const { ownBroker: broker, clock, placement, prefixOf } = this.#context;
    return runningResources({ broker, clock, placement, prefixOf });
  }

  async declared(): Promise<DeclaredResources> {
    return declaredChannels(await this.loadResources(), this.#context.prefixOf);
  }

  /** Receiving creates a channel, so its consumers do not expect it to go. */
  saveResources(): SavedResources {
    const { ownBroker, prefixOf } = this.#context;
    return {
      keeps(channel) {
        if (prefixOf(channel) !== undefined || isInternal(channel)) return false;
        const { consumers = 0, waiters = 0 } = ownBroker.queueStats(channel) ?? {};
        return consumers + waiters + (ownBroker.logStats(channel)?.subscriptions ?? 0) > 0;
      },
    };
  }

  clear(): void {
    // The core holds all its messages.
  }

  status(): Omit<ConnectorStatus, 'connections'> {
    return {
      counters: { ...this.#counters, open_streams: this.#sessions.count },
      gauges: ['open_streams'],
    };
  }
}
