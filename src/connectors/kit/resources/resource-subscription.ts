import * as v from 'valibot';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Actor, ConnectorResources, Definition, Resource, ResourceOperations } from './resources.ts';
import type { RouteEndpoint, InternalSubscription, InternalSubscriptionKey } from './route-endpoints.ts';

const ROUTES: Actor = { client: BROKER_ITSELF, senderId: 'route' };

/** A resource that an internal subscription creates. Its definition is in the form of the configuration file. */
interface InternalSubscriptionPart {
  readonly kind: string;
  readonly definition: Definition;
}

/** An internal subscription that consists of the protocol's own resources. */
export interface InternalSubscriptionPlan extends Pick<InternalSubscription, 'joinKind' | 'storeBuiltIn'> {
  /** The queue, and what joins it to the source unless it is a subscription itself. It must work without the source. */
  partsOf(key: InternalSubscriptionKey): {
    readonly queue: InternalSubscriptionPart;
    readonly join?: InternalSubscriptionPart;
  };
}

type PlannedEndpoint = Omit<RouteEndpoint, 'internalSubscription'> & {
  readonly internalSubscription?: InternalSubscriptionPlan;
};

/** Adds the ends of routes, by kind, to a running connector's resources. */
export function withRouteEndpoints(
  resources: ConnectorResources,
  byKind: Readonly<Record<string, PlannedEndpoint>>,
): ConnectorResources {
  const collections = resources.collections.map((collection) => {
    const planned = byKind[collection.kind];
    if (planned === undefined) return collection;
    const { internalSubscription, ...routeEndpoint } = planned;
    return {
      ...collection,
      routeEndpoint: {
        ...routeEndpoint,
        ...(internalSubscription && {
          internalSubscription: internalSubscriptionOf(resources, internalSubscription),
        }),
      },
    };
  });
  return { ...resources, collections };
}

function internalSubscriptionOf(
  resources: ConnectorResources,
  plan: InternalSubscriptionPlan,
): InternalSubscription {
  const read = ({ kind, definition: given }: InternalSubscriptionPart) => {
    const collection = resources.collections.find((one) => one.kind === kind);
    const operations: ResourceOperations | undefined = collection?.operations;
    if (collection === undefined || operations === undefined)
      throw new BrokerError(
        'internal',
        `An internal subscription needs the operations of the kind '${kind}'`,
      );
    const definition = v.parse(operations.schema, given);
    const find = (): Resource | undefined => collection.get(operations.idOf(definition) ?? '');
    return { operations, definition, find };
  };
  const translated = <T>(work: Promise<T>): Promise<T> =>
    work.catch((caught: unknown) => {
      throw resources.brokerErrorOf?.(caught) ?? caught;
    });
  const create = async (part: InternalSubscriptionPart): Promise<Resource> => {
    const { operations, definition, find } = read(part);
    if (find() === undefined) await translated(operations.create(ROUTES, definition));
    const created = find();
    if (created !== undefined) return created;
    throw new BrokerError('not-found', 'Its source was deleted while the route subscribed to it.');
  };
  const remove = async (part: InternalSubscriptionPart): Promise<void> => {
    const { operations, find } = read(part);
    const resource = find();
    if (resource !== undefined) await translated(operations.delete(ROUTES, resource));
  };
  return {
    joinKind: plan.joinKind,
    storeBuiltIn: plan.storeBuiltIn,
    joinIdOf(key) {
      const { queue, join = queue } = plan.partsOf(key);
      return read(join).find()?.id;
    },
    async open(key) {
      const { queue, join } = plan.partsOf(key);
      const { channel } = await create(queue);
      if (join !== undefined) await create(join);
      return channel;
    },
    isOpen(key) {
      const { queue, join = queue } = plan.partsOf(key);
      const links = read(queue).find() && read(join).find()?.describe().links;
      return links?.some(({ relation, id }) => relation === 'source' && id === key.source) === true;
    },
    async close(key) {
      const { queue, join } = plan.partsOf(key);
      if (join !== undefined) await remove(join);
      await remove(queue);
    },
  };
}
