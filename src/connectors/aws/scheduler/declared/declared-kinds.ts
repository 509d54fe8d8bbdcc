// Schedule groups and schedules for the reconciler.
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { collectionKind } from '../../../kit/declared/collection-kinds.ts';
import type { DeclaredKind } from '../../../kit/declared/declared-kinds.ts';
import { canonicalState } from '../../../kit/declared/states.ts';
import { linkTo, type ConnectorResources } from '../../../kit/resources/resources.ts';
import { DEFAULT_GROUP, groupChannel, partsOfScheduleKey } from '../../event-model/scheduler/names.ts';
import { SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import { withoutDefaultBus } from '../../events/declared/declared-kinds.ts';
import { scheduleState } from './definitions.ts';
import { groupOperations, scheduleOperations, type SchedulerContext } from './operations.ts';

export function schedulerKinds(
  resources: ConnectorResources,
  services: SchedulerContext,
): readonly DeclaredKind[] {
  const { broker, config } = services;
  return [
    collectionKind(resources, 'scheduler-group', {
      ...groupOperations(services),
      present: ({ id }, { state }) => ({
        state: canonicalState({ tags: state['tags'] }),
        // The queue has the pending deliveries of all schedules of the group. The default group is never removed.
        queues: nameOfKey(id) === DEFAULT_GROUP ? [] : [groupChannel(id)],
      }),
    }),
    collectionKind(resources, 'scheduler-schedule', {
      ...scheduleOperations(services),
      present({ id }, { links }) {
        const record = broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, id)?.value;
        if (record === undefined) return {};
        const { group, name } = partsOfScheduleKey(id);
        return {
          name: group === DEFAULT_GROUP ? name : `${group}/${name}`,
          state: scheduleState(config, group, record.settings),
          links: [
            ...linkTo('source', 'scheduler-group', nameOfKey(group) === DEFAULT_GROUP ? undefined : group),
            ...withoutDefaultBus(links),
          ],
        };
      },
    }),
  ];
}
