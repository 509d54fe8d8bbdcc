import type { ChannelName } from '../../core/channel-name.ts';
import type { RegistryEntry } from '../../core/registry/types.ts';
import type { ChannelKind, ChannelRecord } from './records.ts';

/** One catalog update, as plain JSON: `is` holds the key's new state, and is absent for a deletion. */
export type Fact =
  | { readonly of: 'record'; readonly kind: string; readonly key: string; readonly is?: RecordState }
  | { readonly of: 'alias'; readonly key: ChannelName; readonly is?: ChannelName }
  | { readonly of: ChannelKind; readonly key: ChannelName; readonly is?: ChannelRecord };

export type RecordState = Pick<RegistryEntry, 'value' | 'version'>;

/** Names the entry that a fact is about. */
export function subjectOf(fact: Fact): string {
  return JSON.stringify([fact.of, fact.of === 'record' ? fact.kind : '', fact.key]);
}
