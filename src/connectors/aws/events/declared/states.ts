// The states of EventBridge's resources. Each is built from a record, so that a stored one can be compared with a wanted one.
import { canonicalState, fingerprint } from '../../../kit/declared/states.ts';
import type { Definition } from '../../../kit/resources/resources.ts';
import type { AwsConfig } from '../../config/config.ts';
import { partsOfRuleKey } from '../../event-model/events/names.ts';
import type {
  ArchiveRecord,
  BusRecord,
  ConnectionRecord,
  DestinationRecord,
  RuleRecord,
  RuleTarget,
} from '../../event-model/events/records.ts';
import { parsedAttribute } from '../../shared/calls/conforming.ts';
import { configOfKey } from '../../shared/namespaces.ts';
import { declaredTarget } from './targets.ts';

/** The members of a target that `declaredTarget` shows. A client may have set others, such as `RoleArn`. */
const DECLARABLE: ReadonlySet<string> = new Set([
  'Id',
  'Arn',
  'Input',
  'InputPath',
  'InputTransformer',
  'SqsParameters',
  'RetryPolicy',
  'DeadLetterConfig',
  'HttpParameters',
]);

export function busState({
  settings,
  policy,
  tags,
}: Pick<BusRecord, 'settings' | 'policy' | 'tags'>): Definition {
  const { Description: description, ...others } = settings;
  return canonicalState({
    ...others,
    description: description === '' ? undefined : description,
    policy,
    tags,
  });
}

export function ruleState(config: AwsConfig, key: string, record: RuleRecord): Definition {
  const { bus } = partsOfRuleKey(key);
  const { pattern, schedule, state, description, roleArn, targets, tags } = record;
  const targetState = (target: RuleTarget): [string, object] => [
    target.Id,
    {
      ...Object.fromEntries(Object.entries(target).filter(([member]) => !DECLARABLE.has(member))),
      ...declaredTarget(configOfKey(config, bus), bus, target),
      id: undefined,
    },
  ];
  return canonicalState({
    pattern: pattern ? parsedAttribute(pattern) : undefined,
    schedule: schedule || undefined,
    enabled: state === 'ENABLED' || (state !== 'DISABLED' && state),
    description: description || undefined,
    roleArn,
    targets: Object.fromEntries(targets.map(targetState)),
    tags,
  });
}

export function archiveState({
  bus,
  pattern,
  retentionDays,
  description,
}: Omit<ArchiveRecord, 'createdAt'>): Definition {
  return canonicalState({
    bus,
    pattern: pattern ? parsedAttribute(pattern) : undefined,
    retentionDays,
    description: description || undefined,
  });
}

/** `connection` is undefined if it has been deleted. */
export function destinationState(
  key: string,
  record: DestinationRecord,
  connection: ConnectionRecord | undefined,
): Definition {
  const { endpoint: url, method, ratePerSecond, description } = record;
  return canonicalState({
    url,
    method,
    ratePerSecond,
    description: description || undefined,
    connection: record.connection === key ? undefined : record.connection,
    auth: connection?.auth && {
      type: connection.authorizationType,
      description: connection.description,
      parameters: fingerprint(JSON.stringify(canonicalState(connection.auth))),
    },
  });
}
