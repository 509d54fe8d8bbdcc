// The exchanges, queues and bindings that a file declares.
import { isDeepStrictEqual } from 'node:util';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import {
  declarationsIn,
  FixedFields,
  listsAt,
  type DeclaredKind,
  type DeclaredResources,
} from '../../kit/declared/declared-kinds.ts';
import type { AmqpConfig } from '../config.ts';
import { tableFromJson, tableToJson } from '../mapping/json-headers.ts';
import type { AdminContext } from '../shovels/running.ts';
import { runningResources } from './topology.ts';

export function declaredTopology(context: AdminContext): DeclaredResources {
  const resources = runningResources(context);
  /** AMQP has no method that changes a queue or an exchange. */
  const unchangeable = (kind: string): DeclaredKind => {
    const declared: DeclaredKind = collectionKind(resources, kind, {
      async conform(_actor, id, definition) {
        const state = declared.present(id)?.state ?? {};
        const wanted = {
          ...definition,
          arguments: tableToJson(tableFromJson(definition['arguments'] as Record<string, unknown>)),
        };
        const differing = Object.entries(wanted).filter(
          ([field, value]) => !isDeepStrictEqual(value, state[field]),
        );
        if (differing.length > 0) throw new FixedFields(differing.map(([field]) => field));
      },
    });
    return declared;
  };
  return {
    kinds: [
      unchangeable('amqp-exchange'),
      unchangeable('amqp-queue'),
      collectionKind(resources, 'amqp-binding', { conform: async () => undefined }),
    ],
    wanted(lists) {
      const list = listsAt<AmqpConfig>(lists, 'connectors.amqp');
      return [
        ...declarationsIn('connectors.amqp.exchanges', 'amqp-exchange', list('exchanges')),
        ...declarationsIn('connectors.amqp.queues', 'amqp-queue', list('queues')),
        ...declarationsIn(
          'connectors.amqp.bindings',
          'amqp-binding',
          list('bindings'),
          (one) => `${one.source} to ${one.destination}`,
        ),
      ];
    },
    brokerErrorOf: resources.brokerErrorOf,
  };
}
