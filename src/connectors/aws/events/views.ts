import { PLAIN_VIEW } from '../../../core/ports/observer.js';
import type { ChannelHooks } from '../../kit/core-hooks.js';
import { ARCHIVE_PREFIX, BUS_PREFIX } from './names.js';

const HOOKS: ChannelHooks = {
  view: {
    ...PLAIN_VIEW,
    transitOf: () => 'internal',
    deliveryLimitTerm: 'MaximumRetryAttempts',
    groupTerm: 'target',
  },
  guaranteesOf: () => ({ ordered: false, exactlyOnce: false }),
};

/** How buses and archives appear in traces, waits and faults. */
export const EVENT_CHANNELS: Readonly<Record<string, ChannelHooks>> = {
  [BUS_PREFIX]: HOOKS,
  [ARCHIVE_PREFIX]: HOOKS,
};
