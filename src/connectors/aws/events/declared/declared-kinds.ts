// EventBridge's resources for the reconciler. Reading them loads none of EventBridge's operations.
import { requireNeeds } from '../../../kit/access/declarations.ts';
import { collectionKind } from '../../../kit/declared/collection-kinds.ts';
import type { DeclaredKind, Present } from '../../../kit/declared/declared-kinds.ts';
import { linkTo, type ConnectorResources, type ResourceLink } from '../../../kit/resources/resources.ts';
import { busChannel, eventsArn, isDefaultBus, partsOfRuleKey } from '../../event-model/events/names.ts';
import {
  ARCHIVE_KIND,
  BUS_KIND,
  CONNECTION_KIND,
  DELIVERY_QUEUE_KIND,
  DESTINATION_KIND,
  RULE_KIND,
  type ArchiveRecord,
  type BusRecord,
  type ConnectionRecord,
  type DestinationRecord,
  type RuleRecord,
} from '../../event-model/events/records.ts';
import { ruleNeeds } from '../../event-model/events/rule-access.ts';
import { groupOfTarget } from '../../targets/delivery-queue.ts';
import type { EventsContext } from '../context.ts';
import { eventOperations } from './declarations.ts';
import { archiveState, busState, destinationState, ruleState } from './states.ts';

/** The default bus exists without being stored, and is never removed. */
export function withoutDefaultBus(links: readonly ResourceLink[]): readonly ResourceLink[] {
  return links.filter(({ kind, id }) => kind !== 'eventbridge-bus' || !isDefaultBus(id));
}

export function eventKinds(resources: ConnectorResources, services: EventsContext): readonly DeclaredKind[] {
  const { broker, config } = services;
  const operations = eventOperations(services);
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- as in `RegistryView`, the caller names the type of its records
  const kindOf = <T>(
    kind: keyof typeof operations,
    registryKind: string,
    present: (key: string, record: T, usual: Present) => Partial<Present>,
  ): DeclaredKind =>
    collectionKind(resources, kind, {
      ...operations[kind],
      present({ id }, usual) {
        const entry = broker.registry.get<T>(registryKind, id);
        return entry === undefined ? {} : present(id, entry.value, usual);
      },
    });
  return [
    kindOf<BusRecord>('eventbridge-bus', BUS_KIND, (key, record) => ({
      state: busState(record),
      // The queue has the pending deliveries of all rules of the bus. They are finished even if their rule is removed.
      queues: isDefaultBus(key) ? [] : [busChannel(key)],
    })),
    kindOf<DestinationRecord>('eventbridge-destination', DESTINATION_KIND, (key, record) => {
      const connection = broker.registry.get<ConnectionRecord>(CONNECTION_KIND, record.connection)?.value;
      const isOwn = connection?.id === record.connectionId;
      const arn = eventsArn(config, 'api-destination', key);
      return {
        state: destinationState(key, record, isOwn ? connection : undefined),
        // Its pending deliveries wait in the queues of the buses, and fail without it.
        queues: broker.registry
          .list(DELIVERY_QUEUE_KIND)
          .flatMap(({ key: queue }) => [arn, `${arn}/${record.id}`].map((one) => groupOfTarget(queue, one))),
      };
    }),
    kindOf<RuleRecord>('eventbridge-rule', RULE_KIND, (key, record, { links }) => {
      const { bus, name } = partsOfRuleKey(key);
      return {
        name: `${bus}/${name}`,
        state: ruleState(config, key, record),
        // An archive's rule is a part of the archive, which has the link to the bus.
        links: record.archive === undefined ? withoutDefaultBus(links) : [],
        requireControl: (client) =>
          void requireNeeds(client, () => ruleNeeds(services, client, key, true), key),
      };
    }),
    kindOf<ArchiveRecord>('eventbridge-archive', ARCHIVE_KIND, (_key, record) => ({
      state: archiveState(record),
      links: withoutDefaultBus(linkTo('source', 'eventbridge-bus', record.bus)),
      isStore: true,
      isVisibleTo: (client) => client.sees('queue', busChannel(record.bus)),
      requireControl: (client) => client.require('queue', 'manage', busChannel(record.bus)),
    })),
  ];
}
