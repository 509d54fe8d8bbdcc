import { BrokerError } from '../../../../core/errors.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { deliveryQueueCreation, hasDeliveryQueue } from '../../targets/delivery-queue.ts';
import { creatorRegion } from '../../shared/namespaces.ts';
import { TO_CREATE_SCHEDULE } from '../access.ts';
import { groupChannel, scheduleArn } from '../../event-model/scheduler/names.ts';
import { SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import { readInput, scheduleNames } from '../../event-model/scheduler/schedule-input.ts';
import { locateSchedule, checkedSettings } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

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
