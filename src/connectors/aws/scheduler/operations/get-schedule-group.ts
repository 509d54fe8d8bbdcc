import { keyOf } from '../../shared/namespaces.js';
import { onGroup } from '../access.js';
import { groupNames, readInput } from '../../event-model/scheduler/schedule-input.js';
import { groupSummary, requireGroup } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const getScheduleGroup: ServiceOperation = {
  name: 'GetScheduleGroup',
  access: onGroup('any', 'none'),
  run(call) {
    const { config } = call.services;
    return groupSummary(config, requireGroup(call, keyOf(config, readInput(groupNames, call.input).Name)));
  },
};
