import type { ChannelName } from '../../../core/channel-name.ts';
import type { LiveMessage } from '../../../core/live/types.ts';
import type { ServerStreamCall } from '../../../transport/grpc/service-calls.ts';
import { onOver } from '../calls.ts';
import { CallError, nativeStatus } from '../errors.ts';
import { liveEventReceive } from '../live-mapping.ts';
import { subscribeProblem } from '../rules.ts';
import type { ClientService, NativeService } from '../service.ts';
import { SubscribeType, type EventReceive, type Subscribe } from '../wire/messages.ts';
import { LiveSubscriber } from '../events/live-subscriber.ts';

type Call = ServerStreamCall<Subscribe, EventReceive>;

/** What is wrong with a subscription to events, or undefined. */
function eventsSubscribeProblem(request: Subscribe): string | undefined {
  return subscribeProblem(request, [SubscribeType.events, SubscribeType.eventsStore]);
}

/** SubscribeToEvents: live ones, or those of an Events Store channel. */
export function subscribeToEvents(service: ClientService, call: Call): void {
  const { request } = call;
  const problem = eventsSubscribeProblem(request);
  if (problem !== undefined) {
    service.counters.requests_refused++;
    call.fail(CallError.input(problem).status);
  } else if (!passesFaults(service, call)) {
    service.counters.requests_refused++;
  } else if (request.subscribeType === SubscribeType.eventsStore) {
    service.subscribeToStore(service, call);
  } else subscribeLive(service, call);
}

/** Lets injected faults end the subscription. Returns false if one has ended it already. */
function passesFaults({ faults }: NativeService, call: Call): boolean {
  if (faults === undefined) return true;
  const { channel, subscribeType } = call.request;
  const resourceKind = subscribeType === SubscribeType.eventsStore ? 'log' : 'events';
  const end = (fault: unknown): void => call.cut(nativeStatus(fault));
  try {
    onOver(call, faults.calls.listen({ resource: channel as ChannelName, resourceKind }, end));
    return true;
  } catch (caught) {
    end(caught);
    return false;
  }
}

function subscribeLive(service: NativeService, call: Call): void {
  const { channel: pattern, group } = call.request;
  // A subscriber of an alias sees the alias as the channel name. A wildcard subscriber sees each
  // event's own channel.
  const real = service.broker.resolve(pattern as ChannelName);
  const map = shared((message: LiveMessage) =>
    liveEventReceive(message, message.channel === real ? pattern : message.channel),
  );
  new LiveSubscriber<LiveMessage, EventReceive>(service, call, {
    map: real === pattern ? withOwnChannel : map,
    subscribe: (sink) => service.broker.live.subscribe({ pattern, group, sink }),
    clientId: call.request.clientId,
    counter: 'live_events_delivered',
  }).start();
}

/**
 * An event is delivered to its subscribers one after the other, so they can share the mapped object
 * and its encoded bytes.
 */
const withOwnChannel = shared((message: LiveMessage) => liveEventReceive(message, message.channel));

function shared(map: (message: LiveMessage) => EventReceive): (message: LiveMessage) => EventReceive {
  let last: LiveMessage | undefined;
  let mapped: EventReceive = {};
  return (message) => {
    if (message !== last) {
      mapped = map(message);
      last = message;
    }
    return mapped;
  };
}
