import type { ChannelName } from '../../../core/channel-name.js';
import type { RoutingTarget } from '../../../core/ports/placement.js';
import type { ConnectorContext } from '../../kit/connector.js';
import type { MethodDefinition } from '../../kit/grpc-service.js';
import { RoutedCalls } from '../../kit/forwarding/grpc/index.js';
import { nativeStatus } from '../errors.js';
import { nativeApi, OPEN_METHODS, type NativeApi } from '../grpc/api.js';
import { RequestType } from '../live-mapping.js';
import { MANAGEMENT_CHANNEL } from '../operations/manage-channels.js';
import type { SubscribeToStore } from '../operations/subscribe-to-events.js';
import { newCounters, type NativeService } from '../service.js';
import { Sessions } from '../sessions.js';
import type { Request, Subscribe } from '../wire/messages.js';
import { FollowingSubscriber, type ReadAtOwner } from './following-subscriber.js';

/** What nodes call the reading of an Events Store channel at its owner. */
const READ_PATH = '/polymq/ReadEventsStore';

/**
 * The native API on a node of a cluster with several partitions. Calls are served where they arrive, but for those that need what is
 * kept in memory at one node: the readers of an Events Store channel are at its owner, the query cache and the lists at home.
 */
export class NativeRouting {
  readonly calls: RoutedCalls;
  readonly #read: ReadAtOwner;

  /** `here` reads a channel that this node owns. */
  constructor(context: ConnectorContext, service: NativeService, here: SubscribeToStore) {
    this.calls = new RoutedCalls({ context, name: 'native', refusal: nativeStatus });
    // A subscriber is counted, and told of a shutdown, by the node that it is connected to.
    const owner = nativeApi({ ...service, sessions: new Sessions(), counters: newCounters() }, here);
    const method = { ...(owner.definition['SubscribeToEvents'] as MethodDefinition), path: READ_PATH };
    this.#read = this.calls.wrap({
      definition: { SubscribeToEvents: method },
      handlers: owner.handlers,
      targets: { SubscribeToEvents: ({ channel }: Subscribe) => ({ log: channel as ChannelName }) },
    })['SubscribeToEvents'] as ReadAtOwner;
  }

  api(service: NativeService): NativeApi {
    const api = nativeApi(service, (own, call) => new FollowingSubscriber(own, call, this.#read).start());
    const handlers = this.calls.wrap({
      ...api,
      targets: { SendRequest: targetOfRequest },
      waiting: new Set(['SendRequest']),
      open: OPEN_METHODS,
    });
    return { definition: api.definition, handlers };
  }
}

function targetOfRequest({ channel, requestType, cacheKey }: Request): RoutingTarget | undefined {
  const isCached = requestType === RequestType.query && cacheKey !== '';
  return isCached || channel === MANAGEMENT_CHANNEL ? 'home' : undefined;
}
