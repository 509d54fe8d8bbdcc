import type { Client } from '../../../core/access/gatekeeper.ts';
import { need, type Audit, type Need, type Right } from '../../kit/access/declarations.ts';
import { isolationNeeds, isOwner, type Owned } from '../shared/access/ownership.ts';
import { targetNeeds } from '../event-model/target-access.ts';
import { keyOf } from '../shared/namespaces.ts';
import type { Call, OperationAccess } from '../shared/calls/operation.ts';
import { groupNeed, ownedSchedule, scheduleTargets } from '../event-model/scheduler/owners.ts';
import { SCHEDULE_KIND, type ScheduleRecord } from '../event-model/scheduler/records.ts';
import { groupNames, listFilters, readInput, readSettings } from '../event-model/scheduler/schedule-input.ts';
import { namedSchedule } from './store.ts';

function namedGroup({ services, input }: Call): string {
  return keyOf(services.config, readInput(groupNames, input).Name);
}

export function onGroup(right: Right, audit: Audit, find = namedGroup): OperationAccess {
  return { needs: (call) => [groupNeed(right, find(call))], audit };
}

export const TO_DELETE_GROUP = {
  ...onGroup('manage', 'effects'),
  each: { schedule: (owned: Owned, client: Client) => isolationNeeds(client, owned, 'manage') },
} satisfies OperationAccess;

export const TO_LIST_SCHEDULES: OperationAccess = {
  needs({ services, input }) {
    const { GroupName } = readInput(listFilters, input);
    return [GroupName !== undefined && groupNeed('any', keyOf(services.config, GroupName))];
  },
  audit: 'none',
};

/** For the schedule that a request names, as it is stored. */
function storedNeeds(call: Call, client: Client, right: 'any' | 'manage'): readonly Need[] {
  const { broker, config } = call.services;
  const { key } = namedSchedule(call);
  const record = broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, key)?.value;
  if (record === undefined || isOwner(client, record.owner)) return [];
  const owned = ownedSchedule(config, key, record);
  if (client.isIsolated || right === 'any') return isolationNeeds(client, owned, right);
  // Any right is enough, because the consumer of a schedule's message often deletes the schedule.
  return owned.targets.flatMap((channel) => (channel === undefined ? [] : need('any', 'queue', channel)));
}

function newScheduleNeeds(call: Call): readonly Need[] {
  const { config } = call.services;
  const { key, group } = namedSchedule(call);
  return [
    groupNeed('manage', group),
    ...targetNeeds(config, scheduleTargets(config, key, readSettings(call.input))),
  ];
}

export function onSchedule(right: 'any' | 'manage', audit: Audit): OperationAccess {
  return {
    needs: (call, client) => [
      groupNeed(right, namedSchedule(call).group),
      ...storedNeeds(call, client, right),
    ],
    audit,
  };
}

export const TO_CREATE_SCHEDULE: OperationAccess = { needs: newScheduleNeeds, audit: 'effects' };

export const TO_UPDATE_SCHEDULE: OperationAccess = {
  needs: (call, client) => [...newScheduleNeeds(call), ...storedNeeds(call, client, 'manage')],
  audit: 'effects',
};
