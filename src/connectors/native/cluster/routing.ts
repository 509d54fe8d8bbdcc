import type { ChannelName } from '../../../core/channel-name.ts';
import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.ts';
import type { ConnectorContext } from '../../kit/connector.ts';
import type { MethodDefinition } from '../../../transport/grpc/service-definition.ts';
import { RoutedCalls } from '../../kit/forwarding/grpc/index.ts';
import { nativeStatus } from '../errors.ts';
import { nativeApi, OPEN_METHODS, type NativeApi } from '../grpc/api.ts';
import { RequestType } from '../live-mapping.ts';
import { MANAGEMENT_CHANNEL } from '../channels/manage-channels.ts';
import { newCounters, type NativeService, type SubscribeToStore } from '../service.ts';
import { Sessions } from '../sessions.ts';
import type { Request, Subscribe } from '../wire/messages.ts';
import { FollowingSubscriber, type ReadAtLeader } from './following-subscriber.ts';

/** The method that nodes use to read an Events Store channel on its leader. */
const READ_PATH = '/polymq/ReadEventsStore';

/**
 * Routes the native API in a cluster. A call runs on the node that receives it, unless it needs another node's in-memory state:
 * Events Store subscribers run on the channel's leader, cached queries on the leader of their key, and the listing and deletion of
 * channels on the controller's leader.
 */
export class NativeRouting {
  readonly calls: RoutedCalls;
  readonly #read: ReadAtLeader;

  /** `here` reads a channel that this node leads. */
  constructor(context: ConnectorContext, service: NativeService, here: SubscribeToStore) {
    this.calls = new RoutedCalls({ context, name: 'native', refusal: nativeStatus });
    // The node that a subscriber is connected to counts it and notifies it of a shutdown.
    const leader = nativeApi({ ...service, sessions: new Sessions(), counters: newCounters() }, here);
    const method = { ...(leader.definition['SubscribeToEvents'] as MethodDefinition), path: READ_PATH };
    this.#read = this.calls.wrap({
      definition: { SubscribeToEvents: method },
      handlers: leader.handlers,
      targets: { SubscribeToEvents: ({ channel }: Subscribe) => ({ log: channel as ChannelName }) },
    })['SubscribeToEvents'] as ReadAtLeader;
  }

  api(service: NativeService): NativeApi {
    const api = nativeApi(service, (own, call) => new FollowingSubscriber(own, call, this.#read).start());
    const handlers = this.calls.wrap({
      ...api,
      targets: { SendRequest: targetOfRequest },
      waiting: new Set(['SendRequest']),
      // A query whose answer may be cached has no effect.
      repeatable: new Set(['SendRequest']),
      open: OPEN_METHODS,
    });
    return { definition: api.definition, handlers };
  }
}

function targetOfRequest({ channel, requestType, cacheKey, metadata }: Request): RoutingTarget | undefined {
  if (channel === MANAGEMENT_CHANNEL) return metadata === 'create-channel' ? undefined : ON_CONTROLLER;
  if (requestType !== RequestType.query || cacheKey === '') return undefined;
  return { key: cacheKey };
}
