import type { Log } from '../../base/log.js';
import { NotHere, type LedPartition } from '../partitions/partition.js';
import type { Links } from './links.js';
import { PARTITION_SERVICE } from './protocol.js';
import { ServedPartition } from './served-partition.js';
import type { HolderChecks } from '../holder-checks.js';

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
  const attached = new Map<LedPartition, Set<ServedPartition>>();
  /** Waits once for each partition to end. A wait for each attachment would leak, because the promise outlives them. */
  const watch = (partition: LedPartition): Set<ServedPartition> => {
    const sessions = new Set<ServedPartition>();
    attached.set(partition, sessions);
    void partition.ended.then(() => {
      attached.delete(partition);
      for (const served of sessions) served.partitionEnded();
    });
    return sessions;
  };
  const unserve = links.serveSessions(PARTITION_SERVICE, (session, r) => {
    const partition = parts.partitionOf(r.varint());
    if (partition === undefined) throw new NotHere();
    const attachments = attached.get(partition) ?? watch(partition);
    return new ServedPartition({ ...parts, partition, session, clock: links.clock, attachments, sent });
  });
  return () => {
    unserve();
    for (const sessions of attached.values()) for (const served of sessions) served.leaving();
  };
}
