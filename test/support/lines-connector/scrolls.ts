import { field, KEY_FIELD } from '../../../src/connectors/kit/resources/resource-kinds.ts';
import {
  registryCollection,
  type ResourceCollection,
} from '../../../src/connectors/kit/resources/resources.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import { channelName, type ChannelName } from '../../../src/core/channel-name.ts';
import { ON_CONTROLLER } from '../../../src/core/ports/placement.ts';
import type { RegistryView } from '../../../src/core/registry/types.ts';

/* A scroll is a log: it keeps its words, and each client reads them from a position of its own. */

export const SCROLL_KIND = 'lines.scroll';
export const SCROLL_PREFIX = 'scroll.';

export const scrollChannel = (name: string): ChannelName => channelName(SCROLL_PREFIX + name);

/** Fails with `already-exists` if the name is taken, also by a native log. */
export function createScroll(broker: Broker, name: string): Promise<unknown> {
  return broker.change([
    { do: 'create-log', channel: scrollChannel(name), at: ON_CONTROLLER },
    { do: 'put', kind: SCROLL_KIND, key: name, value: {}, expected: 0 },
  ]);
}

export function deleteScroll(broker: Broker, name: string): Promise<unknown> {
  return broker.change([
    { do: 'remove', kind: SCROLL_KIND, key: name },
    { do: 'delete-log', channel: scrollChannel(name) },
  ]);
}

export function scrollCollection(registry: RegistryView): ResourceCollection {
  return {
    kind: 'lines-scroll',
    description: {
      protocolName: 'Lines',
      type: 'Lines scroll',
      role: 'topic',
      isPolled: true,
      linksTo: [],
      fields: [field('name', 'text', 'One word.', KEY_FIELD)],
    },
    ...registryCollection(registry, SCROLL_KIND, (name) => ({
      kind: 'lines-scroll',
      id: name,
      type: 'Lines scroll',
      name,
      channel: scrollChannel(name),
      role: 'topic',
      usesLog: true,
      describe: () => ({ definition: { name }, links: [] }),
    })),
  };
}
