import type { Client } from '../../../../core/access/gatekeeper.ts';
import { need, type Need } from '../../../kit/access/declarations.ts';
import { isolationNeeds } from '../../shared/access/ownership.ts';
import type { AwsContext } from '../../shared/context.ts';
import { targetNeeds } from '../target-access.ts';
import { busChannel, partsOfRuleKey } from './names.ts';
import { ownedRule } from './owners.ts';
import { RULE_KIND, type RuleRecord } from './records.ts';

/** Whoever changes a rule needs the rights with which it delivers. */
export function ruleNeeds(
  { broker, config }: AwsContext,
  client: Client,
  key: string,
  isChange: boolean,
): readonly Need[] {
  const rule = broker.registry.get<RuleRecord>(RULE_KIND, key)?.value;
  return [
    need(isChange ? 'read' : 'any', 'queue', busChannel(partsOfRuleKey(key).bus)),
    ...isolationNeeds(client, rule && ownedRule(config, key, rule), isChange ? 'manage' : 'any'),
    ...(isChange ? targetNeeds(config, rule?.targets ?? []) : []),
  ];
}
