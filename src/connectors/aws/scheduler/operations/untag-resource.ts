import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { textsOf } from '../../shared/calls/input.ts';
import { onGroup } from '../access.ts';
import { GROUP_KIND } from '../../event-model/scheduler/records.ts';
import { requireGroup, taggedGroup } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const untagResource: ServiceOperation = {
  name: 'UntagResource',
  access: onGroup('manage', 'effects', taggedGroup),
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { key, value, version } = requireGroup(call, taggedGroup(call));
      const removed = new Set(textsOf(call.input, 'TagKeys'));
      const tags = Object.fromEntries(Object.entries(value.tags).filter(([name]) => !removed.has(name)));
      await call.services.broker.change([
        { do: 'put', kind: GROUP_KIND, key, value: { ...value, tags }, expected: version },
      ]);
    }),
};
