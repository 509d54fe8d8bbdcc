import type { Change } from '../../../core/registry/types.js';
import { attachInternalSubscriptions } from '../../kit/resources/attach-subscriptions.js';
import { queueArn } from '../shared/names.js';
import { routeQueueCreation, routeQueueOf } from '../sqs/queues/route-queue.js';
import { busChannel, ruleKey } from '../event-model/events/names.js';
import { RULE_KIND, type RuleRecord } from '../event-model/events/records.js';
import type { AwsContext } from '../shared/context.js';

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
