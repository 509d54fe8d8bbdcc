import type { Commit, CommitResult } from '../../core/commit-types.ts';
import { BrokerError } from '../../core/errors.ts';
import type { LeaseToken } from '../../core/queue-types.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { ownChannelsOf } from '../partitions/routed-locks.ts';
import { numbered, QUEUES } from './batches.ts';
import type { Dispatcher } from './dispatcher.ts';

/** Implements `Broker.commit` in the partition of its settlements, cancellations and states, or else in that of its first send. */
export async function commitInPartition(
  dispatcher: Dispatcher,
  catalog: Catalog,
  commit: Commit,
): Promise<CommitResult> {
  const own = ownChannelsOf(commit);
  const first = own[0] ?? commit.sends?.[0];
  if (first === undefined) return { sent: [] };
  // A queue that does not exist is left to the partition, which refuses the commit as a single node would.
  const partitionOf = ({ channel }: typeof first): number | undefined =>
    catalog.find('queue', channel)?.partition;
  const partition = partitionOf(first);
  const apart =
    partition === undefined ? undefined : own.find((one) => (partitionOf(one) ?? partition) !== partition);
  if (apart !== undefined)
    throw new BrokerError(
      'precondition',
      `Cannot change '${first.channel}' and '${apart.channel}' in one commit: they are in different partitions`,
    );
  return dispatcher.one(numbered(QUEUES), first.channel, (partition, _leader, call) => {
    const settlements = commit.settlements?.map((one) => ({
      ...one,
      token: dispatcher.withoutLost([one.token], 'commit')[0] as LeaseToken,
    }));
    return partition.commit({ ...commit, settlements, call });
  });
}
