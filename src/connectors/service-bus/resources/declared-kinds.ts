// Queues, topics and subscriptions for the reconciler.
import { isInternalSubscriptionName, type ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import {
  declarationsIn,
  listsAt,
  type Declaration,
  type DeclaredKind,
  type DeclaredLists,
  type DeclaredResources,
} from '../../kit/declared/declared-kinds.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { linkTo, type ConnectorResources } from '../../kit/resources/resources.ts';
import type { ServiceBusConfig } from '../config.ts';
import type { Entities } from '../entities/entities.ts';
import {
  findEntity,
  splitSubscriptionPath,
  subscriptionsOf,
  type Entity,
  type EntityKind,
} from '../entities/entity.ts';
import { forwardingLinks } from './collections.ts';
import { conformEntity, pathOf, type EntityDefinition } from './entity-definitions.ts';
import { entityState } from './entity-state.ts';
import { KIND_OF, TOPIC } from './kinds.ts';

const GROUP = 'connectors.serviceBus';

export function declaredResources(
  resources: ConnectorResources,
  { ownBroker: { registry }, clock }: ServerContext,
  entities: Entities,
): DeclaredResources {
  const kindOf = (kind: EntityKind): DeclaredKind =>
    collectionKind(resources, KIND_OF[kind], {
      conform: ({ client }, id, definition) =>
        conformEntity({ registry, clock, entities }, client, id, definition as EntityDefinition),
      present({ id }) {
        const entity = findEntity(registry, id);
        if (entity === undefined) return {};
        const { forwardTo, forwardDeadLetteredMessagesTo } = entity.settings;
        return {
          state: entityState(entity),
          links: [
            ...linkTo('source', TOPIC, splitSubscriptionPath(id)?.topic),
            ...forwardingLinks(registry, forwardTo),
            ...forwardingLinks(registry, forwardDeadLetteredMessagesTo).map((link) => ({
              ...link,
              relation: 'dead-letter' as const,
            })),
          ],
          isStore: kind === 'queue',
          queues: channelsOf(entity),
        };
      },
      async remove({ client }, id, ifEmpty) {
        const entity = findEntity(registry, id);
        if (entity?.kind !== kind) return;
        if (ifEmpty && hasSubscribers(registry, entity))
          throw new BrokerError(
            'precondition',
            `Cannot delete the topic '${entity.path}': it still has subscriptions`,
          );
        await entities.delete(client, id, { ifEmpty });
      },
    });
  const kinds = [
    { ...kindOf('queue'), sharesIdsWith: KIND_OF.topic },
    { ...kindOf('topic'), sharesIdsWith: KIND_OF.queue },
    kindOf('subscription'),
  ];
  return { kinds, wanted };
}

/** A topic's own queue has its scheduled messages, and those that it has yet to copy. */
function channelsOf({ kind, channel, deadLetters, transferDeadLetters }: Entity): readonly ChannelName[] {
  return kind === 'topic' ? [channel] : [channel, deadLetters, transferDeadLetters];
}

/** A route's subscription goes with its source. */
function hasSubscribers(registry: RegistryView, entity: Entity): boolean {
  return subscriptionsOf(registry, entity).some(
    ({ path }) => !isInternalSubscriptionName(splitSubscriptionPath(path)?.name ?? ''),
  );
}

/** Forwarding is set last, because its target may be declared further down. */
function wanted(lists: DeclaredLists): readonly Declaration[] {
  const list = listsAt<ServiceBusConfig>(lists, GROUP);
  const all: readonly Declaration[] = [
    ...declarationsIn(`${GROUP}.queues`, KIND_OF.queue, list('queues')),
    ...declarationsIn(`${GROUP}.topics`, KIND_OF.topic, list('topics')),
    ...declarationsIn(`${GROUP}.subscriptions`, KIND_OF.subscription, list('subscriptions'), pathOf),
  ];
  return all.map((one) => {
    const { forwardTo, forwardDeadLetteredMessagesTo, ...withoutReferences } = one.definition;
    return (forwardTo ?? forwardDeadLetteredMessagesTo) === undefined ? one : { ...one, withoutReferences };
  });
}
