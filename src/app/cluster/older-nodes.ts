// A node runs only beside nodes of its own or the previous release. See docs/adr/0049.
import type { Clock } from '../../base/clock.ts';
import { describeNode, isUnsupported } from '../../cluster/features.ts';
import { pause } from '../../cluster/held-calls.ts';
import { BrokerError } from '../../core/errors.ts';
import { PREVIOUS_RELEASE } from '../../core/ports/releases.ts';
import type { Config } from '../settings.ts';
import type { Records } from './inventory/records.ts';

/** Rejects with `precondition` if a node that is older than the previous release is running. It only reads. */
export async function refuseOlderNodes(records: Records, { nats }: Config, clock: Clock): Promise<void> {
  const before = (await records.members()).filter(isUnsupported);
  if (before.length === 0) return;
  // The heartbeat of a killed node stays in the bucket. Only a running node renews it.
  await pause(clock, nats.leaseMs);
  const running = (await records.members()).filter(
    (member) => isUnsupported(member) && !before.some(({ revision }) => revision === member.revision),
  );
  if (running.length === 0) return;
  throw new BrokerError(
    'precondition',
    `Cannot join the cluster ${nats.name}: it has nodes of a release before ${PREVIOUS_RELEASE} (${running.map(describeNode).join(', ')}). ` +
      `Upgrade every node to ${PREVIOUS_RELEASE} first, or stop all nodes and then start this version. Nothing was changed`,
  );
}
