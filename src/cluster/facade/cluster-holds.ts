import type { ChannelName } from '../../core/channel-name.ts';
import type { DeletionHolds } from '../../core/ports/deletion-holds.ts';
import { notLeader } from '../../core/ports/leadership.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { HeldNames } from '../catalog/held-names.ts';
import type { Coordinator } from '../contract.ts';
import type { OwnPartitions } from './cluster-broker.ts';
import { OUTBOX_SEARCH, type OutboxSearch } from './services.ts';

export interface ClusterHoldsParts {
  readonly coordinator: Pick<Coordinator, 'self'>;
  readonly heldNames: HeldNames;
  readonly own: OwnPartitions;
  readonly partitions: number;
}

export function clusterHolds(
  placement: Pick<Placement, 'call' | 'serve' | 'isHere'>,
  { heldNames, own, partitions }: ClusterHoldsParts,
): DeletionHolds {
  // The placement serves a call only with a current catalog, so this node knows the caller's hold.
  const searchHere = async ({ partition, channels }: OutboxSearch): Promise<boolean> => {
    const led = own.get(partition);
    await led?.broker.flush();
    await Promise.all(channels.flatMap((channel) => led?.broker.pendingDeadLetters(channel) ?? []));
    const found = await Promise.all(
      channels.flatMap((channel) => led?.broker.hasOutboxMessageFor(channel) ?? []),
    );
    if (led?.leadership.held !== true) throw notLeader();
    return found.includes(true);
  };
  const search = OUTBOX_SEARCH.serve(placement, searchHere);
  const searchAll = async (some: readonly number[], channels: readonly ChannelName[]): Promise<boolean> =>
    (await Promise.all(some.map((partition) => search.ask({ partition }, { partition, channels })))).includes(
      true,
    );
  return {
    take: (names) => heldNames.take(names),
    ended: (name) => heldNames.ended(name),
    finishWrites: (some) => searchAll(some, []),
    hasMessagesOnTheirWay: (channels) =>
      searchAll(
        Array.from({ length: partitions }, (_, partition) => partition),
        channels,
      ),
  };
}
