import { need, type Need, type Right } from '../../../kit/access/declarations.ts';
import type { RunAsUser } from '../../../kit/delivery/run-as-user.ts';
import type { Owned } from '../../shared/access/ownership.ts';
import type { AwsConfig } from '../../config/config.ts';
import { busChannel, connectionResource, destinationResource, partsOfRuleKey } from './names.ts';
import type { DestinationRecord, ReplayRecord, RuleRecord } from './records.ts';
import { targetChannels, targetNeeds } from '../target-access.ts';

export function busNeed(right: Right, bus: string): Need {
  return need(right, 'queue', busChannel(bus));
}

/** A rule reads its bus and writes to its targets. */
export function ruleRunAs(config: AwsConfig, key: string, { owner, targets }: RuleRecord): RunAsUser {
  return { owner, needs: [busNeed('read', partsOfRuleKey(key).bus), ...targetNeeds(config, targets)] };
}

export function ownedRule(config: AwsConfig, key: string, { owner, targets }: RuleRecord): Owned {
  return { owner, targets: targetChannels(config, targets), parent: busChannel(partsOfRuleKey(key).bus) };
}

/** Delivering needs some right to the destination, and Write on its connection. Only creating or changing it needs Manage. */
export function destinationRunAs(key: string, { owner, connection }: DestinationRecord): RunAsUser {
  return {
    owner,
    needs: [
      need('any', 'queue', destinationResource(key)),
      need('write', 'queue', connectionResource(connection)),
    ],
  };
}

export function replayRunAs({ owner, bus }: ReplayRecord): RunAsUser {
  return { owner, needs: [busNeed('write', bus)] };
}
