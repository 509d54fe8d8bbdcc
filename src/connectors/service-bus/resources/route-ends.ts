import { withRouteEnds } from '../../kit/resources/resource-tap.js';
import type { ConnectorResources } from '../../kit/resources/resources.js';
import type { RouteEnd } from '../../kit/resources/route-ends.js';
import { QUEUE, SUBSCRIPTION, TOPIC } from './kinds.js';
import { readPortable } from './portable.js';

/** A route reads a topic through a subscription. */
export function withServiceBusRouteEnds(
  resources: ConnectorResources,
  writer: NonNullable<RouteEnd['writer']>,
): ConnectorResources {
  const reader = async () => readPortable;
  return withRouteEnds(resources, {
    ...Object.fromEntries(resources.collections.map(({ kind }) => [kind, { reader }])),
    [QUEUE]: { reader, writer },
    [TOPIC]: {
      reader,
      writer,
      tap: {
        partsOf: ({ source: topic, name }) => ({
          queue: { kind: SUBSCRIPTION, definition: { topic, name } },
        }),
      },
    },
  });
}
