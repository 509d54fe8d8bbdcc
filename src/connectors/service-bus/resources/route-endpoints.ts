import { withRouteEndpoints } from '../../kit/resources/resource-subscription.js';
import type { ConnectorResources } from '../../kit/resources/resources.js';
import type { RouteEndpoint } from '../../kit/resources/route-endpoints.js';
import { QUEUE, SUBSCRIPTION, TOPIC } from './kinds.js';
import { readPortable } from './portable.js';

/** A route reads a topic through a subscription. */
export function withServiceBusRouteEnds(
  resources: ConnectorResources,
  writer: NonNullable<RouteEndpoint['writer']>,
): ConnectorResources {
  const reader = async () => readPortable;
  return withRouteEndpoints(resources, {
    ...Object.fromEntries(resources.collections.map(({ kind }) => [kind, { reader }])),
    [QUEUE]: { reader, writer },
    [TOPIC]: {
      reader,
      writer,
      internalSubscription: {
        partsOf: ({ source: topic, name }) => ({
          queue: { kind: SUBSCRIPTION, definition: { topic, name } },
        }),
      },
    },
  });
}
