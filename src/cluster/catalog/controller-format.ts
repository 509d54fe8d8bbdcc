// Gives the controller partition the features of several partitions before any node sees its catalog. See docs/adr/0049.
import type { Log } from '../../base/log.ts';
import type { OpenBroker } from '../../core/broker.ts';
import {
  featuresInUse,
  INDEPENDENT_PARTITIONS,
  NUMBERED_CALLS,
  STORE_FEATURE_KIND,
  useStoreFeature,
} from '../../core/ports/store-features.ts';
import type { Change } from '../../core/registry/types.ts';
import { KEY_SPACE, keySpaceOf } from '../keyed/keys.ts';
import type { CatalogAccess } from './catalog-access.ts';
import { featureChanges, recordFeatures, type RecordingParts } from './record-features.ts';
import { CHANNEL_KINDS } from './records.ts';
import { SPREADS_BY_DEFAULT } from '../../core/ports/placement.ts';

/** What a cluster records of its format outside the controller partition, which may be lost. */
export interface RecordedFormat {
  /** Set once the cluster has used `INDEPENDENT_PARTITIONS`. */
  readonly keySpace?: number | undefined;
  /** Whether it has used `NUMBERED_CALLS`. */
  readonly numbersCalls?: boolean;
  /** Whether it has never been served. */
  isNew(): Promise<boolean>;
}

interface FormatParts extends RecordingParts {
  readonly format: RecordedFormat;
  readonly partitions: number;
  /** Whether a new cluster gets `SPREADS_BY_DEFAULT`. */
  readonly plansForGrowth: boolean;
  readonly log: Log;
}

/** Starts a new cluster, migrates an old one, or restores the features that a loss has taken. It closes the broker if that fails. */
export async function completeFormat(
  parts: FormatParts,
  access: CatalogAccess,
  broker: OpenBroker,
): Promise<void> {
  if (dueChanges(parts, broker, false).length === 0) return;
  try {
    // Load the catalog now. The broker is already running, and with an empty catalog it would not find the dead-letter
    // queues of messages that expire.
    if (keySpaceOf(access.catalog.registry) === 1) access.matchJournal(broker);
    const isNew = isEmpty(broker) && (await parts.format.isNew());
    await recordFeatures(parts, broker, (registry) => [
      ...dueChanges(parts, broker, isNew),
      ...featureChanges(registry),
    ]);
    if (!isNew && parts.format.numbersCalls !== true)
      parts.log.warn("Migrated the cluster's data for several independent partitions. This cannot be undone");
    await access.prepareToLead(broker);
  } catch (error) {
    await broker.close().catch(() => undefined);
    throw error;
  }
}

function dueChanges(
  { format, partitions, plansForGrowth }: FormatParts,
  { registry }: OpenBroker,
  isNew: boolean,
): readonly Change[] {
  const used = featuresInUse(registry);
  const changes: Change[] = [];
  if (!used.includes(INDEPENDENT_PARTITIONS)) {
    changes.push(useStoreFeature(INDEPENDENT_PARTITIONS));
    changes.push({ do: 'put', ...KEY_SPACE, value: format.keySpace ?? partitions });
    if (isNew && plansForGrowth) changes.push({ do: 'put', ...SPREADS_BY_DEFAULT, value: true });
  }
  if (!used.includes(NUMBERED_CALLS)) changes.push(useStoreFeature(NUMBERED_CALLS));
  return changes;
}

function isEmpty(state: OpenBroker): boolean {
  const records = Iterator.from(state.records()).filter(({ kind }) => kind !== STORE_FEATURE_KIND);
  const contents = [records, ...CHANNEL_KINDS.map((kind) => state.channelNames(kind))];
  return contents.every(([first]: Iterable<unknown>) => first === undefined);
}
