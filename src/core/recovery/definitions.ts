import { inSlices } from '../../base/slices.ts';
import type { ChannelName } from '../channel-name.ts';
import { EventLog } from '../log/event-log.ts';
import type { LogSettings } from '../log-types.ts';
import type { QueueSettings } from '../queue-types.ts';
import type { RegistryEntry } from '../registry/types.ts';
import type { PartitionState } from './checkpoint.ts';

/** What a store holds apart from its messages. The values are shared with their source, which replaces them and never changes them. */
export interface Definitions {
  readonly queues: readonly (readonly [ChannelName, QueueSettings])[];
  readonly logs: readonly (readonly [ChannelName, LogSettings])[];
  /** Each alias with its channel. */
  readonly aliases: readonly (readonly [string, ChannelName])[];
  readonly records: readonly RegistryEntry[];
}

export const NO_DEFINITIONS: Definitions = { queues: [], logs: [], aliases: [], records: [] };

/** The definitions at this moment. Between two entries of a replay, they are those of a past moment. */
export function definitionsOf({ core, queues, logs, registry }: PartitionState): Definitions {
  return {
    queues: Array.from(queues.unsortedNames()).flatMap((name) => {
      const settings = core.queues.byName.get(name)?.groupedQueue.settings;
      return settings === undefined ? [] : [[name, settings] as const];
    }),
    logs: Array.from(logs.unsortedNames()).flatMap((name) => {
      const settings = logs.byName.get(name)?.settings;
      return settings === undefined ? [] : [[name, settings] as const];
    }),
    aliases: [...queues.channels.aliases],
    records: [...registry.all()],
  };
}

/** Fills an empty state. Nothing is checked or journaled, so it is only for a broker that will be thrown away. */
export async function loadDefinitions(
  { core, queues, logs, registry }: PartitionState,
  from: Definitions,
): Promise<void> {
  const { ids, aliases } = queues.channels;
  await inSlices(from.queues, ([name, settings]) => core.queues.createQueue(ids.take(), name, settings));
  await inSlices(from.logs, ([name, settings]) => logs.adopt(new EventLog(ids.take(), name, settings)));
  await inSlices(from.aliases, ([alias, channel]) => aliases.set(alias, channel));
  await inSlices(from.records, (entry) => registry.put(entry, 0));
}
