import { SQS_ERRORS } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';
import type { MessageAttribute } from '../../wire/message-attributes.ts';
import { isQueueAttributeName } from '../queues/queue-attributes.ts';

const SYSTEM_NAMES: ReadonlySet<string> = new Set([
  'All',
  'SenderId',
  'SentTimestamp',
  'ApproximateReceiveCount',
  'ApproximateFirstReceiveTimestamp',
  'SequenceNumber',
  'MessageDeduplicationId',
  'MessageGroupId',
  'AWSTraceHeader',
  'DeadLetterQueueSourceArn',
]);

/** Which system attributes a receive asks for; undefined = none. */
export type SystemSelection = { readonly all: boolean; readonly names: ReadonlySet<string> } | undefined;

/** Reads AttributeNames and MessageSystemAttributeNames. Throws InvalidAttributeName. */
export function readSystemSelection(lists: readonly (readonly string[])[]): SystemSelection {
  const names = new Set<string>();
  for (const list of lists) {
    for (const name of list) {
      // The older AttributeNames list also allows queue attribute names, which select nothing.
      if (!SYSTEM_NAMES.has(name) && !isQueueAttributeName(name)) {
        throw new AwsError(SQS_ERRORS.invalidAttributeName, `Unknown Attribute ${name}.`);
      }
      names.add(name);
    }
  }
  return names.size === 0 ? undefined : { all: names.has('All'), names };
}

/** Which message attributes a receive asks for: everything, or exact names and prefixes. */
export type AttributeSelection =
  | 'all'
  | { readonly names: ReadonlySet<string>; readonly prefixes: readonly string[] };

/** Returns undefined if nothing is requested. Invalid attribute names select nothing. */
export function readAttributeSelection(patterns: readonly string[]): AttributeSelection | undefined {
  if (patterns.length === 0) return undefined;
  const names = new Set<string>();
  const prefixes: string[] = [];
  for (const pattern of patterns) {
    if (pattern === 'All' || pattern === '.*' || pattern === '*') return 'all';
    if (pattern.endsWith('.*')) prefixes.push(pattern.slice(0, -2));
    else names.add(pattern);
  }
  return { names, prefixes };
}

export function isSelected(selection: AttributeSelection, { name }: MessageAttribute): boolean {
  if (selection === 'all') return true;
  return selection.names.has(name) || selection.prefixes.some((prefix) => name.startsWith(prefix));
}
