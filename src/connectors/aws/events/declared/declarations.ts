import type { Definition, ResourceCollection, ResourceOperations } from '../../../kit/resources/resources.ts';
import { keyOf } from '../../shared/namespaces.ts';
import { prefixOfKey } from '../../../kit/access/namespaces.ts';
import { ruleKey } from '../../event-model/events/names.ts';
import type * as Changes from './changes.ts';
import {
  archiveDefinition,
  busDefinition,
  destinationDefinition,
  ruleDefinition,
  type BusDefinition,
} from '../../config/events-schema.ts';
import type { EventsContext } from '../context.ts';
import type { ConformingOperations } from '../../shared/calls/conforming.ts';

type Abilities = Pick<ResourceCollection, 'operations' | 'publish' | 'preview'>;

/** What a running connector can do with EventBridge's resources, by kind. */
export function eventAbilities(services: EventsContext): Readonly<Record<string, Abilities>> {
  const operations = eventOperations(services);
  return {
    ...Object.fromEntries(Object.entries(operations).map(([kind, one]) => [kind, { operations: one }])),
    'eventbridge-bus': {
      operations: operations['eventbridge-bus'],
      publish: async (request) => (await import('./publish.ts')).publish(services, request),
      preview: async (request, message) => (await import('./publish.ts')).preview(services, request, message),
    },
  };
}

type EventKind = `eventbridge-${'bus' | 'rule' | 'archive' | 'destination'}`;

/** The operations of each kind. Their code is loaded at the first call. */
export function eventOperations(
  services: EventsContext,
): Readonly<Record<EventKind, ConformingOperations<Definition>>> {
  let loading: Promise<typeof Changes> | undefined;
  const load = (): Promise<typeof Changes> => (loading ??= import('./changes.ts'));
  const ownKey = (definition: BusDefinition): string => keyOf(services.config, definition.name, definition);
  const operationsOf = <D extends BusDefinition>(
    identity: Pick<ResourceOperations<D>, 'schema' | 'keyFields'> & { idOf(definition: D): string },
    pick: (changes: typeof Changes) => Changes.ResourceChanges<D>,
  ): ConformingOperations<D> => ({
    ...identity,
    create: async (actor, definition) =>
      pick(await load()).create({ services, actor, key: identity.idOf(definition) }, definition),
    update: async (actor, key, definition, cleared) =>
      pick(await load()).update({ services, actor, key }, definition, cleared),
    conform: async (actor, key, definition) =>
      pick(await load()).conform({ services, actor, key }, definition),
    delete: async (actor, { id: key }) => pick(await load()).delete({ services, actor, key }),
    async remove(actor, key, ifEmpty) {
      const changes = pick(await load());
      const subject = { services, actor, key };
      await (changes.remove?.(subject, ifEmpty) ?? changes.delete(subject));
    },
  });
  const inNamespace = { keyFields: ['name', 'region', 'accountId'], idOf: ownKey };
  return {
    'eventbridge-bus': operationsOf({ schema: busDefinition, ...inNamespace }, ({ BUSES }) => BUSES),
    'eventbridge-rule': operationsOf(
      { schema: ruleDefinition, idOf: ({ bus, name }) => ruleKey(bus, name) },
      ({ RULES }) => RULES,
    ),
    'eventbridge-archive': operationsOf(
      { schema: archiveDefinition, idOf: ({ bus, name }) => prefixOfKey(bus) + name },
      ({ ARCHIVES }) => ARCHIVES,
    ),
    'eventbridge-destination': operationsOf(
      { schema: destinationDefinition, ...inNamespace },
      ({ DESTINATIONS }) => DESTINATIONS,
    ),
  };
}
