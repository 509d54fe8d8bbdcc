import { BrokerError } from '../../../../core/errors.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { creatorRegion, keyOf } from '../../shared/namespaces.ts';
import { onGroup } from '../access.ts';
import { groupArn } from '../../event-model/scheduler/names.ts';
import { findGroup, GROUP_KIND, type GroupRecord } from '../../event-model/scheduler/records.ts';
import { groupNames, readInput } from '../../event-model/scheduler/schedule-input.ts';
import { withTags } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

/** AWS's limit for one account, here for the whole broker. */
const GROUPS_MAX = 500;

export const createScheduleGroup: ServiceOperation = {
  name: 'CreateScheduleGroup',
  access: onGroup('manage', 'effects'),
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { broker, config, clock } = call.services;
      const { Name, ClientToken: token } = readInput(groupNames, call.input);
      const key = keyOf(config, Name);
      const value: GroupRecord = {
        createdAt: clock.now(),
        tags: withTags({}, call),
        token,
        ...creatorRegion(config),
      };
      const result = { ScheduleGroupArn: groupArn(config, key) };
      const existing = findGroup(broker.registry, key);
      if (token !== undefined && existing?.value.token === token) return result;
      if (existing !== undefined)
        throw new BrokerError('already-exists', `Schedule group ${Name} already exists.`);
      if (broker.registry.count(GROUP_KIND) >= GROUPS_MAX)
        throw new BrokerError(
          'limit',
          `The limit of ${GROUPS_MAX} schedule groups is reached. Delete some first.`,
        );
      await broker.change([{ do: 'put', kind: GROUP_KIND, key, value, expected: 0 }]);
      return result;
    }),
};
