import type { RegistryRule } from '../../core/access/gatekeeper.ts';
import type { DeliveryGuarantees } from '../../core/ports/faults.ts';
import { PLAIN_VIEW } from '../../core/ports/observer.ts';
import type { CoreHooks, ChannelHooks } from '../kit/core-hooks.ts';
import { SNS_VIEW, SQS_VIEW } from './messages/event-views.ts';
import { FIFO_SUFFIX, queueChannel, SNS_PREFIX, SQS_PREFIX } from './shared/names.ts';
import { GROUP_PREFIX } from './event-model/scheduler/names.ts';
import { DELETED_KIND } from './sqs/queues/deleted-queues.ts';
import { QUEUE_KIND } from './sqs/queues/queue-registry.ts';
import { MOVE_TASKS_KIND } from './sqs/redrive/move-tasks.ts';
import { stored } from './stored.ts';
import { FAULT_ERRORS } from './shared/errors.ts';
import { EVENTS_FAULT_ERRORS } from './shared/events-errors.ts';
import { BUS_PREFIX, ARCHIVE_PREFIX } from './event-model/events/names.ts';

const HOOKS: ChannelHooks = {
  view: {
    ...PLAIN_VIEW,
    transitOf: () => 'internal',
    deliveryLimitTerm: 'MaximumRetryAttempts',
    groupTerm: 'target',
  },
  guaranteesOf: () => ({ ordered: false, exactlyOnce: false }),
};

/** How buses and archives appear in traces, waits and faults. */
const EVENT_CHANNELS: Readonly<Record<string, ChannelHooks>> = {
  [BUS_PREFIX]: HOOKS,
  [ARCHIVE_PREFIX]: HOOKS,
};

const queueRule: RegistryRule = (name) => [{ kind: 'queue', access: 'manage', channel: queueChannel(name) }];

export const AWS_HOOKS: CoreHooks = {
  channels: {
    ...EVENT_CHANNELS,
    [SQS_PREFIX]: { view: SQS_VIEW, guaranteesOf },
    [SNS_PREFIX]: { view: SNS_VIEW, guaranteesOf },
    [GROUP_PREFIX]: {
      view: { ...PLAIN_VIEW, transitOf: () => 'internal' },
      guaranteesOf: () => ({ ordered: false, exactlyOnce: false }),
    },
  },
  // SNS has no rules here, because its operations are checked before they run.
  registryRules: {
    [QUEUE_KIND]: queueRule,
    // A client's broker only removes them, together with their queue.
    [MOVE_TASKS_KIND]: queueRule,
    // Whoever deletes a queue also removes the expired entries of other deleted queues.
    [DELETED_KIND]: () => [],
  },
  translators: stored.translators,
  faultErrors: {
    [SQS_PREFIX]: { names: Object.keys(FAULT_ERRORS.sqs), partial: ['send', 'ack'] },
    [SNS_PREFIX]: { names: Object.keys(FAULT_ERRORS.sns), partial: ['send'] },
    [BUS_PREFIX]: { names: Object.keys(EVENTS_FAULT_ERRORS), partial: ['send'] },
  },
  routers: {},
};

/** FIFO queues and topics keep their order and deliver once. */
function guaranteesOf(name: string): DeliveryGuarantees {
  const isFifo = name.endsWith(FIFO_SUFFIX);
  return { ordered: isFifo, exactlyOnce: isFifo };
}
