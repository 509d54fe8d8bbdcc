import { isListed } from '../../shared/access/ownership.ts';
import { isOwnKey, keyOf } from '../../shared/namespaces.ts';
import { TO_LIST_SCHEDULES } from '../access.ts';
import { groupChannel, partsOfScheduleKey, scheduleKey } from '../../event-model/scheduler/names.ts';
import { ownedSchedule } from '../../event-model/scheduler/owners.ts';
import { SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import { listFilters, readInput } from '../../event-model/scheduler/schedule-input.ts';
import { readPage, requireGroup, scheduleSummary } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const listSchedules: ServiceOperation = {
  name: 'ListSchedules',
  access: TO_LIST_SCHEDULES,
  run(call) {
    const { broker, config } = call.services;
    const { GroupName, NamePrefix, State } = readInput(listFilters, call.input);
    const group = GroupName === undefined ? undefined : requireGroup(call, keyOf(config, GroupName)).key;
    const prefix = group === undefined ? keyOf(config, '') : scheduleKey(group, NamePrefix);
    const { items, nextToken } = readPage(call, {
      from: (key) => broker.registry.scan<ScheduleRecord>(SCHEDULE_KIND, key, prefix),
      keyOf: ({ key }) => key,
      includes({ key, value }) {
        const parts = partsOfScheduleKey(key);
        const isWanted =
          parts.name.startsWith(NamePrefix) && (State ?? value.settings.State) === value.settings.State;
        return (
          isWanted &&
          isOwnKey(config, key) &&
          call.client.sees('queue', groupChannel(parts.group)) &&
          isListed(call.client, () => ownedSchedule(config, key, value))
        );
      },
    });
    return { Schedules: items.map((entry) => scheduleSummary(config, entry)), NextToken: nextToken };
  },
};
