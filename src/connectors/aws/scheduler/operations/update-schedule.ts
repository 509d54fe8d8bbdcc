import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { ownerAfterRepeat, ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { hasNewDestination } from '../../event-model/target-access.ts';
import { TO_UPDATE_SCHEDULE } from '../access.ts';
import { scheduleArn } from '../../event-model/scheduler/names.ts';
import { scheduleRunAs, scheduleTargets } from '../../event-model/scheduler/owners.ts';
import { SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import { checkedSettings, requireSchedule } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

/** Members that are left out return to their defaults. A schedule whose times stay the same keeps its rhythm. */
export const updateSchedule: ServiceOperation = {
  name: 'UpdateSchedule',
  access: TO_UPDATE_SCHEDULE,
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { broker, clients, config, clock, ids } = call.services;
      const { key, value: current, version } = requireSchedule(call);
      const settings = checkedSettings(call, key);
      const differs = (member: keyof typeof settings): boolean =>
        settings[member] !== current.settings[member];
      const hasNewTimes =
        differs('ScheduleExpression') || differs('ScheduleExpressionTimezone') || differs('StartDate');
      const owner = hasNewDestination(
        scheduleTargets(config, key, settings),
        scheduleTargets(config, key, current.settings),
      )
        ? ownerFor(call.client)
        : ownerAfterRepeat(clients, call.client, scheduleRunAs(config, key, current));
      const now = clock.now();
      const value: ScheduleRecord = {
        ...current,
        settings,
        owner,
        modifiedAt: now,
        ...(hasNewTimes && { revision: ids.uuid() }),
        ...((hasNewTimes || differs('State') || differs('EndDate')) && { activeSince: now }),
      };
      await broker.change([{ do: 'put', kind: SCHEDULE_KIND, key, value, expected: version }]);
      return { ScheduleArn: scheduleArn(config, key) };
    }),
};
