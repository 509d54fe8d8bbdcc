// A node runs only beside the previous release, and only once that release's upgrade was finalized. See docs/adr/0087.
import type { Clock } from '../../base/clock.js';
import { announces, describeNode, isUnsupported } from '../../cluster/features.js';
import { pause } from '../../cluster/held-calls.js';
import { BrokerError } from '../../core/errors.js';
import { NUMBERED_CALLS } from '../../core/ports/store-features.js';
import type { Config } from '../settings.js';
import type { Records, StoredMember } from './inventory/records.js';

/** Rejects with `precondition` if a node is running beside which this one cannot. It only reads. */
export async function refuseOlderNodes(records: Records, { nats }: Config, clock: Clock): Promise<void> {
  const before = await incompatibleMembers(records, nats.partitions);
  if (before.length === 0) return;
  // The heartbeat of a killed node stays in the bucket. Only a running node renews it.
  await pause(clock, nats.leaseMs);
  const running = (await incompatibleMembers(records, nats.partitions)).filter(
    (member) => !before.some(({ revision }) => revision === member.revision),
  );
  if (running.length === 0) return;
  const unsupported = running.filter(isUnsupported);
  const problem =
    unsupported.length > 0
      ? `a release before 0.6.0 runs on node ${unsupported.map(describeNode).join(', ')}. Upgrade every node to 0.6.0 and run`
      : `its earlier upgrade was not finalized, or it has one partition. Keep NATS_PARTITIONS as it is on node ${running.map(describeNode).join(', ')}, and run`;
  throw new BrokerError(
    'precondition',
    `Cannot join the cluster ${nats.name}: ${problem} \`polymq cluster finalize\` first. Or stop all nodes, and then start this version. Nothing was changed`,
  );
}

async function incompatibleMembers(records: Records, partitions: number): Promise<readonly StoredMember[]> {
  const older = (await records.members()).filter((member) => !announces(member, NUMBERED_CALLS));
  if (older.length === 0) return [];
  const needsMigration = partitions > 1 && (await records.cluster.read())?.keySpace === undefined;
  return needsMigration ? older : older.filter(isUnsupported);
}
