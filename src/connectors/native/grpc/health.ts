import {
  FlowWriter,
  type ServerStreamCall,
  type ServiceHandlers,
  type UnaryCall,
} from '../../../transport/grpc/service-calls.js';
import type { ServiceDefinition } from '../../../transport/grpc/service-definition.js';
import { status } from '../../../transport/grpc/status-codes.js';
import { onOver } from '../calls.js';
import type { Sessions } from '../sessions.js';
import { HealthCheckRequest, HealthCheckResponse, ServingStatus } from '../wire/server-services.js';
import { requestCodec } from './request-codec.js';

/** The whole server, and its one service. */
const SERVICES = ['', 'kubemq.kubemq'];

export const healthService: ServiceDefinition = {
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

/**
 * The gRPC health service. It reports SERVING until the connector drains, and tells watchers when
 * that begins. Like Ping, it needs no credentials.
 */
export function healthHandlers(sessions: Sessions): ServiceHandlers {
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
