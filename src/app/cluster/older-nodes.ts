// A node runs only beside the previous release, and only once that release's upgrade was finalized. See docs/adr/0087.
import type { Clock } from '../../base/clock.ts';
import { describeNode, isOlder, isUnsupported } from '../../cluster/features.ts';
import { pause } from '../../cluster/held-calls.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Config } from '../settings.ts';
import type { Records, StoredMember } from './inventory/records.ts';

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
  const problem = explain(running, (await records.cluster.read())?.partitions);
  throw new BrokerError(
    'precondition',
    `Cannot join the cluster ${nats.name}: ${problem}. Or stop all nodes, and then start this version. Nothing was changed`,
  );
}

async function incompatibleMembers(records: Records, partitions: number): Promise<readonly StoredMember[]> {
  const older = (await records.members()).filter(isOlder);
  if (older.length === 0) return [];
  const cluster = await records.cluster.read();
  const needsMigration = partitions > 1 && cluster?.numbersCalls !== true && cluster?.isNew !== true;
  return needsMigration ? older : older.filter(isUnsupported);
}

function explain(running: readonly StoredMember[], partitions: number | undefined): string {
  const unsupported = running.filter(isUnsupported).map(describeNode).join(', ');
  if (unsupported !== '')
    return `it has nodes of a release before 0.7.0 (${unsupported}). Upgrade every node to 0.7.0 and run \`polymq cluster finalize\` first`;
  return partitions === 1
    ? 'its nodes run with one partition. Set NATS_PARTITIONS=1'
    : 'its earlier upgrade was not finalized. Run `polymq cluster finalize` on a node of 0.7.0 first';
}
