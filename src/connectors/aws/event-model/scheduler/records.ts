import type { RegistryEntry, RegistryView } from '../../../../core/registry/types.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { TagTable } from '../events/records.ts';
import { DEFAULT_GROUP } from './names.ts';
import type { ScheduleSettings } from './schedule-input.ts';

/* The registry entries of Scheduler. Times are in Unix ms, except inside `settings`, which are as the API has them. */

export const SCHEDULE_KIND = 'aws.schedule';
/** The default group has an entry only once it has been tagged. */
export const GROUP_KIND = 'aws.schedule-group';
/** What a schedule or a scheduled rule has last fired. Only the engine writes these entries. */
export const PROGRESS_KIND = 'aws.schedule-progress';

export interface ScheduleRecord {
  readonly settings: ScheduleSettings;
  /** Who has set its target. */
  readonly owner?: string | undefined;
  readonly createdAt: number;
  readonly modifiedAt: number;
  /** See `Timetable.revision`. */
  readonly revision: string;
  /** When it was last enabled or got other times. Earlier recurring times do not fire. */
  readonly activeSince: number;
  /** The `ClientToken` of the call that created it. */
  readonly token?: string | undefined;
  /** The region that its creator signed for. Absent: not known, or not of interest. */
  readonly region?: string;
}

export interface GroupRecord {
  readonly createdAt: number;
  readonly tags: TagTable;
  readonly token?: string | undefined;
  readonly region?: string;
}

export interface ProgressRecord {
  readonly revision: string;
  /** The last scheduled time that has been handed over. */
  readonly time: number;
}

/** Every namespace has a default group, which is at version 0 until it is stored. */
export function findGroup(registry: RegistryView, key: string): RegistryEntry<GroupRecord> | undefined {
  const stored = registry.get<GroupRecord>(GROUP_KIND, key);
  if (stored !== undefined || nameOfKey(key) !== DEFAULT_GROUP) return stored;
  return { kind: GROUP_KIND, key, value: { createdAt: 0, tags: {} }, version: 0 };
}
