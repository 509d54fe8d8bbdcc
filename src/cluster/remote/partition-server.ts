import type { Log } from '../../base/log.js';
import { NotHere, type Partition } from '../partitions/partition.js';
import type { Links } from './links.js';
import { PARTITION_SERVICE } from './protocol.js';
import { ServedPartition } from './served-partition.js';

/**
 * Lets other nodes attach to the partitions that this node leads. Returns a function that stops serving and ends all
 * attachments.
 */
export function servePartitions(parts: {
  links: Links;
  partitionOf: (partition: number) => Partition | undefined;
  isMember: (node: string) => boolean;
  log: Log;
}): () => void {
  const { links, isMember, log } = parts;
  const attached = new Map<Partition, Set<ServedPartition>>();
  /** Waits once for each partition to end. A wait for each attachment would leak, because the promise outlives them. */
  const watch = (partition: Partition): Set<ServedPartition> => {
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
    return new ServedPartition({ partition, session, clock: links.clock, log, attachments, isMember });
  });
  return () => {
    unserve();
    for (const sessions of attached.values()) for (const served of sessions) served.leaving();
  };
}
