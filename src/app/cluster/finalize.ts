import type { Coordinator, Member } from '../../cluster/contract.js';
import { announces, upgradeAdvice } from '../../cluster/features.js';
import type { ClusterNode } from '../../cluster/node.js';
import { BrokerError } from '../../core/errors.js';
import { isFinalized, INDEPENDENT_PARTITIONS, useStoreFeature } from '../../core/ports/store-features.js';
import type { ClusterStatus, FinalizeOutcome } from '../../ops/cluster-status.js';

/** A node without a current catalog cannot know whether the cluster is finalized, and says nothing. */
export function pendingUpgradeOf(
  { access, broker }: ClusterNode,
  coordinator: Coordinator,
): Pick<ClusterStatus, 'pendingUpgrade'> {
  if (isFinalized(broker.registry) || !access.isCurrent) return {};
  const olderNodes = olderMembers(coordinator).map(({ id }) => id);
  return { pendingUpgrade: { command: 'polymq cluster finalize', olderNodes } };
}

/** Resolves when the feature is stored, and every node that serves has it. */
export async function finalize(
  { access, broker }: ClusterNode,
  coordinator: Coordinator,
): Promise<FinalizeOutcome> {
  await access.current();
  if (isFinalized(broker.registry)) return 'already-finalized';
  const older = olderMembers(coordinator);
  if (older.length > 0)
    throw new BrokerError(
      'precondition',
      `Cannot finalize the upgrade yet. ${older.map(upgradeAdvice).join('. ')}`,
    );
  await broker.change([useStoreFeature(INDEPENDENT_PARTITIONS)]);
  return 'finalized';
}

function olderMembers(coordinator: Coordinator): readonly Member[] {
  return coordinator
    .members()
    .filter((member) => member.id !== coordinator.self.id && !announces(member, INDEPENDENT_PARTITIONS));
}
