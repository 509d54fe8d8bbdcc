import { inSlices } from '../../../../base/slices.js';
import { requireNeeds } from '../../../kit/access/declarations.js';
import { nameOfKey } from '../../../kit/access/namespaces.js';
import { deliveryQueueRemoval } from '../../targets/delivery-queue.js';
import { keyOf } from '../../shared/namespaces.js';
import { TO_DELETE_GROUP } from '../access.js';
import { invalid } from '../../event-model/scheduler/errors.js';
import { DEFAULT_GROUP, groupChannel, scheduleKey } from '../../event-model/scheduler/names.js';
import { ownedSchedule } from '../../event-model/scheduler/owners.js';
import { GROUP_KIND, SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.js';
import { groupNames, readInput } from '../../event-model/scheduler/schedule-input.js';
import { requireGroup } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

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
    if (call.client?.isIsolated === true)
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
