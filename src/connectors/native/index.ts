import type { Socket } from 'node:net';
import { hostname } from 'node:os';
import { within } from '../../base/within.js';
import type { ClientConnection } from '../../transport/net/client-connection.js';
import type { Address, ConnectorContext, ConnectorStatus, ListeningConnector } from '../kit/connector.js';
import type { CoreHooks } from '../kit/core-hooks.js';
import { createGrpcListener, type GrpcListener } from '../../transport/grpc/listener.js';
import { ANONYMOUS, credentialCheck } from '../kit/access/identity.js';
import { applyDeclarations } from '../kit/resources/declarations.js';
import type { ConnectorResources } from '../kit/resources/resources.js';
import type { CloudEventsConfig } from './cloud-events/config.js';
import { listenOrYield } from '../../transport/net/listener-plan.js';
import type { TcpListener } from '../../transport/net/tcp-listener.js';
import { AMQP10_LISTENER, type Amqp10Config } from './amqp10/config.js';
import { amqp10Listener } from './amqp10/listener.js';
import type { NativeRouting } from './cluster/routing.js';
import type { DeclaredChannels, NativeConfig } from './config.js';
import { nativeStatus } from './errors.js';
import { addNativeApi, nativeApi, type NativeApi } from './grpc/api.js';
import { NATIVE_LIMITS } from './limits.js';
import { CHANNEL_KIND, channelRule } from './channels/channel-types.js';
import { GroupReaders } from './events/group-reader.js';
import { StoreSubscriber } from './events/store-subscriber.js';
import { declarationsOf, runningResources } from './resources.js';
import type { RestConfig } from './rest/config.js';
import { RestApi } from './rest/rest-api.js';
import { newCounters, type NativeService, type SubscribeToStore } from './service.js';
import { Sessions } from './sessions.js';
import { reportUnread } from '../kit/refusals/unread-sends.js';
import { cutSend } from './refused-sends.js';

export { nativeConfigSchema, type NativeConfig } from './config.js';
export { restConfigSchema, type RestConfig } from './rest/config.js';

/** The transport reads a little more than the limit, so that a body of exactly the limit passes with what surrounds it. */
const ENVELOPE_BYTES = 64 * 1024;

/** Native channels have no prefix, and their messages are stored in the neutral form, which is what the core assumes. */
const HOOKS: CoreHooks = {
  channels: {},
  registryRules: { [CHANNEL_KIND]: channelRule },
  translators: {},
  routers: {},
};

/** The REST API, and the CloudEvents endpoints on its port. */
type RestPort = RestConfig & { readonly cloudEvents?: CloudEventsConfig };

/** The declared channels, and the settings of AMQP 1.0. */
type OtherSettings = DeclaredChannels & { readonly amqp10?: Amqp10Config };

/** The native API: gRPC (service `kubemq.kubemq` of `wire/kubemq.proto`), and REST with WebSockets; each when it is enabled. */
export function createNativeConnector(
  context: ConnectorContext,
  config: NativeConfig,
  rest?: RestPort,
  declared: OtherSettings = { queues: [], logs: [] },
): ListeningConnector {
  return new NativeConnector(context, config, rest, declared);
}

class NativeConnector implements ListeningConnector {
  readonly name = 'native';
  readonly hooks = HOOKS;
  readonly #context: ConnectorContext;
  readonly #config: NativeConfig;
  readonly #restConfig: RestPort | undefined;
  readonly #declared: OtherSettings;
  readonly #sessions = new Sessions();
  readonly #counters = newCounters();
  #grpc: GrpcListener | undefined;
  #rest: RestApi | undefined;
  #amqp10: TcpListener | undefined;
  #routing: NativeRouting | undefined;

  constructor(
    context: ConnectorContext,
    config: NativeConfig,
    rest: RestPort | undefined,
    declared: OtherSettings,
  ) {
    this.#context = context;
    this.#config = config;
    this.#restConfig = rest;
    this.#declared = declared;
  }

  async start(): Promise<readonly Address[]> {
    const { ownBroker: broker, placement, clients, identity, clock, ids, log, tls, version } = this.#context;
    const service = {
      client: clients.clientOf(ANONYMOUS),
      broker,
      ownBroker: broker,
      faults: this.#context.faults,
      events: this.#context.events,
      placement,
      clients,
      identity,
      certificates: tls?.credentials.authority !== undefined && tls.certificateIdentity,
      clock,
      ids,
      log,
      sessions: this.#sessions,
      counters: this.#counters,
      prefixOf: this.#context.prefixOf,
      hostName: hostname(),
      version,
      startedAt: clock.now(),
    };
    const groups = new GroupReaders(broker);
    const here: SubscribeToStore = (own, call) => new StoreSubscriber(own, groups, call).start();
    const serviceFor = ({ subBuffSize }: { readonly subBuffSize: number }): NativeService => ({
      ...service,
      subscriberBuffer: subBuffSize,
    });
    if (placement !== undefined) {
      const { NativeRouting } = await import('./cluster/routing.js');
      this.#routing = new NativeRouting(this.#context, serviceFor(this.#config), here);
      await this.#routing.calls.start();
    }
    const apiFor = (config: { readonly subBuffSize: number }): NativeApi =>
      this.#routing?.api(serviceFor(config)) ?? nativeApi(serviceFor(config), here);
    if (placement === undefined) await this.lead();
    const addresses: Address[] = [];
    if (this.#config.enable) addresses.push(await this.#startGrpc(apiFor(this.#config)));
    const rest = this.#restConfig;
    if (rest?.enable === true) addresses.push(await this.#startRest(apiFor(rest), rest));
    const { amqp10 } = this.#declared;
    if (amqp10?.enable === true)
      addresses.push(...(await this.#startAmqp10(amqp10, serviceFor(this.#config), apiFor(this.#config))));
    return addresses;
  }

  async #startAmqp10(config: Amqp10Config, service: NativeService, api: NativeApi): Promise<Address[]> {
    const { host, log, planOf } = this.#context;
    this.#amqp10 = amqp10Listener(this.#context, config, { service, api });
    const plan = planOf?.(AMQP10_LISTENER);
    const port = plan && (await listenOrYield(this.#amqp10, plan, log));
    return port === undefined ? [] : [{ name: AMQP10_LISTENER, host, port }];
  }

  async #startGrpc(api: NativeApi): Promise<Address> {
    const { clock, log, host, tls, bodies, identity } = this.#context;
    const listener = createGrpcListener({
      name: { listener: 'native-grpc', node: this.#context.placement?.node },
      host,
      port: this.#config.port,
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
    addNativeApi(listener.server, api, this.#sessions);
    this.#grpc = listener;
    return { name: 'native-grpc', host, port: await listener.listen() };
  }

  async #startRest(api: NativeApi, config: RestPort): Promise<Address> {
    const { ownBroker: broker, clock, log, host, tls, version, bodies, identity } = this.#context;
    const announced = (): Promise<void> | undefined => broker.live.announced();
    this.#rest = new RestApi({
      name: { listener: 'native-rest', node: this.#context.placement?.node },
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
      tls,
      clock,
      log,
      hostName: hostname(),
      version,
    });
    return { name: 'native-rest', host, port: await this.#rest.start() };
  }

  admit(listener: string, socket: Socket): void {
    if (listener === 'native-grpc' && this.#grpc !== undefined) this.#grpc.accept(socket);
    else if (listener === 'native-rest' && this.#rest !== undefined) this.#rest.admit(socket);
    else if (listener === AMQP10_LISTENER && this.#amqp10 !== undefined) this.#amqp10.admit(socket);
    else socket.destroy();
  }

  async drain(graceMs: number): Promise<void> {
    this.#sessions.drain();
    this.#routing?.calls.drain();
    await Promise.all([this.#grpc?.drain(graceMs), this.#rest?.drain(graceMs), this.#amqp10?.drain(graceMs)]);
    await this.#idle();
  }

  async stop(): Promise<void> {
    this.#routing?.calls.stop();
    await Promise.all([this.#grpc?.stop(), this.#rest?.stop(), this.#amqp10?.stop()]);
    await this.#idle();
  }

  /** Calls that were cut off are cancelled a moment later, and then requeue the messages that they held. */
  async #idle(): Promise<void> {
    await within(this.#context.clock, NATIVE_LIMITS.stopMs, this.#sessions.idle());
  }

  async loadResources(): Promise<ConnectorResources> {
    const { ownBroker: broker, clock, prefixOf } = this.#context;
    return runningResources({ broker, clock, prefixOf });
  }

  lead(): Promise<void> {
    return this.declare();
  }

  async declare(): Promise<void> {
    const declarations = declarationsOf(this.#declared, this.#context.prefixOf);
    await applyDeclarations(await this.loadResources(), declarations);
  }

  clear(): void {
    // The core holds all its messages.
  }

  *connections(): Iterable<ClientConnection> {
    yield* this.#grpc?.list('native-grpc') ?? [];
    yield* this.#rest?.list('native-rest') ?? [];
    yield* this.#amqp10?.list(AMQP10_LISTENER) ?? [];
  }

  status(): ConnectorStatus {
    return {
      connections:
        (this.#grpc?.connections() ?? 0) +
        (this.#rest?.connections() ?? 0) +
        (this.#amqp10?.connections ?? 0),
      counters: { ...this.#counters, open_streams: this.#sessions.count },
      gauges: ['open_streams'],
    };
  }
}
