import type { Change } from '../../../core/registry/types.ts';
import { attachInternalSubscriptions } from '../../kit/resources/attach-subscriptions.ts';
import { queueArn } from '../shared/names.ts';
import { routeQueueCreation, routeQueueOf } from '../sqs/queues/route-queue.ts';
import { busChannel, ruleKey } from '../event-model/events/names.ts';
import { RULE_KIND, type RuleRecord } from '../event-model/events/records.ts';
import type { AwsContext } from '../shared/context.ts';

export const EVERY_EVENT = { source: [{ exists: true }] };

/** Gives a rule to each route that waits for a new bus. */
export function routeRuleChanges(services: AwsContext, bus: string): readonly Change[] {
  return attachInternalSubscriptions(
    services,
    { kind: 'eventbridge-bus', id: bus, channel: busChannel(bus) },
    (name) => {
      const routeQueue = routeQueueOf(bus, name, false);
      const { queue, changes } = routeQueueCreation(services.clock, routeQueue);
      const value: RuleRecord = {
        pattern: JSON.stringify(EVERY_EVENT),
        state: 'ENABLED',
        targets: [{ Id: 'route', Arn: queueArn(services.config, routeQueue.key) }],
        tags: {},
      };
      return { queue, changes: [...changes, { do: 'put', kind: RULE_KIND, key: ruleKey(bus, name), value }] };
    },
  );
}
