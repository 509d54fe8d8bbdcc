import type { Log } from '../../base/log.ts';
import { NotHere, type LedPartition } from '../partitions/partition.ts';
import type { Links } from './links.ts';
import { LostReceives } from './lost-receives.ts';
import { PARTITION_SERVICE } from './protocol.ts';
import { ServedPartition } from './served-partition.ts';
import type { HolderChecks } from '../holder-checks.ts';

/** What the attachments of one partition share. */
interface Attached {
  readonly attachments: Set<ServedPartition>;
  readonly lostReceives: LostReceives;
}

/**
 * Lets other nodes attach to the partitions that this node leads. Returns a function that stops serving and ends all
 * attachments.
 */
export function servePartitions(parts: {
  links: Links;
  partitionOf: (partition: number) => LedPartition | undefined;
  isMember: (node: string) => boolean;
  holders: Pick<HolderChecks, 'causeOfExpiry'>;
  waitMs: number;
  log: Log;
}): () => void {
  const { links } = parts;
  const sent = { batches: 0 };
  const attached = new Map<LedPartition, Attached>();
  /** Waits once for each partition to end. A wait for each attachment would leak, because the promise outlives them. */
  const watch = (partition: LedPartition): Attached => {
    const shared = { attachments: new Set<ServedPartition>(), lostReceives: new LostReceives() };
    attached.set(partition, shared);
    void partition.ended.then(() => {
      attached.delete(partition);
      for (const served of shared.attachments) served.partitionEnded();
    });
    return shared;
  };
  const unserve = links.serveSessions(PARTITION_SERVICE, (session, r) => {
    const partition = parts.partitionOf(r.varint());
    if (partition === undefined) throw new NotHere();
    const shared = attached.get(partition) ?? watch(partition);
    return new ServedPartition({ ...parts, ...shared, partition, session, clock: links.clock, sent });
  });
  return () => {
    unserve();
    for (const { attachments } of attached.values()) for (const served of attachments) served.leaving();
  };
}
