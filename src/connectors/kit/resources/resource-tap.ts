import * as v from 'valibot';
import { BrokerError } from '../../../core/errors.js';
import type { Actor, ConnectorResources, Definition, Resource, ResourceOperations } from './resources.js';
import type { RouteEnd, Tap, TapKey } from './route-ends.js';

const ROUTES: Actor = { client: undefined, senderId: 'route' };

/** A resource that a tap creates. Its definition is in the form of the configuration file. */
interface TapPart {
  readonly kind: string;
  readonly definition: Definition;
}

/** A tap that consists of the protocol's own resources. */
export interface TapPlan extends Pick<Tap, 'joinKind' | 'storeBuiltIn'> {
  /** The queue, and what joins it to the source unless it is a subscription itself. It must work without the source. */
  partsOf(key: TapKey): { readonly queue: TapPart; readonly join?: TapPart };
}

type PlannedEnd = Omit<RouteEnd, 'tap'> & { readonly tap?: TapPlan };

/** Adds the ends of routes, by kind, to a running connector's resources. */
export function withRouteEnds(
  resources: ConnectorResources,
  byKind: Readonly<Record<string, PlannedEnd>>,
): ConnectorResources {
  const collections = resources.collections.map((collection) => {
    const planned = byKind[collection.kind];
    if (planned === undefined) return collection;
    const { tap, ...routeEnd } = planned;
    return { ...collection, routeEnd: { ...routeEnd, ...(tap && { tap: tapOf(resources, tap) }) } };
  });
  return { ...resources, collections };
}

function tapOf(resources: ConnectorResources, plan: TapPlan): Tap {
  const read = ({ kind, definition: given }: TapPart) => {
    const collection = resources.collections.find((one) => one.kind === kind);
    const operations: ResourceOperations | undefined = collection?.operations;
    if (collection === undefined || operations === undefined)
      throw new BrokerError('internal', `A tap needs the operations of the kind '${kind}'`);
    const definition = v.parse(operations.schema, given);
    const find = (): Resource | undefined => collection.get(operations.idOf(definition) ?? '');
    return { operations, definition, find };
  };
  const translated = <T>(work: Promise<T>): Promise<T> =>
    work.catch((caught: unknown) => {
      throw resources.brokerErrorOf?.(caught) ?? caught;
    });
  const create = async (part: TapPart): Promise<Resource> => {
    const { operations, definition, find } = read(part);
    if (find() === undefined) await translated(operations.create(ROUTES, definition));
    const created = find();
    if (created !== undefined) return created;
    throw new BrokerError('not-found', 'Its source was deleted while the route subscribed to it.');
  };
  const remove = async (part: TapPart): Promise<void> => {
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
