import { FILTERED_LIST } from '../../shared/access/requirements.ts';
import { isOwnKey, keyOf } from '../../shared/namespaces.ts';
import { DEFAULT_GROUP, groupChannel } from '../../event-model/scheduler/names.ts';
import { findGroup, GROUP_KIND } from '../../event-model/scheduler/records.ts';
import { listFilters, readInput } from '../../event-model/scheduler/schedule-input.ts';
import { groupSummary, readPage } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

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
        key.startsWith(prefix) && isOwnKey(config, key) && call.client.sees('queue', groupChannel(key)),
    });
    return { ScheduleGroups: items.map((entry) => groupSummary(config, entry)), NextToken: nextToken };
  },
};
