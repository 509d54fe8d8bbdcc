import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { CallMetadata } from '../../../transport/grpc/handlers.ts';
import type { ServiceHandlers, UnaryCall, UnaryHandler } from '../../../transport/grpc/service-calls.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import { statusOf } from '../errors.ts';
import type { OperationStats } from './operation-stats.ts';
import type { GcpServices } from '../services.ts';

/** The handler of one unary RPC. It returns the reply or throws. `call` reports when the client cancels. */
type Operation<Services> = (services: Services, request: never, call: CallEvents) => unknown;

/** What an operation may ask of its call. */
export interface CallEvents {
  readonly metadata?: CallMetadata;
  on(event: 'cancelled', listener: () => void): unknown;
}

/** The unary RPCs of one service, by their method names in lower camel case. Requests and replies are as the hot codecs have them. */
export type Operations<Services = GcpServices> = Readonly<Record<string, Operation<Services>>>;

/** The streaming RPCs of one service. Their handlers read the requests from the call. */
export type StreamOperations = Readonly<Record<string, (services: GcpServices, call: never) => void>>;

/** Wraps an operation that changes the registry with a compare-and-set, so that it runs again after a conflict. */
export function retried<Services extends GcpServices>(operation: Operation<Services>): Operation<Services> {
  return (services, request, call) =>
    retryOnConflict(services.broker, () => operation(services, request, call));
}

/** Binds the streaming operations of a service to one client's services. */
export function streamHandlers(services: GcpServices, operations: StreamOperations): ServiceHandlers {
  return Object.fromEntries(
    Object.entries(operations).map(([name, operation]) => [
      name,
      (call: unknown) => operation(services, call as never),
    ]),
  );
}

/** Binds the unary operations of a service to one client's services. */
export function unaryHandlers<Services extends GcpServices>(
  services: Services,
  service: string,
  operations: Operations<Services>,
): ServiceHandlers {
  return Object.fromEntries(
    Object.entries(operations).map(([name, operation]) => [
      name,
      unary(services, services.stats.of(service, name), operation),
    ]),
  );
}

/** The operation as a handler: whatever it throws becomes the call's status. */
function unary<Services extends GcpServices>(
  services: Services,
  stats: OperationStats,
  operation: Operation<Services>,
): UnaryHandler<never, unknown> {
  const { counters } = services;
  const reply = (call: UnaryCall<never, unknown>, from: number, response: unknown): void => {
    stats.count(status.OK, performance.now() - from);
    call.reply(response);
  };
  const fail = (call: UnaryCall<never, unknown>, from: number, caught: unknown): void => {
    const answer = statusOf(caught);
    counters.errors++;
    stats.count(answer.code, performance.now() - from);
    call.fail(answer);
  };
  return (call) => {
    counters.calls++;
    const from = performance.now();
    try {
      const result = operation(services, call.request, call);
      if (!(result instanceof Promise)) reply(call, from, result);
      else {
        result.then(
          (response: unknown) => reply(call, from, response),
          (caught: unknown) => fail(call, from, caught),
        );
      }
    } catch (caught) {
      fail(call, from, caught);
    }
  };
}
