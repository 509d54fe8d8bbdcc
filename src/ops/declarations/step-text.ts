// How the log, the command line and `polymq problems` word a step.
import { messages as countOfMessages } from '../problems/words.ts';
import type { FieldChange } from './states.ts';
import type { Step } from './types.ts';

const VALUE_CHARS_MAX = 120;

/** Such as `remove SQS queue 'orders', with 3 messages`. */
export function describeStep({ action, type, name, messages }: Step): string {
  const held = messages === undefined ? '' : `, with ${countOfMessages(messages)}`;
  return `${action} ${type} '${name}'${held}`;
}

export function describeValue(value: FieldChange['from']): string {
  if (value === undefined) return 'not set';
  const text = JSON.stringify(value);
  return text.length > VALUE_CHARS_MAX ? `${text.slice(0, VALUE_CHARS_MAX)}…` : text;
}
