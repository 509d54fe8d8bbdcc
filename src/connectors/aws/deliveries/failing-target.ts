import type { ChannelName } from '../../../core/channel-name.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { targetOfQueue, type Target } from '../../kit/delivery/target-failures.ts';
import { BUS_PREFIX, ruleKey } from '../event-model/events/names.ts';
import { RULE_KIND } from '../event-model/events/records.ts';
import { groupOfChannel, scheduleKey } from '../event-model/scheduler/names.ts';
import { SCHEDULE_KIND } from '../event-model/scheduler/records.ts';
import type { Pending } from '../event-model/target.ts';
import type { AwsContext } from '../shared/context.ts';
import { pendingOf } from '../targets/delivery-queue.ts';
import { hasTarget, mayDeliver } from '../targets/run-as.ts';

/** Where a pending delivery goes, for the list of problems. */
export function targetOf(services: AwsContext, queue: ChannelName, delivery: Delivery): Target {
  const pending = pendingOf(delivery.message);
  if (pending === undefined) return targetOfQueue(queue, "the bus's rules");
  const { target, behalf } = pending;
  const sender = senderOf(queue, pending);
  return {
    key: `${pending.sender} ${target.Arn}`,
    place: {
      kind: 'queue',
      channel: queue,
      resource: sender && { kind: sender.resourceKind, id: sender.key },
    },
    name: target.Arn,
    queue: delivery.channel,
    isCurrent: () =>
      (sender === undefined || hasTarget(services, sender, target)) &&
      mayDeliver(services, { queue, target, behalf }),
  };
}

/** The rule or schedule. A bucket's notification has neither. */
function senderOf(
  queue: ChannelName,
  { deadLetterAttributes: { RULE_ARN: rule, SCHEDULE_ARN: schedule } }: Pending,
): { readonly kind: string; readonly key: string; readonly resourceKind: string } | undefined {
  const arn = rule ?? schedule;
  if (arn === undefined) return undefined;
  const name = arn.slice(arn.lastIndexOf('/') + 1);
  return rule === undefined
    ? {
        kind: SCHEDULE_KIND,
        key: scheduleKey(groupOfChannel(queue), name),
        resourceKind: 'scheduler-schedule',
      }
    : {
        kind: RULE_KIND,
        key: ruleKey(queue.slice(BUS_PREFIX.length), name),
        resourceKind: 'eventbridge-rule',
      };
}
