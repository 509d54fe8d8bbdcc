import { optionalText, listOf, structureOf, type Input } from './input.ts';
import { missingParameter } from '../errors.ts';
import { AwsError, type AwsErrorKind } from '../../wire/error.ts';

export const BATCH_ENTRIES_MAX = 10;
const ENTRY_ID = /^[A-Za-z0-9_-]{1,80}$/;

/** One entry of a batch request. */
export interface BatchEntry {
  readonly id: string;
  readonly input: Input;
}

/** One entry that failed. */
export interface FailedEntry {
  readonly Id: string;
  readonly SenderFault: boolean;
  readonly Code: string;
  readonly Message: string;
}

/** One service's errors for a batch as a whole. */
export interface BatchErrors {
  readonly emptyBatchRequest: AwsErrorKind;
  readonly tooManyEntriesInBatchRequest: AwsErrorKind;
  readonly invalidBatchEntryId: AwsErrorKind;
  readonly batchEntryIdsNotDistinct: AwsErrorKind;
}

/**
 * Reads and checks a batch: 1 to 10 entries with valid, distinct ids. `shape` is the name of an entry in error
 * messages.
 */
export function readBatch(
  input: Input,
  { name, shape, errors }: { readonly name: string; readonly shape: string; readonly errors: BatchErrors },
): readonly BatchEntry[] {
  const list = listOf(input, name);
  if (list.length === 0) {
    throw new AwsError(errors.emptyBatchRequest, `There should be at least one ${shape} in the request.`);
  }
  if (list.length > BATCH_ENTRIES_MAX) {
    throw new AwsError(
      errors.tooManyEntriesInBatchRequest,
      `Maximum number of entries per request are ${BATCH_ENTRIES_MAX}. You have sent ${list.length}.`,
    );
  }
  const seen: string[] = [];
  return list.map((raw) => {
    const entry = structureOf(raw, name);
    const id = optionalText(entry, 'Id');
    if (id === undefined) throw missingParameter('Id');
    if (!ENTRY_ID.test(id)) {
      throw new AwsError(
        errors.invalidBatchEntryId,
        'A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.',
      );
    }
    if (seen.includes(id)) throw new AwsError(errors.batchEntryIdsNotDistinct, `Id ${id} repeated.`);
    seen.push(id);
    return { id, input: entry };
  });
}

export function failedEntry(id: string, error: AwsError): FailedEntry {
  return { Id: id, SenderFault: error.isClientError, Code: error.kind.code, Message: error.message };
}

/** The result of an SQS batch operation. */
export interface BatchResult<S> {
  readonly Successful?: readonly S[];
  readonly Failed?: readonly FailedEntry[];
}

/** Builds `Successful` and `Failed`. As in SQS, an empty list is omitted. */
export function batchResult<S>(successful: readonly S[], failed: readonly FailedEntry[]): BatchResult<S> {
  if (failed.length === 0) return successful.length === 0 ? {} : { Successful: successful };
  return successful.length === 0 ? { Failed: failed } : { Successful: successful, Failed: failed };
}

/** Serializes a batch result as JSON. `fieldsOf` returns an entry's fields other than its id, each with a leading comma. */
export function batchJson<S extends { readonly Id: string }>(
  { Successful: successful, Failed: failed }: BatchResult<S>,
  fieldsOf: (entry: S) => string,
): string {
  let out = '';
  if (successful !== undefined) {
    out = '"Successful":[';
    for (let i = 0; i < successful.length; i++) {
      const entry = successful[i] as S;
      // Batch ids need no escaping, because they have only letters, digits, hyphens and underscores.
      out += `${i === 0 ? '' : ','}{"Id":"${entry.Id}"${fieldsOf(entry)}}`;
    }
    out += ']';
  }
  if (failed !== undefined) out += `${out === '' ? '' : ','}"Failed":${JSON.stringify(failed)}`;
  return `{${out}}`;
}
