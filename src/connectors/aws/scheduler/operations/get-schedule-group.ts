import { keyOf } from '../../shared/namespaces.ts';
import { onGroup } from '../access.ts';
import { groupNames, readInput } from '../../event-model/scheduler/schedule-input.ts';
import { groupSummary, requireGroup } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const getScheduleGroup: ServiceOperation = {
  name: 'GetScheduleGroup',
  access: onGroup('any', 'none'),
  run(call) {
    const { config } = call.services;
    return groupSummary(config, requireGroup(call, keyOf(config, readInput(groupNames, call.input).Name)));
  },
};
