import { batchResult, failedEntry, readBatch } from '../../shared/calls/batch.ts';
import type { BatchResult, FailedEntry } from '../../shared/calls/batch.ts';
import { toAwsError, SQS_ERRORS } from '../../shared/errors.ts';
import type { Input } from '../../shared/calls/input.ts';
import type { Call } from '../../shared/calls/operation.ts';
import type { AwsError } from '../../wire/error.ts';

/** Reads a batch and acts on its valid entries. An invalid entry fails alone. `act` returns errors by index. */
export async function runReceiptBatch<T>(
  call: Call,
  work: {
    /** The name of an entry's shape in the SQS API. */
    readonly shape: string;
    readonly read: (input: Input) => T;
    readonly act: (items: readonly T[]) => Promise<readonly (AwsError | undefined)[]>;
  },
): Promise<BatchResult<{ readonly Id: string }>> {
  const entries = readBatch(call.input, { name: 'Entries', shape: work.shape, errors: SQS_ERRORS });
  const failed: FailedEntry[] = [];
  const ids: string[] = [];
  const items: T[] = [];
  for (const { id, input } of entries) {
    try {
      items.push(work.read(input));
      ids.push(id);
    } catch (error) {
      failed.push(failedEntry(id, toAwsError('sqs', error)));
    }
  }
  const errors = items.length === 0 ? [] : await work.act(items);
  const successful: { readonly Id: string }[] = [];
  for (const [i, id] of ids.entries()) {
    const error = errors[i];
    if (error === undefined) successful.push({ Id: id });
    else failed.push(failedEntry(id, error));
  }
  return batchResult(successful, failed);
}
