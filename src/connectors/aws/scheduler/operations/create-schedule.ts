import { BrokerError } from '../../../../core/errors.js';
import { retryOnConflict } from '../../../../core/registry/conflicts.js';
import { ownerFor } from '../../../kit/delivery/run-as-user.js';
import { deliveryQueueCreation, hasDeliveryQueue } from '../../targets/delivery-queue.js';
import { creatorRegion } from '../../shared/namespaces.js';
import { TO_CREATE_SCHEDULE } from '../access.js';
import { groupChannel, scheduleArn } from '../../event-model/scheduler/names.js';
import { SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.js';
import { readInput, scheduleNames } from '../../event-model/scheduler/schedule-input.js';
import { locateSchedule, checkedSettings } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

const SCHEDULES_MAX = 1_000_000;

/** A repeated call with the same `ClientToken` succeeds. */
export const createSchedule: ServiceOperation = {
  name: 'CreateSchedule',
  access: TO_CREATE_SCHEDULE,
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { broker, config, clock, ids } = call.services;
      const { Name, ClientToken: token } = readInput(scheduleNames, call.input);
      const { key, group } = locateSchedule(call);
      const settings = checkedSettings(call, key);
      const result = { ScheduleArn: scheduleArn(config, key) };
      const existing = broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, key);
      if (token !== undefined && existing?.value.token === token) return result;
      if (existing !== undefined) throw new BrokerError('already-exists', `Schedule ${Name} already exists.`);
      if (broker.registry.count(SCHEDULE_KIND) >= SCHEDULES_MAX)
        throw new BrokerError(
          'limit',
          `The limit of ${SCHEDULES_MAX} schedules is reached. Delete some, or set ActionAfterCompletion to DELETE.`,
        );
      const now = clock.now();
      const times = { createdAt: now, modifiedAt: now, activeSince: now };
      const value: ScheduleRecord = {
        settings,
        owner: ownerFor(call.client),
        ...times,
        revision: ids.uuid(),
        token,
        ...creatorRegion(config),
      };
      const channel = groupChannel(group);
      await broker.change([
        { do: 'put', kind: SCHEDULE_KIND, key, value, expected: 0 },
        ...(hasDeliveryQueue(broker, channel) ? [] : deliveryQueueCreation(broker, channel)),
      ]);
      return result;
    }),
};
