import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import { closestName } from '../../../input/files/suggest.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { ageMs, DURATION_MS_MAX, integerOf, OVERFLOW_VALUES } from './queue-arguments.ts';
import { isArgumentOf } from './queue-type.ts';
import type { PolicyDefinition, PolicyValue, QueueType } from '../model/types.ts';
import type { RabbitMqRules } from '../rabbitmq-versions.ts';
import { DELAYED_RETRY_TYPES } from './delayed-retry.ts';
import { GROUP_MODES, isHeaderName } from './message-groups.ts';

interface Setting {
  /** Ends the sentence "… is not a valid". */
  readonly what: string;
  readonly isValid: (value: unknown) => boolean;
  /** Which value applies when a queue argument differs. Between two policies, `argument` lets the operator's win. */
  readonly merge: 'smaller' | 'argument';
  /** Between two policies, the larger value applies, because it is a minimum. */
  readonly isMinimum?: true;
  /** Whether an operator may set it. */
  readonly operator?: true;
  /**
   * The queue types that do not support this key, for keys that have no matching queue argument.
   */
  readonly notFor?: readonly QueueType[];
  /** For a key that only some versions of RabbitMQ have. */
  readonly existsIn?: (rules: RabbitMqRules) => boolean;
}

const isText = (value: unknown): boolean => typeof value === 'string';
const isListOfTexts = (value: unknown): boolean => Array.isArray(value) && value.every(isText);
const atLeast =
  (min: number, max = Number.MAX_SAFE_INTEGER) =>
  (value: unknown): boolean =>
    typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max;
const oneOf =
  (...values: readonly string[]) =>
  (value: unknown): boolean =>
    typeof value === 'string' && values.includes(value);

const bound = (what: string, isValid: Setting['isValid']): Setting => ({ what, isValid, merge: 'smaller' });
const operatorBound = (what: string, isValid: Setting['isValid']): Setting => ({
  ...bound(what, isValid),
  operator: true,
});
const choice = (what: string, isValid: Setting['isValid']): Setting => ({ what, isValid, merge: 'argument' });
const operatorChoice = (what: string, isValid: Setting['isValid']): Setting => ({
  ...choice(what, isValid),
  operator: true,
});
const mirroring = (what: string, isValid: Setting['isValid']): Setting => ({
  ...operatorChoice(what, isValid),
  notFor: ['quorum', 'stream'],
});

/** The policy keys of RabbitMQ 3 and 4 without plug-ins, and those for message groups. `IgnoredSettings` knows which of them have no effect. */
const SETTINGS: Readonly<Record<string, Setting>> = {
  'alternate-exchange': choice('alternate exchange name', isText),
  'consumer-disconnected-timeout': {
    ...bound('consumer disconnected timeout', atLeast(0)),
    existsIn: (rules) => rules.hasDisconnectedTimeout,
  },
  'consumer-timeout': bound('consumer timeout', atLeast(0)),
  'dead-letter-exchange': choice('dead letter exchange name', isText),
  'dead-letter-routing-key': choice('dead letter routing key', isText),
  'dead-letter-strategy': choice('dead letter strategy', oneOf('at-most-once', 'at-least-once')),
  'delayed-retry-max': operatorBound('delayed retry maximum delay', atLeast(1)),
  'delayed-retry-min': { ...operatorBound('delayed retry minimum delay', atLeast(1)), isMinimum: true },
  'delayed-retry-type': operatorChoice('delayed retry type', oneOf(...DELAYED_RETRY_TYPES)),
  'delivery-limit': operatorBound('delivery limit', Number.isSafeInteger),
  expires: operatorBound('queue expiry', atLeast(1, DURATION_MS_MAX)),
  'group-header': choice('header name', isHeaderName),
  'group-mode': choice("group mode. Use 'ordered' or 'fair'", oneOf(...GROUP_MODES)),
  'ha-mode': mirroring('ha-mode value', oneOf('all', 'exactly', 'nodes')),
  'ha-params': mirroring('ha-params value', (value) => atLeast(1)(value) || isListOfTexts(value)),
  'ha-promote-on-failure': mirroring('ha-promote-on-failure value', oneOf('always', 'when-synced')),
  'ha-promote-on-shutdown': mirroring('ha-promote-on-shutdown value', oneOf('always', 'when-synced')),
  'ha-sync-batch-size': mirroring('ha-sync-batch-size value', atLeast(1)),
  'ha-sync-mode': mirroring('ha-sync-mode value', oneOf('automatic', 'manual')),
  'initial-cluster-size': choice('cluster size', atLeast(0)),
  'max-age': bound('max age', (value) => typeof value === 'string' && ageMs(value) !== undefined),
  'max-in-memory-bytes': operatorBound('maximum memory in bytes', atLeast(0)),
  'max-in-memory-length': operatorBound('maximum memory in length', atLeast(0)),
  'max-length': operatorBound('maximum length', atLeast(0)),
  'max-length-bytes': operatorBound('maximum length in bytes', atLeast(0)),
  'message-ttl': operatorBound('message TTL', atLeast(0, DURATION_MS_MAX)),
  overflow: operatorChoice('overflow value', oneOf(...OVERFLOW_VALUES)),
  'queue-leader-locator': choice('queue leader locator', isText),
  'queue-master-locator': operatorChoice('queue master locator', isText),
  'queue-mode': choice('queue-mode value', oneOf('default', 'lazy')),
  'queue-version': operatorChoice('queue version', (value) => value === 1 || value === 2),
  'stream-filter-size-bytes': choice('filter size', atLeast(16, 255)),
  'stream-max-segment-size-bytes': choice('segment size', atLeast(0)),
  'target-group-size': operatorChoice('group size', atLeast(1)),
};

const settingOf = (key: string): Setting | undefined =>
  Object.hasOwn(SETTINGS, key) ? SETTINGS[key] : undefined;

const keysOf = (rules: RabbitMqRules): string[] =>
  Object.keys(SETTINGS).filter((key) => settingOf(key)?.existsIn?.(rules) !== false);

/** Whether a key is neither known nor a misspelling of a known one. Such keys belong to plug-ins or to newer versions of RabbitMQ. */
export function isPluginKey(key: string, rules: RabbitMqRules): boolean {
  const known = keysOf(rules);
  return !known.includes(key) && closestName(key, known) === undefined;
}

/** What is wrong with a definition, in RabbitMQ's words; undefined when nothing is. */
export function definitionProblem(
  definition: Readonly<Record<string, unknown>>,
  operator: boolean,
  rules: RabbitMqRules,
): string | undefined {
  const entries = Object.entries(definition);
  if (entries.length === 0) return 'no policy provided';
  const unknown = entries.filter(([key]) => {
    const setting = settingOf(key);
    return (
      setting === undefined || setting.existsIn?.(rules) === false || (operator && setting.operator !== true)
    );
  });
  if (unknown.length > 0) {
    const shown = unknown.map(([key, value]) => `{${erlangTerm(key)},${erlangTerm(value)}}`);
    const isFederation = unknown.some(([key]) => key.startsWith('federation-'));
    const advice = isFederation ? '. Polymq does not support federation. Use a shovel instead' : '';
    return `[${shown.join(',')}] are not recognised policy settings${advice}`;
  }
  for (const [key, value] of entries) {
    const { what, isValid } = settingOf(key) as Setting;
    if (!isValid(value)) return `${erlangTerm(value)} is not a valid ${what}`;
  }
  if ('group-header' in definition && !('group-mode' in definition))
    return 'group-header has no effect without group-mode';
  return delayedRetryProblem(definition as PolicyDefinition);
}

function delayedRetryProblem(definition: PolicyDefinition): string | undefined {
  const {
    'delayed-retry-type': type = 'disabled',
    'delayed-retry-min': min,
    'delayed-retry-max': max,
  } = definition;
  if (min === undefined)
    return type === 'disabled'
      ? undefined
      : `delayed-retry-min is required when delayed-retry-type is ${String(type)}`;
  return max !== undefined && Number(max) < Number(min)
    ? `delayed-retry-max (${String(max)}) must not be smaller than delayed-retry-min (${String(min)})`
    : undefined;
}

/** How RabbitMQ shows a JSON value in its texts. */
export function erlangTerm(value: unknown): string {
  return typeof value === 'string' ? `<<"${value}">>` : JSON.stringify(value);
}

/**
 * Whether a policy applies to a queue type. It does not if it has any key that the type does not
 * support.
 */
export function appliesToType(definition: PolicyDefinition, type: QueueType): boolean {
  return Object.keys(definition).every(
    (key) => settingOf(key)?.notFor?.includes(type) !== true && isArgumentOf(type, `x-${key}`),
  );
}

/** Merges a user's and an operator's policy. Of two limits the smaller applies; otherwise the operator's value does. */
export function mergedDefinition(user: PolicyDefinition, operator: PolicyDefinition): PolicyDefinition {
  const merged: Record<string, PolicyValue> = { ...operator };
  for (const [key, value] of Object.entries(user)) {
    const other = merged[key];
    const setting = settingOf(key);
    if (other === undefined) merged[key] = value;
    else if (setting?.isMinimum === true) merged[key] = Math.max(Number(value), Number(other));
    else if (setting?.merge === 'smaller') merged[key] = smaller(key, value, other);
  }
  return merged;
}

/** A negative number means no limit. */
function smaller(key: string, a: PolicyValue, b: PolicyValue): PolicyValue {
  const size = (value: PolicyValue): number => {
    const number = key === 'max-age' && typeof value === 'string' ? (ageMs(value) ?? -1) : Number(value);
    return number < 0 ? Infinity : number;
  };
  return size(b) < size(a) ? b : a;
}

/**
 * Merges a queue's declared arguments with its policies. Of two limits the smaller applies;
 * otherwise the argument wins.
 */
export function effectiveArguments(declared: FieldTable, definition: PolicyDefinition): FieldTable {
  const keys = Object.keys(definition).filter(
    (key) => settingOf(key) !== undefined && !key.startsWith('ha-'),
  );
  if (keys.length === 0) return declared;
  const table = new Map(declared);
  for (const key of keys) {
    const value = definition[key] as PolicyValue;
    const argument = declared.get(`x-${key}`);
    if (argument === undefined) {
      table.set(`x-${key}`, fieldOf(value));
    } else if (settingOf(key)?.merge === 'smaller') {
      table.set(`x-${key}`, fieldOf(smaller(key, plain(argument) ?? value, value)));
    }
  }
  // A dead-letter routing key has no effect without an exchange. A policy may set it for those
  // queues that have one.
  if (!table.has('x-dead-letter-exchange')) table.delete('x-dead-letter-routing-key');
  return table;
}

function fieldOf(value: PolicyValue): FieldValue {
  switch (typeof value) {
    case 'number':
      return { tag: 'l', value: BigInt(value) };
    case 'string':
      return { tag: 'S', value: ownedCopy(Buffer.from(value)) };
    default:
      return { tag: 'A', value: value.map(fieldOf) };
  }
}

function plain(field: FieldValue): PolicyValue | undefined {
  return field.tag === 'S' ? Buffer.from(field.value).toString('utf8') : integerOf(field);
}
