// The catalog as the controller partition's broker holds it.
import type { ReplayedState } from '../../core/broker-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { RegistryEntry } from '../../core/registry/types.ts';
import { recordFact } from './catalog.ts';
import type { Fact } from './facts.ts';
import { GENERATION } from './lineage.ts';
import { CHANNEL_KINDS, RECORD_KINDS, type ChannelKind, type ChannelRecord } from './records.ts';

/** `generation` is the number of accepted losses of the controller's data. */
export function* storedFacts(broker: ReplayedState, generation = 0): Generator<Fact> {
  for (const of of CHANNEL_KINDS)
    for (const name of broker.channelNames(of)) yield channelFact(broker, of, name);
  for (const { alias, channel } of broker.aliases()) yield { of: 'alias', key: alias, is: channel };
  for (const entry of broker.records()) yield factOf(entry);
  if (generation > 0) yield recordFact({ ...GENERATION, value: generation, version: 1 });
}

/** The state of a channel on the controller partition. `key` must be neither an alias nor a message group. */
export function channelFact(broker: ReplayedState, of: ChannelKind, key: ChannelName): Fact {
  const stats = of === 'queue' ? broker.queueStats(key) : broker.logStats(key);
  if (stats === undefined) return { of, key };
  const incarnation = String(broker.idOf(of, key));
  return { of, key, is: { partition: CONTROLLER, incarnation, settings: stats.settings } };
}

export function channelKindOf(recordKind: string): ChannelKind | undefined {
  return CHANNEL_KINDS.find((kind) => RECORD_KINDS[kind] === recordKind);
}

export function factOf(entry: RegistryEntry): Fact {
  const of = channelKindOf(entry.kind);
  if (of === undefined) return recordFact(entry);
  return { of, key: entry.key as ChannelName, is: entry.value as ChannelRecord };
}
