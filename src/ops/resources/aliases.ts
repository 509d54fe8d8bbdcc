import type * as v from 'valibot';
import { field, isNativeKind, KEY_FIELD } from '../../connectors/kit/resources/resource-kinds.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type {
  Actor,
  ConnectorResources,
  Resource,
  ResourceLink,
  ResourceOperations,
} from '../../connectors/kit/resources/resources.ts';
import { filledText, structure } from '../../input/schemas/shapes.ts';
import type { Alias, Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { setAlias } from '../set-alias.ts';

export const ALIAS = 'alias';

const definition = structure({ alias: filledText, channel: filledText });

/** Aliases as resources. An alias links the resource that has its name, if there is one, to that of its channel. */
export function aliasResources(broker: Broker, manager: ResourceManager): ConnectorResources {
  const plain = (channel: ChannelName): Resource | undefined =>
    manager.kinds
      .filter(isNativeKind)
      .map((kind) => manager.collection(kind).get(channel))
      .find((resource) => resource !== undefined);
  const link = (
    relation: ResourceLink['relation'],
    resource: Resource | undefined,
  ): readonly ResourceLink[] =>
    resource === undefined ? [] : [{ relation, kind: resource.kind, id: resource.id }];
  const resourceOf = ({ alias, channel }: Alias): Resource => ({
    kind: ALIAS,
    id: alias,
    type: ALIAS,
    name: alias,
    channel: alias,
    role: 'route',
    usesLog: false,
    isVisibleTo: (client) => client.sees('queue', channel) || client.sees('log', channel),
    describe: () => ({
      definition: { alias, channel },
      links: [
        ...link('source', manager.find(alias)),
        ...link('target', manager.find(channel) ?? plain(channel)),
      ],
    }),
  });
  const brokerOf = ({ client }: Actor): Broker => client.broker ?? broker;
  const operations: ResourceOperations<v.InferOutput<typeof definition>> = {
    schema: definition,
    keyFields: ['alias'],
    idOf: ({ alias }) => alias,
    create: (actor, names) => setAlias(brokerOf(actor), names, manager),
    update: (actor, _id, names) => setAlias(brokerOf(actor), { ...names, replace: true }, manager),
    delete: (actor, { channel: alias }) => brokerOf(actor).change([{ do: 'remove-alias', alias }]),
  };
  const fields = [
    field(
      'alias',
      'text',
      'The second name, with the prefix of the protocol whose clients will use it.',
      KEY_FIELD,
    ),
    field('channel', 'text', 'The channel name of the queue or log that it stands for.', { required: true }),
  ];
  return {
    collections: [
      {
        kind: ALIAS,
        description: { protocolName: 'Aliases', type: ALIAS, role: 'route', linksTo: manager.kinds, fields },
        list: () =>
          broker
            .aliases()
            .map(resourceOf)
            .sort((a, b) => (a.id < b.id ? -1 : 1)),
        get: (id) =>
          broker
            .aliases(id as ChannelName)
            .filter(({ alias }) => alias === id)
            .map(resourceOf)[0],
        linkedTo: (_relation, { channel }) => broker.aliases(channel).map(resourceOf),
        operations,
      },
    ],
    find: () => undefined,
  };
}
