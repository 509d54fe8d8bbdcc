// Gives the controller partition its store features before any node sees its catalog. See docs/adr/0087.
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { OpenBroker } from '../../core/broker.ts';
import { BrokerError } from '../../core/errors.ts';
import {
  featuresInUse,
  INDEPENDENT_PARTITIONS,
  NUMBERED_CALLS,
  useStoreFeature,
} from '../../core/ports/store-features.ts';
import type { Change } from '../../core/registry/types.ts';
import { pause } from '../held-calls.ts';
import { KEY_SPACE, keySpaceOf } from '../keyed/keys.ts';
import type { CatalogAccess } from './catalog-access.ts';
import { CHANNEL_KINDS } from './records.ts';
import { SPREADS_BY_DEFAULT } from '../../core/ports/placement.ts';

/**
 * The leader tries to write the features this many times, at four attempts for each node lease. An older node that was
 * killed blocks the write until its node lease has ended.
 */
const ATTEMPTS_MAX = 16;
const ATTEMPTS_PER_LEASE = 4;

/** What a cluster records of its format outside the controller partition, which may be lost. */
export interface RecordedFormat {
  /** Set once the cluster has used `INDEPENDENT_PARTITIONS`. */
  readonly keySpace?: number | undefined;
  /** Whether it has used `NUMBERED_CALLS`. */
  readonly numbersCalls?: boolean;
  /** Whether it has never been served. */
  isNew(): Promise<boolean>;
}

interface FormatParts {
  readonly format: RecordedFormat;
  readonly partitions: number;
  /** Whether a new cluster gets `SPREADS_BY_DEFAULT`. */
  readonly plansForGrowth: boolean;
  readonly leaseMs: number;
  readonly clusterClock: Clock;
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
    await writeFeatures(parts, broker, isNew);
    if (!isNew && parts.format.numbersCalls !== true)
      parts.log.warn(
        'Migrated the cluster to store format 14. Polymq 0.6.0 and earlier can no longer open it',
      );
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

async function writeFeatures(parts: FormatParts, broker: OpenBroker, isNew: boolean): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await broker.change(dueChanges(parts, broker, isNew));
      return;
    } catch (error) {
      if (BrokerError.from(error).kind !== 'precondition' || attempt >= ATTEMPTS_MAX) throw error;
    }
    await pause(parts.clusterClock, parts.leaseMs / ATTEMPTS_PER_LEASE);
  }
}

function isEmpty(state: OpenBroker): boolean {
  const contents = [state.records(), ...CHANNEL_KINDS.map((kind) => state.channelNames(kind))];
  return contents.every(([first]: Iterable<unknown>) => first === undefined);
}
