import type { ChannelName } from '../../../../core/channel-name.js';
import { need, type Need, type Right } from '../../../kit/access/declarations.js';
import type { RunAsUser } from '../../../kit/delivery/run-as-user.js';
import type { Owned } from '../../shared/access/ownership.js';
import type { AwsConfig } from '../../config/config.js';
import { targetChannels, targetNeeds } from '../target-access.js';
import type { TargetDescription } from '../target.js';
import { namespaceOf } from '../../shared/namespaces.js';
import { groupChannel, partsOfScheduleKey } from './names.js';
import type { ScheduleRecord } from './records.js';
import type { ScheduleSettings } from './schedule-input.js';
import { sendingsOf } from './targets.js';

/** Everyone who creates schedules in a group manages it, so only an administrator may override a schedule's owner. */
const ADMINISTRATION = 'polymq.admin' as ChannelName;

export function groupNeed(right: Right, group: string): Need {
  return need(right, 'queue', groupChannel(group));
}

export function scheduleTargets(
  config: AwsConfig,
  key: string,
  { Target }: ScheduleSettings,
): readonly TargetDescription[] {
  return sendingsOf(Target, namespaceOf(config, key)).map(({ target }) => target);
}

/** Firing needs some right to the group, and Write on the targets. Only creating or changing the schedule needs Manage on the group. */
export function scheduleRunAs(
  config: AwsConfig,
  key: string,
  { owner, settings }: ScheduleRecord,
): RunAsUser {
  if (owner === undefined) return { owner, needs: [] };
  const onTargets = targetNeeds(config, scheduleTargets(config, key, settings));
  return { owner, needs: [groupNeed('any', partsOfScheduleKey(key).group), ...onTargets] };
}

export function ownedSchedule(config: AwsConfig, key: string, { owner, settings }: ScheduleRecord): Owned {
  return {
    owner,
    targets: targetChannels(config, scheduleTargets(config, key, settings)),
    parent: ADMINISTRATION,
  };
}
