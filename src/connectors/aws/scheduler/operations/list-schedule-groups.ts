import { FILTERED_LIST } from '../../shared/access/requirements.js';
import { isOwnKey, keyOf } from '../../shared/namespaces.js';
import { DEFAULT_GROUP, groupChannel } from '../../event-model/scheduler/names.js';
import { findGroup, GROUP_KIND } from '../../event-model/scheduler/records.js';
import { listFilters, readInput } from '../../event-model/scheduler/schedule-input.js';
import { groupSummary, readPage } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const listScheduleGroups: ServiceOperation = {
  name: 'ListScheduleGroups',
  access: FILTERED_LIST,
  run(call) {
    const { broker, config } = call.services;
    const prefix = keyOf(config, readInput(listFilters, call.input).NamePrefix);
    const stored = broker.registry.list(GROUP_KIND).map(({ key }) => key);
    const keys = [...new Set([keyOf(config, DEFAULT_GROUP), ...stored])].sort();
    const { items, nextToken } = readPage(call, {
      from: () => keys.flatMap((key) => findGroup(broker.registry, key) ?? []),
      keyOf: ({ key }) => key,
      includes: ({ key }) =>
        key.startsWith(prefix) &&
        isOwnKey(config, key) &&
        call.client?.sees('queue', groupChannel(key)) !== false,
    });
    return { ScheduleGroups: items.map((entry) => groupSummary(config, entry)), NextToken: nextToken };
  },
};
