import { createEventBus } from './create-event-bus.js';
import { deleteEventBus } from './delete-event-bus.js';
import { deleteRule } from './delete-rule.js';
import { describeEventBus } from './describe-event-bus.js';
import { describeRule } from './describe-rule.js';
import { disableRule } from './disable-rule.js';
import { enableRule } from './enable-rule.js';
import { listEventBuses } from './list-event-buses.js';
import { listRuleNamesByTarget } from './list-rule-names-by-target.js';
import { listRules } from './list-rules.js';
import { listTagsForResource } from './list-tags-for-resource.js';
import { listTargetsByRule } from './list-targets-by-rule.js';
import { putEvents } from './put-events.js';
import { putPermission } from './put-permission.js';
import { putRule } from './put-rule.js';
import { putTargets } from './put-targets.js';
import { removePermission } from './remove-permission.js';
import { removeTargets } from './remove-targets.js';
import { tagResource } from './tag-resource.js';
import { testEventPattern } from './test-event-pattern.js';
import { untagResource } from './untag-resource.js';
import { updateEventBus } from './update-event-bus.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';
import type { EventsContext } from '../context.js';

/** The operations on buses, rules, targets and events, by name. */
export const EVENTS_OPERATIONS: ReadonlyMap<string, ServiceOperation<EventsContext>> = new Map(
  [
    createEventBus,
    deleteEventBus,
    deleteRule,
    describeEventBus,
    describeRule,
    disableRule,
    enableRule,
    listEventBuses,
    listRuleNamesByTarget,
    listRules,
    listTagsForResource,
    listTargetsByRule,
    putEvents,
    putPermission,
    putRule,
    putTargets,
    removePermission,
    removeTargets,
    tagResource,
    testEventPattern,
    untagResource,
    updateEventBus,
  ].map((operation) => [operation.name, operation]),
);
