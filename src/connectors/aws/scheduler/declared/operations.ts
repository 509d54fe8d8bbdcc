import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { ClearedFields } from '../../../kit/resources/cleared-fields.ts';
import type { Actor } from '../../../kit/resources/resources.ts';
import { keyOf, namespaceOf } from '../../shared/namespaces.ts';
import { servicesOfKey } from '../../shared/calls/in-process-call.ts';
import type { Input } from '../../shared/calls/input.ts';
import {
  DEFAULT_GROUP,
  groupArn,
  partsOfScheduleKey,
  scheduleKey,
} from '../../event-model/scheduler/names.ts';
import { findGroup, SCHEDULE_KIND, type ScheduleRecord } from '../../event-model/scheduler/records.ts';
import type { Scheduler } from '../scheduler.ts';
import { membersOf, scheduleState, withoutCleared } from './definitions.ts';
import {
  groupDefinition,
  scheduleDefinition,
  type GroupDefinition,
  type ScheduleDefinition,
} from '../../config/scheduler-schema.ts';
import { runServiceOperation } from '../../event-model/checked-calls.ts';
import type { AwsContext } from '../../shared/context.ts';
import { isSameState } from '../../../kit/declared/states.ts';
import { readSettings } from '../../event-model/scheduler/schedule-input.ts';
import {
  keepsOwner,
  onlyIfEmpty,
  stillInUse,
  type ConformingOperations,
} from '../../shared/calls/conforming.ts';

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

export function groupOperations(services: SchedulerContext): ConformingOperations<GroupDefinition> {
  const { broker, config } = services;
  const idOf = (group: GroupDefinition): string => keyOf(config, group.name, group);
  const tagsOf = ({ tags = {} }: GroupDefinition): object[] =>
    Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  const conform = async (actor: Actor, group: string, definition: GroupDefinition): Promise<void> => {
    const { tags = {} } = definition;
    const current = findGroup(broker.registry, group)?.value.tags ?? {};
    const ResourceArn = groupArn(config, group);
    const TagKeys = Object.keys(current).filter((key) => !Object.hasOwn(tags, key));
    if (TagKeys.length > 0)
      await run(services, { ...actor, group }, 'UntagResource', { ResourceArn, TagKeys });
    if (Object.entries(tags).some(([key, value]) => current[key] !== value))
      await run(services, { ...actor, group }, 'TagResource', { ResourceArn, Tags: tagsOf(definition) });
  };
  return {
    schema: groupDefinition,
    keyFields: ['name', 'region', 'accountId'],
    idOf,
    create: (actor, definition) =>
      run(services, { ...actor, group: idOf(definition) }, 'CreateScheduleGroup', {
        Name: definition.name,
        Tags: tagsOf(definition),
      }),
    async update(actor, group, definition, cleared) {
      const ResourceArn = groupArn(config, group);
      const TagKeys = cleared.namesIn('tags');
      if (TagKeys.length > 0)
        await run(services, { ...actor, group }, 'UntagResource', { ResourceArn, TagKeys });
      const input = { ResourceArn, Tags: tagsOf(definition) };
      if (input.Tags.length > 0) await run(services, { ...actor, group }, 'TagResource', input);
    },
    delete: (actor, { id }) =>
      run(services, { ...actor, group: id }, 'DeleteScheduleGroup', { Name: nameOfKey(id) }),
    mayAlsoDelete: ({ id }) =>
      Array.from(broker.registry.scan(SCHEDULE_KIND, '', scheduleKey(id, '')), ({ key }) => ({
        kind: 'scheduler-schedule',
        id: key,
      })),
    conform,
    async remove(actor, id, ifEmpty) {
      const name = nameOfKey(id);
      if (name === DEFAULT_GROUP) return conform(actor, id, { name });
      const [schedule] = broker.registry.scan(SCHEDULE_KIND, '', scheduleKey(id, ''));
      if (ifEmpty && schedule !== undefined) throw stillInUse(`schedule group '${id}'`, 'schedules');
      const deletion = onlyIfEmpty(
        (await services.scheduler()).operations.DeleteScheduleGroup,
        () => ifEmpty,
      );
      return runServiceOperation(servicesOfKey(services, id), actor, deletion, { Name: name });
    },
  };
}

export function scheduleOperations(services: SchedulerContext): ConformingOperations<ScheduleDefinition> {
  const { config, broker } = services;
  const idOf = (definition: ScheduleDefinition): string =>
    scheduleKey(keyOf(config, definition.group ?? DEFAULT_GROUP, definition), definition.name);
  const change = (
    actor: Actor,
    id: string,
    operation: OperationName,
    {
      definition,
      cleared = ClearedFields.NONE,
    }: { definition?: ScheduleDefinition; cleared?: ClearedFields } = {},
  ): Promise<unknown> => {
    const { group, name } = partsOfScheduleKey(id);
    const current = broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, id)?.value.settings;
    const members =
      definition &&
      membersOf(definition, namespaceOf(config, group), current && withoutCleared(current, cleared));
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
    create: (actor, definition) => change(actor, idOf(definition), 'CreateSchedule', { definition }),
    update: (actor, id, definition, cleared) => change(actor, id, 'UpdateSchedule', { definition, cleared }),
    async conform(actor, id, definition) {
      const { group, name } = partsOfScheduleKey(id);
      const current = broker.registry.get<ScheduleRecord>(SCHEDULE_KIND, id)?.value;
      const members = membersOf(definition, namespaceOf(config, group));
      const wanted = scheduleState(config, group, readSettings(members));
      const isSame =
        current !== undefined && isSameState(wanted, scheduleState(config, group, current.settings));
      if (isSame && keepsOwner(actor, current.owner)) return;
      const input = { ...members, Name: name, GroupName: nameOfKey(group) };
      await run(services, { ...actor, group }, 'UpdateSchedule', input);
    },
    delete: (actor, { id }) => change(actor, id, 'DeleteSchedule'),
  };
}
