import type { OverviewSources } from '../../../src/ops/overview.ts';

/** Of a broker about which nobody asks. */
export const NO_SOURCES: OverviewSources = {
  stats: () => ({ resourceAlarm: undefined }),
  journal: {
    resourceAlarm: undefined,
    space: () => ({ usedBytes: 1, freeBytes: 2 }),
    stats: () => ({ entries: 0, bytes: 0, groups: 0, syncs: 0, commitMsMax: 0 }),
  },
  connectors: () => [],
  version: '1.2.3',
};
