// The definitions of a whole cluster, as one broker would hold them.
import type { ChannelName } from '../../core/channel-name.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import type { Catalog } from './catalog.ts';
import { RECORD_KINDS, type ChannelKind, type ChannelRecord, type SettingsOf } from './records.ts';

export function definitionsInCatalog({ channels, aliases, registry }: Catalog): Definitions {
  return {
    queues: settingsOf([...channels.queue]),
    logs: settingsOf([...channels.log]),
    aliases: [...aliases],
    records: [...registry.all()],
  };
}

/** Takes the definitions of the controller partition, where the other partitions' channels are registry entries. */
export function withPeerChannels({ queues, logs, aliases, records }: Definitions): Definitions {
  const elsewhere = <K extends ChannelKind>(of: K): readonly (readonly [ChannelName, SettingsOf[K]])[] =>
    settingsOf(
      records
        .filter(({ kind }) => kind === RECORD_KINDS[of])
        .map(({ key, value }) => [key as ChannelName, value as ChannelRecord<K>]),
    );
  return {
    queues: [...queues, ...elsewhere('queue')],
    logs: [...logs, ...elsewhere('log')],
    aliases,
    records: records.filter(({ kind }) => kind !== RECORD_KINDS.queue && kind !== RECORD_KINDS.log),
  };
}

/** Leaves out the adopted channels, because creating one succeeds as if it were missing. */
function settingsOf<K extends ChannelKind>(
  channels: readonly (readonly [ChannelName, ChannelRecord<K>])[],
): readonly (readonly [ChannelName, SettingsOf[K]])[] {
  return channels
    .filter(([, { isAdopted }]) => isAdopted !== true)
    .map(([name, { settings }]) => [name, settings]);
}
