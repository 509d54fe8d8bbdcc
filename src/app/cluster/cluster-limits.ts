import type { CoreLimits } from '../../core/core-context.ts';
import { coreLimits } from '../core-limits.ts';
import type { Config } from '../settings.ts';

/** Replay fetches each commit as a separate stream message. A thousand take about a third of a second. */
const CHECKPOINT_EVERY_COMMITS = 1_000;

/** The core's limits for any partition in NATS. */
export function clusterLimits(config: Config): Partial<CoreLimits> {
  return { ...coreLimits(config), checkpointEveryCommits: CHECKPOINT_EVERY_COMMITS };
}
