// Reads an SNS DeliveryPolicy as templates write it.
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';

/** The deepest field is `http.defaultHealthyRetryPolicy.numRetries`. */
const DEPTH_MAX = 3;

/** A field that holds no further fields, with the keys that lead to it. */
export type Field = readonly [path: readonly string[], value: unknown];

/** The policy's fields with the types that SNS's API wants. CloudFormation passes parameters as text, and the CDK writes choices in capitals. */
export function fieldsOfPolicy(policy: Table, above: readonly string[] = []): readonly Field[] {
  return Object.entries(policy).flatMap(([key, value]): readonly Field[] => {
    const path = [...above, key];
    if (value === undefined || value === null) return [];
    const isGroup = isTable(value) && Object.keys(value).length > 0 && path.length < DEPTH_MAX;
    return isGroup ? fieldsOfPolicy(value, path) : [[path, typed(key, value)]];
  });
}

export function policyOfFields(fields: readonly Field[]): Table {
  const groups = Map.groupBy(fields, ([[key = '']]) => key);
  return Object.fromEntries(
    Array.from(groups, ([key, members]) => {
      const own = members.find(([path]) => path.length === 1);
      return [key, own ? own[1] : policyOfFields(members.map(([path, value]) => [path.slice(1), value]))];
    }),
  );
}

function typed(key: string, value: unknown): unknown {
  if (key === 'backoffFunction') return asText(value)?.toLowerCase() ?? value;
  if (/^(num|min|max)[A-Z]/.test(key)) return asNumber(value) ?? value;
  return key === 'disableSubscriptionOverrides' ? (asBoolean(value) ?? value) : value;
}
