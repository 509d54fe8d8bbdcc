/** A policy document, or one of its statements. */
export type PolicyJson = Readonly<Record<string, unknown>>;

/** The parameters of AddPermission. */
export interface Permission {
  readonly label: string;
  readonly accounts: readonly string[];
  readonly actions: readonly string[];
}

/** The policy language allows a single statement in place of a list. */
export function statementsOf(policy: PolicyJson | undefined): readonly PolicyJson[] {
  const statements = policy?.['Statement'];
  const list: readonly unknown[] = Array.isArray(statements) ? statements : [statements];
  return list.filter((one): one is PolicyJson => typeof one === 'object' && one !== null);
}

/** The statement that AddPermission adds to the policy of the resource `arn`. */
export function allowStatement(service: 'SNS' | 'SQS', arn: string, permission: Permission): PolicyJson {
  return {
    Sid: permission.label,
    Effect: 'Allow',
    Principal: { AWS: oneOrMany(permission.accounts.map((account) => `arn:aws:iam::${account}:root`)) },
    Action: oneOrMany(permission.actions.map((action) => `${service}:${action}`)),
    Resource: arn,
  };
}

function oneOrMany(values: readonly string[]): string | readonly string[] | undefined {
  return values.length === 1 ? values[0] : values;
}

/** The statement of a queue's policy that lets a topic or a rule send to it. `resource` is the last part of the sender's ARN. */
export function senderStatement(service: 'sns' | 'events', resource: string): PolicyJson {
  return {
    Effect: 'Allow',
    Principal: { Service: `${service}.amazonaws.com` },
    Action: 'sqs:SendMessage',
    Resource: '*',
    Condition: { ArnLike: { 'aws:SourceArn': `arn:aws:${service}:*:*:${resource}` } },
  };
}
