// In a definition, the policies of queues, topics and subscriptions may have a name wherever AWS wants an ARN.
import { keepingNumbers, stringifyExactJson } from '../../../base/exact-json.ts';
import { isJsonTooDeep, tryParseBoundedObject } from '../../../base/json-depth.ts';
import { prefixOfKey } from '../../kit/access/namespaces.ts';
import type { AwsConfig } from '../config/config.ts';
import { parsedAttribute } from '../shared/calls/conforming.ts';
import { configOfKey, keyOf, namespaceOf } from '../shared/namespaces.ts';

type Attributes = Readonly<Record<string, string>>;
type Service = 'sqs' | 'sns';

const POLICIES: ReadonlySet<string> = new Set(['Policy', 'RedrivePolicy', 'RedriveAllowPolicy']);
const OTHER_JSON: ReadonlySet<string> = new Set([
  'FilterPolicy',
  'DeliveryPolicy',
  'ArchivePolicy',
  'ReplayPolicy',
]);
const NAME = /^[\w.-]+$/;
const RULE_NAME = /^rule(\/[\w.-]+){1,2}$/;
const ARN = /^arn:[\w-]+:(sqs|sns|events):([\w-]+):(\d+):([\w./-]+)$/;

/** The resource whose attributes they are. */
export interface Holder {
  readonly config: AwsConfig;
  readonly service: Service;
  readonly key: string;
}

/** The service of the resource that a name stands for in this member of a policy. Undefined if the member has no ARNs. */
function serviceIn(member: string, own: Service, name: string): string | undefined {
  if (member.toLowerCase() === 'aws:sourcearn' && RULE_NAME.test(name)) return 'events';
  if (!NAME.test(name)) return undefined;
  if (member.toLowerCase() === 'aws:sourcearn') return own === 'sqs' ? 'sns' : undefined;
  if (member === 'deadLetterTargetArn' || member === 'sourceQueueArns') return 'sqs';
  return member === 'Resource' || member === 'NotResource' ? own : undefined;
}

/** Replaces the strings of a policy in place, and returns whether any has changed. The items of a list count as its member's values. */
function replaceStrings(
  holder: object,
  replace: (text: string, member: string) => string,
  listName = '',
): boolean {
  let hasChanged = false;
  for (const [key, value] of Object.entries(holder) as [string, unknown][]) {
    const member = Array.isArray(holder) ? listName : key;
    if (typeof value === 'object' && value !== null) {
      hasChanged = replaceStrings(value, replace, member) || hasChanged;
    } else if (typeof value === 'string') {
      const text = replace(value, member);
      hasChanged ||= text !== value;
      Reflect.set(holder, key, text);
    }
  }
  return hasChanged;
}

/** The attributes with an ARN for each name. A policy without names stays as it was written, and an invalid one is left to the operation. */
export function withArns({ config, service, key }: Holder, attributes: Attributes): Record<string, string> {
  const expand = (text: string): string => {
    const policy = keepingNumbers(tryParseBoundedObject(text), text);
    const { region, accountId } = namespaceOf(config, key);
    const arnOf = (name: string, member: string): string => {
      const named = serviceIn(member, service, name);
      return named === undefined ? name : `arn:aws:${named}:${region}:${accountId}:${name}`;
    };
    return policy !== undefined && replaceStrings(policy, arnOf) ? stringifyExactJson(policy) : text;
  };
  return Object.fromEntries(
    Object.entries(attributes).map(([name, value]) => [name, POLICIES.has(name) ? expand(value) : value]),
  );
}

/** Stored attributes for a resource's state: policies are values, with a name for each ARN that `withArns` could have made. */
export function withNames({ config, service, key }: Holder, attributes: Attributes): Record<string, unknown> {
  const nameOf = (arn: string, member: string): string => {
    const [, named, region, accountId, name = ''] = ARN.exec(arn) ?? [];
    if (named === undefined || serviceIn(member, service, name) !== named) return arn;
    return keyOf(configOfKey(config, key), '', { region, accountId }) === prefixOfKey(key) ? name : arn;
  };
  const read = (name: string, text: string): unknown => {
    // A stored policy may predate the limit on nesting.
    if (!(POLICIES.has(name) || OTHER_JSON.has(name)) || isJsonTooDeep(text)) return text;
    const policy = parsedAttribute(text);
    if (POLICIES.has(name) && typeof policy === 'object' && policy !== null) replaceStrings(policy, nameOf);
    return policy;
  };
  return Object.fromEntries(Object.entries(attributes).map(([name, text]) => [name, read(name, text)]));
}
