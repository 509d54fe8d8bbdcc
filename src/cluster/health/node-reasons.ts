import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { Member } from '../contract.ts';
import { controllerReportOf, reportOf } from '../partitions/reports.ts';
import { problemsOf } from '../problems.ts';
import { listSome, no, type Reason } from './reason.ts';

/** Characters of a member's id that tell it from the others. */
const SHORT_ID = 8;

/**
 * Returns the reasons in the members' heartbeats why the cluster cannot lose a host. `silent` has the ids of the members
 * that did not answer a call.
 */
export function nodeReasons(
  members: readonly Member[],
  partitions: number,
  silent: readonly string[],
): readonly Reason[] {
  const reasons: Reason[] = [];
  const led = new Set<number>();
  let partitionCount = partitions;
  let candidates = 0;
  for (const member of members) {
    const { id, host, role } = controllerReportOf(member);
    const { takes, owns } = reportOf(member);
    const node = `Node ${id.slice(0, SHORT_ID)} on ${host}`;
    for (const { code, message } of problemsOf(member)) reasons.push(no(code, `${node} reports: ${message}`));
    for (const { partition } of owns) led.add(partition);
    if (role === 'owner') led.add(CONTROLLER);
    if (role === 'gateway' || role === 'tool') continue;
    partitionCount = Math.max(partitionCount, takes);
    const canLead = (role === 'owner' || role === 'standby') && (partitions === 1 || takes > 0);
    if (silent.includes(id)) reasons.push(no('node-missing', `${node} does not answer`));
    else if (canLead) candidates++;
    else
      reasons.push(
        no('node-not-ready', `${node} is ${role === 'draining' ? 'stopping' : 'not ready to lead'}`),
      );
  }
  const leaderless = Array.from({ length: partitionCount }, (_, i) => i).filter((i) => !led.has(i));
  if (leaderless.length > 0)
    reasons.push(no('partition-without-leader', `Partitions without a leader: ${listSome(leaderless)}`));
  if (candidates < 2)
    reasons.push(
      no('too-few-nodes', 'Fewer than two nodes are ready to lead, so none could take over from another'),
    );
  return reasons;
}
