import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { Actor, ResourceOperations } from '../../../kit/resources/resources.ts';
import { keyOf, namespaceOf } from '../../shared/namespaces.ts';
import { servicesOfKey } from '../../shared/calls/in-process-call.ts';
import type { Input } from '../../shared/calls/input.ts';
import {
  DEFAULT_GROUP,
  groupArn,
  partsOfScheduleKey,
  scheduleKey,
} from '../../event-model/scheduler/names.ts';
import { SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import type { Scheduler } from '../scheduler.ts';
import { membersOf } from './definitions.ts';
import {
  groupDefinition,
  scheduleDefinition,
  type GroupDefinition,
  type ScheduleDefinition,
} from '../../config/scheduler-schema.ts';
import { runServiceOperation } from '../../event-model/checked-calls.ts';
import type { AwsContext } from '../../shared/context.ts';

export interface SchedulerContext extends AwsContext {
  /** Loads Scheduler's code at the first call. */
  readonly scheduler: () => Promise<Scheduler>;
}

type OperationName = keyof Scheduler['operations'];

/** Runs one of Scheduler's operations in the namespace of a group. Their code is loaded when the first one runs. */
async function run(
  services: SchedulerContext,
  { group, ...actor }: Actor & { readonly group: string },
  name: OperationName,
  input: Input,
): Promise<unknown> {
  const operation = (await services.scheduler()).operations[name];
  return runServiceOperation(servicesOfKey(services, group), actor, operation, input);
}

export function groupOperations(services: SchedulerContext): ResourceOperations<GroupDefinition> {
  const { config } = services;
  const idOf = (group: GroupDefinition): string => keyOf(config, group.name, group);
  const tagsOf = ({ tags = {} }: GroupDefinition): object[] =>
    Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  return {
    schema: groupDefinition,
    keyFields: ['name', 'region', 'accountId'],
    idOf,
    create: (actor, definition) =>
      run(services, { ...actor, group: idOf(definition) }, 'CreateScheduleGroup', {
        Name: definition.name,
        Tags: tagsOf(definition),
      }),
    async update(actor, group, definition) {
      const input = { ResourceArn: groupArn(config, group), Tags: tagsOf(definition) };
      if (input.Tags.length > 0) await run(services, { ...actor, group }, 'TagResource', input);
    },
    delete: (actor, { id }) =>
      run(services, { ...actor, group: id }, 'DeleteScheduleGroup', { Name: nameOfKey(id) }),
  };
}

export function scheduleOperations(services: SchedulerContext): ResourceOperations<ScheduleDefinition> {
  const { config, broker } = services;
  const idOf = (definition: ScheduleDefinition): string =>
    scheduleKey(keyOf(config, definition.group ?? DEFAULT_GROUP, definition), definition.name);
  const change = (
    actor: Actor,
    id: string,
    operation: OperationName,
    definition?: ScheduleDefinition,
  ): Promise<unknown> => {
    const { group, name } = partsOfScheduleKey(id);
    const current = broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, id)?.value.settings;
    const members = definition && membersOf(definition, namespaceOf(config, group), current);
    return run(services, { ...actor, group }, operation, {
      ...members,
      Name: name,
      GroupName: nameOfKey(group),
    });
  };
  return {
    schema: scheduleDefinition,
    keyFields: ['name', 'group', 'region', 'accountId'],
    idOf,
    create: (actor, definition) => change(actor, idOf(definition), 'CreateSchedule', definition),
    update: (actor, id, definition) => change(actor, id, 'UpdateSchedule', definition),
    delete: (actor, { id }) => change(actor, id, 'DeleteSchedule'),
  };
}
