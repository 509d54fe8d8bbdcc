import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../../../base/json-depth.js';
import { invalidSnsParameter } from '../../errors.js';
import { topicArn } from '../../names.js';
import type { AwsConfig } from '../../config.js';
import { AttributeFault } from '../attribute-fault.js';

const POLICY_BYTES_MAX = 30_720;
const STATEMENTS_MAX = 100;

type Json = Readonly<Record<string, unknown>>;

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

/** Validates a Policy, which is stored verbatim. Throws AttributeFault. */
export function readTopicPolicy(text: string): string {
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX)
    throw new AttributeFault('the policy is over the allowed size');
  if (isJsonTooDeep(text))
    throw new AttributeFault(`the policy is nested deeper than ${JSON_DEPTH_MAX} levels`);
  if (jsonMap(text) === undefined) throw new AttributeFault('failed to parse JSON.');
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
        Condition: { StringEquals: { 'AWS:SourceOwner': config.accountId } },
      },
    ],
  });
}

/** A policy with one more statement. Throws InvalidParameter. */
export function withPermission(
  policy: string,
  statement: {
    readonly label: string;
    readonly accounts: readonly string[];
    readonly actions: readonly string[];
    readonly arn: string;
  },
): string {
  const { label, accounts, actions, arn } = statement;
  const document = storedPolicy(policy);
  const statements = statementsOf(document);
  if (statements.some((one) => one['Sid'] === label)) throw invalidSnsParameter('Statement already exists');
  if (statements.length >= STATEMENTS_MAX) throw invalidSnsParameter('Policy Reason: too many statements');
  if (actions.some((action) => !SHARED_ACTIONS.has(action))) {
    throw invalidSnsParameter('Policy statement action out of service scope!');
  }
  const added = {
    Sid: label,
    Effect: 'Allow',
    Principal: { AWS: oneOrMany(accounts.map((account) => `arn:aws:iam::${account}:root`)) },
    Action: oneOrMany(actions.map((action) => `SNS:${action}`)),
    Resource: arn,
  };
  const text = JSON.stringify({ ...document, Statement: [...statements, added] });
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX) throw invalidSnsParameter('Policy Reason: too long');
  return text;
}

/** Returns the policy without the statement of that label. An unknown label is ignored. */
export function withoutPermission(policy: string, label: string): string {
  const document = storedPolicy(policy);
  const kept = statementsOf(document).filter((one) => one['Sid'] !== label);
  return JSON.stringify({ ...document, Statement: kept });
}

/** A stored policy may predate the limit on nesting. Treating it as empty would drop its statements. */
function storedPolicy(text: string): Json {
  if (isJsonTooDeep(text))
    throw invalidSnsParameter(`Policy Reason: nested deeper than ${JSON_DEPTH_MAX} levels`);
  return jsonMap(text) ?? {};
}

/** The policy language allows a single statement in place of a list. */
function statementsOf(document: Json): readonly Json[] {
  const statements = document['Statement'];
  const list: readonly unknown[] = Array.isArray(statements) ? statements : [statements];
  return list.filter((one): one is Json => typeof one === 'object' && one !== null);
}

function oneOrMany(values: readonly string[]): string | readonly string[] | undefined {
  return values.length === 1 ? values[0] : values;
}

/** Parses a JSON object. Returns undefined for any other text, or if it is nested too deeply. */
export function jsonMap(text: string): Json | undefined {
  if (isJsonTooDeep(text)) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Json) : undefined;
  } catch {
    return undefined;
  }
}
