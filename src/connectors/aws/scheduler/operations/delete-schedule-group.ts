import { inSlices } from '../../../../base/slices.ts';
import { requireNeeds } from '../../../kit/access/declarations.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { deliveryQueueRemoval } from '../../targets/delivery-queue.ts';
import { keyOf } from '../../shared/namespaces.ts';
import { TO_DELETE_GROUP } from '../access.ts';
import { invalid } from '../../event-model/scheduler/errors.ts';
import { DEFAULT_GROUP, groupChannel, scheduleKey } from '../../event-model/scheduler/names.ts';
import { ownedSchedule } from '../../event-model/scheduler/owners.ts';
import { GROUP_KIND, SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import { groupNames, readInput } from '../../event-model/scheduler/schedule-input.ts';
import { requireGroup } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

const REMOVALS_PER_CHANGE = 1_000;

/** Deletes the group's schedules and their pending deliveries too. The engine removes a schedule that is created meanwhile. */
export const deleteScheduleGroup: ServiceOperation = {
  name: 'DeleteScheduleGroup',
  access: TO_DELETE_GROUP,
  async run(call) {
    const { broker, config } = call.services;
    const { key } = requireGroup(call, keyOf(config, readInput(groupNames, call.input).Name));
    if (nameOfKey(key) === DEFAULT_GROUP) throw invalid('The default schedule group cannot be deleted.');
    const schedules = [...broker.registry.scan<ScheduleRecord>(SCHEDULE_KIND, '', scheduleKey(key, ''))];
    if (call.client.isIsolated)
      await inSlices(schedules, (entry) => {
        requireNeeds(
          call.client,
          TO_DELETE_GROUP.each.schedule,
          ownedSchedule(config, entry.key, entry.value),
        );
      });
    const removals = schedules.map(
      (entry) => ({ do: 'remove', kind: SCHEDULE_KIND, key: entry.key }) as const,
    );
    while (removals.length > 0) await broker.change(removals.splice(-REMOVALS_PER_CHANGE));
    await broker.change([
      { do: 'remove', kind: GROUP_KIND, key },
      ...deliveryQueueRemoval(broker, groupChannel(key)),
    ]);
  },
};
