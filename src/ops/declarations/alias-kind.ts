import type { ChannelPrefix } from '../../connectors/kit/channel-prefixes.ts';
import type { DeclaredKind, DeclaredResources } from '../../connectors/kit/declared/declared-kinds.ts';
import type { Actor } from '../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { setAlias } from '../set-alias.ts';

const ALIAS = 'alias';

type Names = Readonly<Record<'alias' | 'channel', string>>;

/** An alias only joins two names, so its channel need not exist yet. */
export function declaredAliases(broker: Broker, prefixes: readonly ChannelPrefix[]): DeclaredResources {
  const set = ({ client }: Actor, names: Names): Promise<void> =>
    setAlias(client.broker ?? broker, { ...names, replace: true }, undefined, prefixes);
  const kind: DeclaredKind<Names> = {
    kind: ALIAS,
    type: ALIAS,
    idOf: ({ alias }) => alias,
    present(id) {
      const found = broker.aliases(id as ChannelName).find(({ alias }) => alias === id);
      if (found === undefined) return undefined;
      const { alias, channel } = found;
      return {
        name: alias,
        state: { channel },
        links: [],
        isStore: false,
        queues: [],
        logs: [],
        isVisibleTo: (client) => client.sees('queue', channel) || client.sees('log', channel),
        requireControl: (client) =>
          client.require(broker.logStats(channel) ? 'log' : 'queue', 'manage', channel),
      };
    },
    create: set,
    conform: (actor, _id, names) => set(actor, names),
    remove: ({ client }, id) =>
      (client.broker ?? broker).change([{ do: 'remove-alias', alias: id as ChannelName }]),
  };
  return {
    kinds: [kind],
    wanted: (lists) =>
      ((lists['aliases'] ?? []) as readonly Names[]).map((definition, i) => ({
        place: `aliases[${i}] (ALIASES: ${definition.alias}=${definition.channel})`,
        kind: ALIAS,
        definition,
      })),
  };
}
