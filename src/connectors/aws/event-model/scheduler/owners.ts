import type { ChannelName } from '../../../../core/channel-name.ts';
import { need, type Need, type Right } from '../../../kit/access/declarations.ts';
import type { RunAsUser } from '../../../kit/delivery/run-as-user.ts';
import type { Owned } from '../../shared/access/ownership.ts';
import type { AwsConfig } from '../../config/config.ts';
import { targetChannels, targetNeeds } from '../target-access.ts';
import type { TargetDescription } from '../target.ts';
import { namespaceOf } from '../../shared/namespaces.ts';
import { groupChannel, partsOfScheduleKey } from './names.ts';
import type { ScheduleRecord } from './records.ts';
import type { ScheduleSettings } from './schedule-input.ts';
import { sendingsOf } from './targets.ts';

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
