import { onSchedule } from '../access.js';
import { requireSchedule, scheduleSummary } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const getSchedule: ServiceOperation = {
  name: 'GetSchedule',
  access: onSchedule('any', 'none'),
  run(call) {
    const entry = requireSchedule(call);
    return { ...scheduleSummary(call.services.config, entry), ...entry.value.settings };
  },
};
