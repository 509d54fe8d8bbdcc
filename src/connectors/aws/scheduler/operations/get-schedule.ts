import { onSchedule } from '../access.ts';
import { requireSchedule, scheduleSummary } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const getSchedule: ServiceOperation = {
  name: 'GetSchedule',
  access: onSchedule('any', 'none'),
  run(call) {
    const entry = requireSchedule(call);
    return { ...scheduleSummary(call.services.config, entry), ...entry.value.settings };
  },
};
