import { retryOnConflict } from '../../../../core/registry/conflicts.js';
import { onSchedule } from '../access.js';
import { SCHEDULE_KIND } from '../../event-model/scheduler/records.js';
import { requireSchedule } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const deleteSchedule: ServiceOperation = {
  name: 'DeleteSchedule',
  access: onSchedule('manage', 'effects'),
  run: (call) =>
    retryOnConflict(call.services.broker, async () => {
      const { key, version } = requireSchedule(call);
      await call.services.broker.change([{ do: 'remove', kind: SCHEDULE_KIND, key, expected: version }]);
    }),
};
