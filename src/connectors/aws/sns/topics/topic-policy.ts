import { keepingNumbers, stringifyExactJson } from '../../../../base/exact-json.ts';
import { isJsonTooDeep, JSON_DEPTH_MAX, tryParseBoundedObject } from '../../../../base/json-depth.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { topicArn } from '../../shared/names.ts';
import { namespaceOf } from '../../shared/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import {
  allowStatement,
  statementsOf,
  type Permission,
  type PolicyJson,
} from '../../shared/access/policy-statements.ts';
import { AttributeError } from '../attribute-error.ts';

const POLICY_BYTES_MAX = 30_720;
const STATEMENTS_MAX = 100;

/** What the owner of a topic may do, and what AddPermission can allow others. */
const ACTIONS = [
  'GetTopicAttributes',
  'SetTopicAttributes',
  'AddPermission',
  'RemovePermission',
  'DeleteTopic',
  'Subscribe',
  'ListSubscriptionsByTopic',
  'Publish',
] as const;
const SHARED_ACTIONS: ReadonlySet<string> = new Set([...ACTIONS, 'Receive']);

/** Validates a Policy, which is stored verbatim. Throws AttributeError. */
export function readTopicPolicy(text: string): string {
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX)
    throw new AttributeError('the policy is over the allowed size');
  if (isJsonTooDeep(text))
    throw new AttributeError(`the policy is nested deeper than ${JSON_DEPTH_MAX} levels`);
  if (tryParseBoundedObject(text) === undefined) throw new AttributeError('failed to parse JSON.');
  return text;
}

/** A topic's default policy, which allows its owner everything. */
export function defaultTopicPolicy(config: AwsConfig, name: string): string {
  return JSON.stringify({
    Version: '2008-10-17',
    Id: '__default_policy_ID',
    Statement: [
      {
        Sid: '__default_statement_ID',
        Effect: 'Allow',
        Principal: { AWS: '*' },
        Action: ACTIONS.map((action) => `SNS:${action}`),
        Resource: topicArn(config, name),
        Condition: { StringEquals: { 'AWS:SourceOwner': namespaceOf(config, name).accountId } },
      },
    ],
  });
}

/** A policy with one more statement. Throws InvalidParameter. */
export function withPermission(policy: string, permission: Permission, arn: string): string {
  const { label, actions } = permission;
  const document = storedPolicy(policy);
  const statements = statementsOf(document);
  if (statements.some((one) => one['Sid'] === label)) throw invalidSnsParameter('Statement already exists');
  if (statements.length >= STATEMENTS_MAX) throw invalidSnsParameter('Policy Reason: too many statements');
  if (actions.some((action) => !SHARED_ACTIONS.has(action))) {
    throw invalidSnsParameter('Policy statement action out of service scope!');
  }
  const added = allowStatement('SNS', arn, permission);
  const text = stringifyExactJson({ ...document, Statement: [...statements, added] });
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX) throw invalidSnsParameter('Policy Reason: too long');
  return text;
}

/** Returns the policy without the statement of that label. An unknown label is ignored. */
export function withoutPermission(policy: string, label: string): string {
  const document = storedPolicy(policy);
  const kept = statementsOf(document).filter((one) => one['Sid'] !== label);
  return stringifyExactJson({ ...document, Statement: kept });
}

/** A stored policy may predate the limit on nesting. Treating it as empty would drop its statements. */
function storedPolicy(text: string): PolicyJson {
  if (isJsonTooDeep(text))
    throw invalidSnsParameter(`Policy Reason: nested deeper than ${JSON_DEPTH_MAX} levels`);
  return keepingNumbers(tryParseBoundedObject(text), text) ?? {};
}
