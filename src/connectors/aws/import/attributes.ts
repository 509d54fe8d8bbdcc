import { keepingNumbers, stringifyExactJson } from '../../../base/exact-json.ts';
import { tryParseJson } from '../../../base/json.ts';
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { QUEUE_ATTRIBUTES_BY_NAME } from '../config/queue-attribute-table.ts';
import { AwsError } from '../wire/error.ts';
import { fieldsOfPolicy, policyOfFields, type Field } from './delivery-policy.ts';

/** The SNS attributes that are neither text nor a policy, apart from those that SQS has too. */
const SNS_TYPES: ReadonlyMap<string, 'boolean' | 'number'> = new Map([
  ['FifoTopic', 'boolean'],
  ['RawMessageDelivery', 'boolean'],
  ['SignatureVersion', 'number'],
]);

/** A DeliveryPolicy with more fields is checked only as a whole. A valid one has at most 18. */
const POLICY_FIELDS_MAX = 50;

/** The reason why `check` rejects its input, or undefined if it accepts it. */
export function refusalOf(check: () => unknown): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof AwsError)) throw error;
    return error.message;
  }
}

/**
 * The attributes or tags that pass `check`, which is the validation of the operation that will get them. They are added one at a
 * time, so that a bad one does not take the others with it.
 */
export function accepted(
  given: Table,
  check: (values: ReadonlyMap<string, string>) => unknown,
  refused: (name: string, reason: string) => void,
): Record<string, unknown> {
  const texts = new Map<string, string>();
  const values: [string, unknown][] = [];
  for (const [name, written] of Object.entries(given)) {
    const textOf = (value: unknown): string => asText(value) ?? JSON.stringify(value);
    const refusalWith = (value: unknown): string | undefined =>
      refusalOf(() => check(new Map([...texts, [name, textOf(value)]])));
    const value =
      name === 'DeliveryPolicy' && isTable(written)
        ? acceptedPolicy(written, refusalWith, (field, reason) => refused(`${name}.${field}`, reason))
        : written;
    const reason = refusalWith(value);
    if (reason === undefined) {
      texts.set(name, textOf(value));
      values.push([name, value]);
    } else refused(name, reason);
  }
  return Object.fromEntries(values);
}

/** A DeliveryPolicy without the fields that are refused. If all are, it is returned whole, so that it gets one note. */
function acceptedPolicy(
  policy: Table,
  refusalWith: (policy: Table) => string | undefined,
  refused: (field: string, reason: string) => void,
): Table {
  const fields = fieldsOfPolicy(policy);
  if (fields.length > POLICY_FIELDS_MAX || refusalWith(policyOfFields(fields)) === undefined)
    return policyOfFields(fields);
  const kept: Field[] = [];
  const refusals = new Map<Field, string>();
  // A field may be valid only beside a later one, as a long minDelayTarget is beside its maxDelayTarget. So each gets a second try.
  for (const field of [...fields, ...fields]) {
    if (kept.includes(field)) continue;
    const reason = refusalWith(policyOfFields([...kept, field]));
    if (reason === undefined) kept.push(field);
    else refusals.set(field, reason);
  }
  if (kept.length === 0) return policyOfFields(fields);
  for (const [field, reason] of refusals) if (!kept.includes(field)) refused(field[0].join('.'), reason);
  return policyOfFields(kept);
}

/**
 * Attributes with plain values of their own types, and policies as maps. Attributes that others depend on come first. Those
 * without a value, and switches that are off by default and in the file, are left out.
 */
export function typedAttributes(given: Table): Table {
  const rank = (name: string): number => Number(!/^(FilterPolicy|Deduplication)Scope$/.test(name));
  return Object.fromEntries(
    Object.entries(given)
      .filter(([, value]) => value !== undefined && value !== null && asText(value) !== '')
      .map(([name, value]) => [name, typed(name, value)] as const)
      .filter(([name, value]) => value !== false || name === 'SqsManagedSseEnabled')
      .sort(([a], [b]) => rank(a) - rank(b)),
  );
}

function typed(name: string, value: unknown): unknown {
  const text = asText(value);
  if (text === undefined) return plainIfExact(value);
  const type = QUEUE_ATTRIBUTES_BY_NAME.get(name)?.type ?? SNS_TYPES.get(name);
  if (type === 'boolean') return asBoolean(value) ?? text;
  if (type === 'number') return asNumber(value) ?? text;
  return name.endsWith('Policy') ? plainIfExact(keepingNumbers(tryParseJson(text), text) ?? text) : text;
}

/** Plain values, or JSON text if they would change a number. */
function plainIfExact(value: unknown): unknown {
  const text = stringifyExactJson(value);
  return text === JSON.stringify(value) ? JSON.parse(text) : text;
}
