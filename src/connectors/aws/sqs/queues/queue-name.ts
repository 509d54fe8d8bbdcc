import { invalidParameterValue, missingParameter } from '../../shared/errors.ts';
import { FIFO_SUFFIX } from '../../shared/names.ts';

const NAME_CHARS_MAX = 80;
const NAME = /^[A-Za-z0-9_-]+$/;

const LEGAL_NAME = 'Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length';
const LEGAL_FIFO_NAME =
  'The name of a FIFO queue can only include alphanumeric characters, hyphens, or underscores, must end with .fifo ' +
  'suffix and be 1 to 80 in length.';

/** A name ends in `.fifo` exactly when the attribute FifoQueue is true. */
export function readName(name: string | undefined, given: ReadonlyMap<string, string>): string {
  if (name === undefined || name === '') throw missingParameter('QueueName');
  const fifo = given.get('FifoQueue')?.toLowerCase() === 'true';
  const stem = fifo && name.endsWith(FIFO_SUFFIX) ? name.slice(0, -FIFO_SUFFIX.length) : name;
  if (name.length > NAME_CHARS_MAX || !NAME.test(stem) || (fifo && stem === name)) {
    throw invalidParameterValue(fifo ? LEGAL_FIFO_NAME : LEGAL_NAME);
  }
  return name;
}
