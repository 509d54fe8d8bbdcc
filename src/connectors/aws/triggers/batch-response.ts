import { isObject, tryParseJson } from '../../../base/json.ts';
import type { Item } from './batch.ts';
import type { TriggerSettings } from '../config/triggers-schema.ts';

/** The ids of the messages that failed, or the reason why the response is invalid, which fails the whole batch. */
export type BatchResponse = { readonly failed: ReadonlySet<string> } | { readonly reason: string };

const NONE_FAILED: BatchResponse = { failed: new Set() };
const ID_CHARS_MAX = 100;

/**
 * Reads `batchItemFailures` by Lambda's rules. Without `functionResponseTypes`, the list is honoured too, but a response that is not
 * a JSON object, such as `OK`, is a success.
 */
export function readBatchResponse(
  text: string,
  messageIds: ReadonlySet<string>,
  types: TriggerSettings['functionResponseTypes'],
): BatchResponse {
  if (types?.length === 0 || text.trim() === '') return NONE_FAILED;
  const response = tryParseJson(text);
  if (!isObject(response))
    return response === null || types === undefined
      ? NONE_FAILED
      : { reason: 'the response is not a JSON object' };
  const items = response['batchItemFailures'] ?? [];
  if (!Array.isArray(items)) return { reason: 'batchItemFailures is not a list' };
  const failed = new Set<string>();
  for (const item of items as readonly unknown[]) {
    const id = isObject(item) ? item['itemIdentifier'] : undefined;
    if (typeof id !== 'string') return { reason: 'an element of batchItemFailures has no itemIdentifier' };
    if (!messageIds.has(id))
      return { reason: `the itemIdentifier '${id.slice(0, ID_CHARS_MAX)}' is not a messageId of the batch` };
    failed.add(id);
  }
  return { failed };
}

/**
 * Sorts the messages of a batch by their result. In a FIFO queue, a message that succeeded after a failed one of its group is
 * `blocked`: it must be delivered again, after that one.
 */
export function sortItems(
  items: readonly Item[],
  hasFailed: (item: Item) => boolean,
  isFifo: boolean,
): Readonly<Record<'succeeded' | 'failed' | 'blocked', readonly Item[]>> {
  const succeeded: Item[] = [];
  const failed: Item[] = [];
  const blocked: Item[] = [];
  const failedGroups = new Set<string>();
  for (const item of items) {
    const group = item.delivery.channel;
    if (hasFailed(item)) {
      failed.push(item);
      failedGroups.add(group);
    } else if (isFifo && failedGroups.has(group)) blocked.push(item);
    else succeeded.push(item);
  }
  return { succeeded, failed, blocked };
}
