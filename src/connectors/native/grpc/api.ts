import type { GrpcServer } from '../../../transport/grpc/server.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import {
  type ServiceHandlers,
  FlowWriter,
  type ServerStreamCall,
  type UnaryCall,
} from '../../../transport/grpc/service-calls.ts';
import { clientHandlers } from '../../kit/hosting/client-handlers.ts';
import { reflectionHandlers, reflectionService } from '../../../transport/grpc/reflection.ts';
import { claimedClientId, requireAccess, sentBy, stampClientId } from '../access.ts';
import { ChannelLists } from '../channels/channel-lists.ts';
import { nativeStatus } from '../errors.ts';
import type { ServiceDefinition } from '../../../transport/grpc/service-definition.ts';
import { NATIVE_OPERATIONS } from '../operations/index.ts';
import type { NativeService, SubscribeToStore } from '../service.ts';
import type { Sessions } from '../sessions.ts';
import { protoFiles } from '../wire/descriptor.ts';
import { CONFIRMED_EVENTS } from './operation.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import { onOver } from '../calls.ts';
import { HealthCheckRequest, HealthCheckResponse, ServingStatus } from '../wire/server-services.ts';
import { requestCodec } from './request-codec.ts';

/**
 * The operations of the native API by name, with authentication and access checks. All transports
 * use them.
 */
export interface NativeApi {
  readonly definition: ServiceDefinition;
  readonly handlers: ServiceHandlers;
}

/** The whole server, and its one service. */
const SERVICES = ['', 'kubemq.kubemq'];

const healthService: ServiceDefinition = {
  check: {
    path: '/grpc.health.v1.Health/Check',
    kind: 'unary',
    request: requestCodec(HealthCheckRequest),
    response: HealthCheckResponse,
  },
  watch: {
    path: '/grpc.health.v1.Health/Watch',
    kind: 'server-stream',
    request: requestCodec(HealthCheckRequest),
    response: HealthCheckResponse,
  },
};

/** Methods that need no credentials. Clients ping the broker before they authenticate. */
export const OPEN_METHODS: ReadonlySet<string> = new Set(['Ping']);

/** Builds the handlers of the native API. All transports share the readers behind `subscribeToStore`. */
export function nativeApi(service: NativeService, subscribeToStore: SubscribeToStore): NativeApi {
  const operations = Object.entries(NATIVE_OPERATIONS);
  const handlersOf = (client: ProtocolClient): ServiceHandlers => {
    const own = { ...service, client, broker: client.broker };
    const context = { ...own, subscribeToStore, channelLists: new ChannelLists(own) };
    return Object.fromEntries(operations.map(([name, { bind }]) => [name, bind(context)]));
  };
  const { clients, identity, certificates } = service;
  const definition = Object.fromEntries(
    operations.map(([name, { kind, request, response }]) => [
      name,
      { path: `/kubemq.kubemq/${name}`, kind, request, response },
    ]),
  );
  const handlers = clientHandlers({
    service: definition,
    clients,
    identity,
    certificates,
    handlersOf,
    open: OPEN_METHODS,
    refusal: nativeStatus,
    check: requireAccess,
    sentBy,
    claimed: claimedClientId,
    stamp: stampClientId,
  });
  return { definition, handlers };
}

/** Adds the service `kubemq.kubemq` to a gRPC server, and the services that tools look for: health and reflection. */
export function addNativeApi(
  server: GrpcServer,
  { definition, handlers }: NativeApi,
  sessions: Sessions,
): void {
  const { [CONFIRMED_EVENTS]: _, ...served } = definition;
  server.addService(served, handlers, OPEN_METHODS);
  server.addService(healthService, healthHandlers(sessions), 'all');
  server.addService(
    reflectionService,
    reflectionHandlers(protoFiles, (drain) => sessions.enter({ drain })),
    'all',
  );
}

/**
 * The gRPC health service. It reports SERVING until the connector drains, and tells watchers when
 * that begins. Like Ping, it needs no credentials.
 */
function healthHandlers(sessions: Sessions): ServiceHandlers {
  const now = (): HealthCheckResponse => ({
    status: sessions.draining ? ServingStatus.notServing : ServingStatus.serving,
  });
  return {
    check: (call: UnaryCall<HealthCheckRequest, HealthCheckResponse>) => {
      const { service } = call.request;
      if (SERVICES.includes(service)) call.reply(now());
      else call.fail({ code: status.NOT_FOUND, details: `unknown service ${service}` });
    },
    watch: (call: ServerStreamCall<HealthCheckRequest, HealthCheckResponse>) => {
      const writer = new FlowWriter(call);
      const isKnown = SERVICES.includes(call.request.service);
      writer.write(isKnown ? now() : { status: ServingStatus.serviceUnknown });
      onOver(
        call,
        sessions.enter({
          drain: () => {
            if (isKnown) writer.write({ status: ServingStatus.notServing });
            writer.end();
          },
        }),
      );
    },
  };
}
