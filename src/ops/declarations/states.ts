// Compares definitions and states as JSON, whatever the order of their keys.
import { hash } from 'node:crypto';
import { stringifyMember } from '../../base/exact-json.ts';
import { isSameState, withoutFingerprints } from '../../connectors/kit/declared/states.ts';
import { isTable } from '../../input/schemas/read.ts';
import type { Step } from './types.ts';

const DIGEST_CHARS = 22;

export type FieldChange = NonNullable<Step['changes']>[number];

export function digestOf(value: unknown): string {
  return hash('sha256', canonicalText({ value }, 'value'), 'base64url').slice(0, DIGEST_CHARS);
}

/** The fields that differ, each by its path. A list is one field. */
export function changesBetween(
  from: unknown,
  to: unknown,
  path: readonly string[] = [],
): readonly FieldChange[] {
  if (isSameState(from, to)) return [];
  const [left = {}, right = {}] = [from, to];
  const changes =
    isTable(left) && isTable(right)
      ? [...new Set([...Object.keys(left), ...Object.keys(right)])].flatMap((key) =>
          changesBetween(left[key], right[key], [...path, key]),
        )
      : [];
  return changes.length > 0
    ? changes
    : [{ field: path.join('.'), from: withoutFingerprints(from), to: withoutFingerprints(to) }];
}

/** A number keeps the digits with which it was written, because they can decide its type. */
function canonicalText(holder: object, key: string): string {
  const value = (holder as Record<string, unknown>)[key];
  if (typeof value === 'number' || typeof value === 'bigint') return stringifyMember(holder, key);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  if (Array.isArray(value)) return `[${value.map((_, i) => canonicalText(value, String(i))).join()}]`;
  if (Object.getPrototypeOf(value) !== null && Object.getPrototypeOf(value) !== Object.prototype)
    return stringifyMember(holder, key);
  const names = Object.keys(value).filter((name) => (value as Record<string, unknown>)[name] !== undefined);
  return `{${names
    .sort()
    .map((name) => `${JSON.stringify(name)}:${canonicalText(value, name)}`)
    .join()}}`;
}
