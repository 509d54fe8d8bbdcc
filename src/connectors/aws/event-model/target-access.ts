import { need, type Need } from '../../kit/access/declarations.ts';
import type { Owned } from '../shared/access/ownership.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { topicResource } from '../shared/access/requirements.ts';
import type { AwsConfig } from '../config/config.ts';
import { SQS_PREFIX } from '../shared/names.ts';
import { busChannel, destinationResource } from './events/names.ts';
import { destinationOf, type Destination, type TargetDescription } from './target.ts';

/** A destination's name in access rules and traces. Undefined for a function, and for a service that Polymq lacks. */
export function channelOf({ kind, key }: Destination): ChannelName | undefined {
  if (kind === 'queue') return (SQS_PREFIX + key) as ChannelName;
  if (kind === 'topic') return topicResource(key);
  if (kind === 'api-destination') return destinationResource(key);
  return kind === 'bus' ? busChannel(key) : undefined;
}

/** Write on each target and on its dead-letter queue. */
export function targetNeeds(config: AwsConfig, targets: readonly TargetDescription[]): readonly Need[] {
  return targets
    .flatMap(({ Arn, DeadLetterConfig }) => [Arn, DeadLetterConfig?.Arn ?? ''])
    .flatMap((arn) => channelOf(destinationOf(config, arn)) ?? [])
    .map((channel) => need('write', 'queue', channel));
}

export function targetChannels(config: AwsConfig, targets: readonly TargetDescription[]): Owned['targets'] {
  return targets.map(({ Arn }) => channelOf(destinationOf(config, Arn)));
}

/** Whether one of `targets` has a pair of ARN and dead-letter queue that none of those `before` had. */
export function hasNewDestination(
  targets: readonly TargetDescription[],
  before: readonly TargetDescription[],
): boolean {
  return targets.some(
    ({ Arn, DeadLetterConfig }) =>
      !before.some((one) => one.Arn === Arn && one.DeadLetterConfig?.Arn === DeadLetterConfig?.Arn),
  );
}
