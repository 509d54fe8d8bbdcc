import { retryOnConflict } from '../../../../core/registry/conflicts.js';
import { textsOf } from '../../shared/calls/input.js';
import { onGroup } from '../access.js';
import { GROUP_KIND } from '../../event-model/scheduler/records.js';
import { requireGroup, taggedGroup } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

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
