// The native queues and logs that a file declares. They have no settings.
import { invalidArgument } from '../../core/errors.ts';
import type { PrefixFinder } from '../kit/channel-prefixes.ts';
import { collectionKind } from '../kit/declared/collection-kinds.ts';
import {
  declarationsIn,
  listsAt,
  type DeclaredKind,
  type DeclaredResources,
} from '../kit/declared/declared-kinds.ts';
import { NATIVE_KINDS } from '../kit/resources/resource-kinds.ts';
import type { ConnectorResources } from '../kit/resources/resources.ts';
import type { DeclaredChannels } from './config.ts';

export function declaredChannels(resources: ConnectorResources, prefixOf: PrefixFinder): DeclaredResources {
  const kindOf = (kind: string): DeclaredKind => {
    const usual = collectionKind(resources, kind, { conform: async () => undefined });
    return {
      ...usual,
      async create(actor, definition) {
        // The settings' schema cannot know the other protocols' names.
        const taken = prefixOf(String(definition['name']));
        if (taken !== undefined)
          throw invalidArgument(
            `names that start with '${taken.prefix}' belong to another protocol. Choose another name, or declare it as that protocol's ${taken.type}`,
          );
        await usual.create(actor, definition);
      },
    };
  };
  return {
    kinds: [kindOf(NATIVE_KINDS.queue), kindOf(NATIVE_KINDS.log)],
    wanted(lists) {
      const list = listsAt<DeclaredChannels>(lists, 'connectors.native');
      return [
        ...declarationsIn('connectors.native.queues', NATIVE_KINDS.queue, list('queues')),
        ...declarationsIn('connectors.native.logs', NATIVE_KINDS.log, list('logs')),
      ];
    },
    brokerErrorOf: resources.brokerErrorOf,
  };
}
