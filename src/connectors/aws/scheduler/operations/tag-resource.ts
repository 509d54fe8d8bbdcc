import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { onGroup } from '../access.ts';
import { GROUP_KIND } from '../../event-model/scheduler/records.ts';
import { requireGroup, taggedGroup, withTags } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const tagResource: ServiceOperation = {
  name: 'TagResource',
  access: onGroup('manage', 'effects', taggedGroup),
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { key, value, version } = requireGroup(call, taggedGroup(call));
      const tags = withTags(value.tags, call);
      await call.services.broker.change([
        { do: 'put', kind: GROUP_KIND, key, value: { ...value, tags }, expected: version },
      ]);
    }),
};
