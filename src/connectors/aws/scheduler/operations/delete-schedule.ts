import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import { onSchedule } from '../access.ts';
import { SCHEDULE_KIND } from '../../event-model/scheduler/records.ts';
import { requireSchedule } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const deleteSchedule: ServiceOperation = {
  name: 'DeleteSchedule',
  access: onSchedule('manage', 'effects'),
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { key, version } = requireSchedule(call);
      await call.services.broker.change([{ do: 'remove', kind: SCHEDULE_KIND, key, expected: version }]);
    }),
};
