import type { StoredData } from '../../../src/connectors/kit/descriptor.ts';
import {
  field,
  KEY_FIELD,
  type KindDescription,
} from '../../../src/connectors/kit/resources/resource-kinds.ts';
import {
  registryCollection,
  type ConnectorResources,
} from '../../../src/connectors/kit/resources/resources.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import { channelName, type ChannelName } from '../../../src/core/channel-name.ts';
import type { Translator } from '../../../src/core/message.ts';
import { ON_CONTROLLER } from '../../../src/core/ports/placement.ts';
import type { Change, RegistryView } from '../../../src/core/registry/types.ts';
import { SCROLL_PREFIX, scrollCollection } from './scrolls.ts';

export const BOX_KIND = 'lines.box';
export const PREFIX = 'lines.';

export const boxChannel = (name: string): ChannelName => channelName(PREFIX + name);

/** A box whose channel is an alias shares the real queue, and neither creates nor deletes it. */
const hasOwnQueue = (broker: Broker, name: string): boolean =>
  broker.resolve(boxChannel(name)) === boxChannel(name);

/** Fails with `already-exists` if the name is taken, also by a native queue. */
export function createBox(broker: Broker, name: string, note: string): Promise<unknown> {
  const entry: Change = { do: 'put', kind: BOX_KIND, key: name, value: { note }, expected: 0 };
  const queue: Change = { do: 'create-queue', channel: boxChannel(name), at: ON_CONTROLLER };
  return broker.change(hasOwnQueue(broker, name) ? [queue, entry] : [entry]);
}

export function deleteBox(broker: Broker, name: string): Promise<unknown> {
  const entry: Change = { do: 'remove', kind: BOX_KIND, key: name };
  const queue: Change = { do: 'delete-queue', channel: boxChannel(name) };
  return broker.change(hasOwnQueue(broker, name) ? [entry, queue] : [entry]);
}

/** A message's origin is its colour, which other protocols see as a tag. */
const translate: Translator = (origin) => ({
  tags: new Map([['colour', Buffer.from(origin).toString()]]),
});

const description: KindDescription = {
  protocolName: 'Lines',
  type: 'Lines box',
  role: 'queue',
  linksTo: [],
  fields: [field('name', 'text', 'One word.', KEY_FIELD), field('note', 'text', 'What the box is for.')],
};

export function linesResources(registry: RegistryView): ConnectorResources {
  const boxes = registryCollection<{ readonly note: string }>(registry, BOX_KIND, (name, { note }) => ({
    kind: 'lines-box',
    id: name,
    type: 'Lines box',
    name,
    channel: boxChannel(name),
    role: 'queue',
    usesLog: false,
    queueDeletion: 'Remove it from connectors.lines.boxes.',
    describe: () => ({ definition: { name, note }, links: [] }),
  }));
  const scrolls = scrollCollection(registry);
  return {
    collections: [{ kind: 'lines-box', description, ...boxes }, scrolls],
    find(channel) {
      if (channel.startsWith(PREFIX)) return boxes.get(channel.slice(PREFIX.length));
      return channel.startsWith(SCROLL_PREFIX) ? scrolls.get(channel.slice(SCROLL_PREFIX.length)) : undefined;
    },
  };
}

export const stored: StoredData = {
  translators: { lines: translate },
  resources: ({ registry }) => linesResources(registry),
  placement: (registry) => (_kind, channel) =>
    linesResources(registry).find(channel) ? ON_CONTROLLER : undefined,
};
