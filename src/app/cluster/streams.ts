import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { planStreams } from '../../cluster/nats/account-limits.ts';
import { explainDenial } from '../../cluster/nats/permissions.ts';
import type { NodeProblems } from '../../cluster/problems.ts';
import {
  journalNames,
  natsStreamNames,
  openNatsStream,
  partitionCount,
  type JetStreamJournalOptions,
} from '../../journal/jetstream/index.ts';
import type { Config } from '../settings.ts';

const ACCOUNT_INFO_TIMEOUT_MS = 4_000;
/** Partitions whose streams are created together. Each new stream waits for an election. */
const CREATIONS_AT_ONCE = 16;

export type Streams = Pick<JetStreamJournalOptions, 'names' | 'stream' | 'checkpoints'>;

/** A cluster's streams in its NATS account. */
export interface ClusterStreams {
  /** The size limit for a new key-value bucket, if the account requires one. */
  readonly bucketBytes: number | undefined;
  /** The number of partitions that had a journal when the streams were planned. */
  readonly partitionsFound: number;
  /** All streams of the account. */
  names(): Promise<readonly string[]>;
  /** Rejects with `not-found` if a stream of the partition is missing. */
  open(partition: number): Promise<Streams>;
  /** Creates the missing streams of these partitions. Only the inventory knows when that is safe. */
  create(partitions: readonly number[]): Promise<void>;
}

export function bucketName({ nats }: Config): string {
  return `${nats.name}-cluster`;
}

/** Plans the streams without creating them. Rejects with `precondition` if the account has no room. */
export async function planClusterStreams(parts: {
  readonly nc: NatsConnection;
  readonly config: Config;
  readonly partitions: number;
  readonly problems: NodeProblems;
  readonly clock: Clock;
  readonly log: Log;
}): Promise<ClusterStreams> {
  const { nc, config, problems, clock, log } = parts;
  const { name, replicas, maxBytes, compression: compresses } = config.nats;
  const manager = await jetstreamManager(nc, { timeout: ACCOUNT_INFO_TIMEOUT_MS, checkAPI: false });
  // In this order, a stream that another node creates meanwhile is not counted both as used and as missing.
  const account = await manager.getAccountInfo();
  const existing = new Set(await natsStreamNames(nc));
  const all = Array.from({ length: parts.partitions }, (_, partition) => journalNames(name, partition));
  const countMissing = (streams: readonly string[]): number =>
    streams.filter((one) => !existing.has(one)).length;
  const missing = {
    buckets: countMissing([`KV_${bucketName(config)}`]),
    journals: countMissing(all.map(({ stream }) => stream)),
    checkpoints: countMissing(all.map(({ checkpoints }) => checkpoints)),
  };
  const sizes = planStreams(account, { replicas, maxBytes, missing });
  const shared = { nc, clock, log, problems, replicas, compresses };

  const open = async (partition: number, mustExist: boolean): Promise<Streams> => {
    const names = journalNames(name, partition);
    try {
      // The journal comes last, because a partition counts as existing once it has one.
      const checkpoints = await openNatsStream({
        ...shared,
        mustExist,
        name: names.checkpoints,
        subject: names.allCheckpoints,
        bytesMax: sizes.checkpoints,
      });
      const stream = await openNatsStream({
        ...shared,
        mustExist,
        name: names.stream,
        subject: names.all,
        bytesMax: sizes.journal,
      });
      return { names, stream, checkpoints };
    } catch (error) {
      throw explainDenial(error);
    }
  };
  return {
    bucketBytes: sizes.bucket,
    partitionsFound: partitionCount(name, [...existing]),
    names: () => natsStreamNames(nc),
    open: (partition) => open(partition, true),
    create: async (partitions) => {
      const incomplete = [...partitions];
      // A server may refuse to reserve the space. In order, NATS_PARTITIONS can then still be lowered to the number that fitted.
      const atOnce = sizes.journal === undefined ? CREATIONS_AT_ONCE : 1;
      while (incomplete.length > 0)
        await Promise.all(incomplete.splice(0, atOnce).map((one) => open(one, false)));
    },
  };
}
