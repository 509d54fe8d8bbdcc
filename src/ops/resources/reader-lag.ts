// The lag of a consumer group. Where it has not committed, the broker does not know what it has finished.
import { lagOf, type TopicPartition } from '../../connectors/kit/resources/partitions.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';

export interface ReaderPartition extends TopicPartition {
  readonly log: ChannelName;
  /** Undefined before the first commit. */
  readonly offset?: number | undefined;
  readonly committedAt?: number;
  readonly finished?: number | undefined;
}

/** The partitions in which a reader has committed, and all others of the topics that it reads. */
export function partitionsOfReader(manager: ResourceManager, reader: Resource): readonly ReaderPartition[] {
  const committed = reader.progress?.().offsets ?? [];
  const known = new Set(committed.map(({ log }) => log));
  const others = (reader.routing?.().links ?? []).flatMap(({ kind, id }) =>
    (manager.collection(kind).get(id)?.partitions?.() ?? []).flatMap((log, partition) =>
      known.has(log) ? [] : { kind, id, partition, log },
    ),
  );
  return [...committed, ...others];
}

/** Undefined for a partition that has records and no commit. */
export function lagIn(
  broker: Pick<Broker, 'logStats'>,
  { log, offset, finished }: ReaderPartition,
): number | undefined {
  const lag = lagOf(offset ?? 0, broker.logStats(log), finished);
  return offset === undefined && lag > 0 ? undefined : lag;
}

/** The sum of the known lags, and how many are unknown. A sum of 0 would claim too much beside those, so it is left out. */
export function totalLag(
  broker: Pick<Broker, 'logStats'>,
  partitions: readonly ReaderPartition[],
): { readonly lag: number | undefined; readonly partitionsWithUnknownLag: number | undefined } {
  const lags = partitions.map((one) => lagIn(broker, one));
  const sum = lags.reduce<number>((total, one = 0) => total + one, 0);
  const unknown = lags.filter((one) => one === undefined).length;
  const isKnown = sum > 0 || (unknown === 0 && partitions.length > 0);
  return { lag: isKnown ? sum : undefined, partitionsWithUnknownLag: unknown === 0 ? undefined : unknown };
}
