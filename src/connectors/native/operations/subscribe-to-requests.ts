import type { ChannelName } from '../../../core/channel-name.ts';
import type { LiveRequest } from '../../../core/live/types.ts';
import type { ServerStreamCall } from '../../../transport/grpc/service-calls.ts';
import { CallError } from '../errors.ts';
import { outgoingRequest } from '../live-mapping.ts';
import { subscribeProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import { SubscribeType, type OutgoingRequest, type Subscribe } from '../wire/messages.ts';
import { LiveSubscriber } from '../events/live-subscriber.ts';

/** What is wrong with a subscription to requests, or undefined. */
function requestsSubscribeProblem(request: Subscribe): string | undefined {
  return subscribeProblem(request, [SubscribeType.commands, SubscribeType.queries]);
}

/**
 * SubscribeToRequests streams commands or queries. SendResponse answers them, on any connection.
 */
export function subscribeToRequests(
  service: NativeService,
  call: ServerStreamCall<Subscribe, OutgoingRequest>,
): void {
  const { request } = call;
  const problem = requestsSubscribeProblem(request);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    call.fail(CallError.input(problem).status);
    return;
  }
  const kind = request.subscribeType === SubscribeType.commands ? 'commands' : 'queries';
  const channel = request.channel as ChannelName;
  new LiveSubscriber<LiveRequest, OutgoingRequest>(service, call, {
    map: (message) => outgoingRequest(message, request.channel),
    subscribe: (sink) => service.broker.live.serve({ kind, channel, group: request.group, sink }),
    clientId: request.clientId,
    counter: 'requests_delivered',
  }).start();
}
