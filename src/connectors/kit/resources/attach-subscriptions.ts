import type { IdSource } from '../../../base/ids.ts';
import { asOwnChange } from '../../../core/access/own-authority.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Change } from '../../../core/registry/types.ts';
import type { Resource } from './resources.ts';
import { routesFrom } from '../../../core/queue-state.ts';
import {
  newInternalSubscription,
  sourceKindOf,
  INTERNAL_SUBSCRIPTION_KIND,
  internalSubscriptionsOfRoute,
  type StoredRoute,
} from './route-records.ts';
import type { Clock } from '../../../base/clock.ts';
import { realSleep } from '../../../base/within.ts';

/** How often, and how many times, the creator of a topic looks for a missing internal subscription. */
const POLL = { ms: 20, max: 500 } as const;

interface NewSource extends Pick<Resource, 'kind' | 'id' | 'channel'> {
  /** Another resource has its name already, and is meant by a route that names no kind. */
  readonly isShadowed?: boolean;
}

/** The changes that create what `InternalSubscription.open` would. */
export interface InternalSubscriptionCreation {
  readonly queue: ChannelName;
  readonly changes: readonly Change[];
}

/**
 * The changes that give an internal subscription to each route that waits for a new topic. They belong in the batch that creates the topic, so that no
 * client, node or restart sees it without them. The topic's creator needs no right to them.
 */
export function attachInternalSubscriptions(
  parts: { readonly broker: BrokerView; readonly ids: IdSource },
  source: NewSource,
  create: (name: string) => InternalSubscriptionCreation,
): readonly Change[] {
  return routesOf(parts.broker, source).flatMap((route) => {
    const internalSubscription = newInternalSubscription(parts, route, source);
    const { queue, changes } = create(internalSubscription.name);
    const put: Change = {
      do: 'put',
      kind: INTERNAL_SUBSCRIPTION_KIND,
      key: internalSubscription.name,
      value: { ...internalSubscription, queue },
    };
    return [...changes, put].map(asOwnChange);
  });
}

/**
 * Call it after creating a topic on any node of a cluster, before answering. A route that was stored while the change was on its way got no
 * internal subscription from it, and opens one now.
 */
export async function untilSubscribed(
  { broker, clock }: { readonly broker: BrokerView; readonly clock: Clock },
  source: NewSource,
): Promise<void> {
  const isSubscribed = ({ id }: StoredRoute): boolean =>
    internalSubscriptionsOfRoute(broker, id).at(-1)?.queue !== undefined;
  for (let polls = 0; polls < POLL.max && !routesOf(broker, source).every(isSubscribed); polls++)
    await realSleep(clock, POLL.ms);
}

function routesOf(broker: BrokerView, source: NewSource): readonly StoredRoute[] {
  return routesFrom<StoredRoute>(broker, source.channel).filter((route) => {
    const kind = sourceKindOf(broker, route);
    return kind === undefined ? source.isShadowed !== true : kind === source.kind;
  });
}
