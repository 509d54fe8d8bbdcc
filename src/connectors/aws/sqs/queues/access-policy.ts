import { keepingNumbers, stringifyExactJson } from '../../../../base/exact-json.ts';
import { invalidValue, missingParameter } from '../../shared/errors.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import { queueArn } from '../../shared/names.ts';
import type { AwsConfig } from '../../config/config.ts';
import {
  allowStatement,
  statementsOf,
  type Permission,
  type PolicyJson,
} from '../../shared/access/policy-statements.ts';
import { checkStatements } from './queue-attributes.ts';
import type { Queue } from './queue-registry.ts';

const LABEL = /^[A-Za-z0-9_-]{1,80}$/;

/** The policy language version that AddPermission writes. */
const VERSION = '2008-10-17';

/** Returns the queue's policy with a statement added. Throws InvalidParameterValue for a duplicate label. */
export function withStatement(config: AwsConfig, queue: Queue, permission: Permission): string {
  const { label } = permission;
  const arn = queueArn(config, queue.name);
  const policy = policyOf(queue);
  const statements = statementsOf(policy);
  if (statements.some((one) => one['Sid'] === label)) throw invalidValue(label, 'Label', 'Already exists.');
  checkStatements(statements.length + 1);
  const added = allowStatement('SQS', arn, permission);
  const base = policy ?? { Version: VERSION, Id: `${arn}/SQSDefaultPolicy` };
  return stringifyExactJson({ ...base, Statement: [...statements, added] });
}

/** Returns the policy without the statement, or '' if none remain. Throws InvalidParameterValue if absent. */
export function withoutStatement(queue: Queue, label: string): string {
  const policy = policyOf(queue);
  const statements = statementsOf(policy);
  const kept = statements.filter((one) => one['Sid'] !== label);
  if (kept.length === statements.length) throw invalidValue(label, 'Label', "can't find label.");
  return kept.length === 0 ? '' : stringifyExactJson({ ...policy, Statement: kept });
}

function policyOf({ record }: Queue): PolicyJson | undefined {
  const text = record.attributes['Policy'];
  return text === undefined ? undefined : keepingNumbers(JSON.parse(text) as PolicyJson, text);
}

export function readLabel(input: Input): string {
  const label = optionalText(input, 'Label');
  if (label === undefined || label === '') throw missingParameter('Label');
  if (!LABEL.test(label)) {
    throw invalidValue(
      label.slice(0, 200),
      'Label',
      'Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length.',
    );
  }
  return label;
}
