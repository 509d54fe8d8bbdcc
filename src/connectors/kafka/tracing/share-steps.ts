// The events of a share group's windows, in Kafka's words.
import type { WindowEvent } from '../../../core/window-types.ts';
import { groupNameOf } from './group-names.ts';
import { resourceOf, type Step } from './record-events.ts';

const CAUSES = {
  rejected: 'a member rejected it',
  'delivery-limit': 'it has reached share.delivery.count.limit',
};

export function shareSteps(groupId: string, happened: WindowEvent, at: number): Step[] {
  const { deliveries: attempt, connection, cause, target } = happened;
  const common = { at, attempt, connection, consumer: groupNameOf(groupId) };
  const first = leaseStep(happened);
  const steps: Step[] = first === undefined ? [] : [{ ...common, event: first[0], reason: first[1] }];
  if (cause === undefined) return steps;
  const reason = `it was archived, because ${CAUSES[cause]}`;
  if (target === undefined)
    steps.push({ ...common, drop: cause, reason: `${reason}, and the group has no dead-letter topic` });
  else if ('log' in target)
    steps.push({ ...common, event: 'dead-lettered', reason, target: resourceOf(target.log) });
  else steps.push({ ...common, drop: 'target-missing', reason: `${reason}, and ${target.problem}` });
  return steps;
}

function leaseStep({
  kind,
  holder = '',
}: WindowEvent): readonly ['delivered' | 'acked' | 'nacked' | 'lease-expired', string] | undefined {
  const member = `member ${holder}`;
  switch (kind) {
    case 'deliver':
      return ['delivered', `${member} acquired it`];
    case 'accept':
      return ['acked', `${member} accepted it`];
    case 'skip':
      return ['acked', `it was archived, because ${member} acknowledged its offset as a gap`];
    case 'release':
      return ['nacked', `${member} released it`];
    case 'reject':
      return ['nacked', `${member} rejected it`];
    case 'abandon':
      return ['nacked', `${member} closed its share session or its connection`];
    case 'interrupt':
      return ['nacked', `the broker took it back from ${member}, which does not count as a delivery`];
    case 'unconfirmed':
      return ['nacked', `${member} left, and its response may not have reached it`];
    case 'expire':
      return ['lease-expired', `${member} held it for longer than share.record.lock.duration.ms`];
    case 'renew':
    case 'dead-letter':
      return undefined;
  }
}
