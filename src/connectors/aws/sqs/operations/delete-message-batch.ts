import { batchJson, type BatchResult } from '../../shared/calls/batch.js';
import { operation } from '../../shared/calls/operation.js';
import { flatList, scalar, scalars, structure } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { deleteAll, readReceipt } from '../receiving/receipt.js';
import { queueOf } from '../queues/queue-registry.js';
import { runReceiptBatch } from '../receiving/receipt-batch.js';
import { failedEntries } from '../shapes.js';
import type { SqsContext } from '../context.js';

const ENTRY = 'DeleteMessageBatchRequestEntry';

/** DeleteMessageBatch: up to ten deletions in one step. */
export const deleteMessageBatch = operation<SqsContext, BatchResult<{ readonly Id: string }>>({
  name: 'DeleteMessageBatch',
  access: onQueue('read', 'none'),
  input: structure({
    QueueUrl: scalar,
    Entries: flatList(ENTRY, scalars('Id', 'ReceiptHandle')),
  }),
  output: structure({
    Successful: flatList('DeleteMessageBatchResultEntry', scalars('Id')),
    Failed: failedEntries,
  }),
  async run(call) {
    const queue = queueOf(call);
    return runReceiptBatch(call, {
      shape: ENTRY,
      read: (input) => readReceipt(call, queue, input),
      act: (receipts) => deleteAll(call, queue, receipts),
    });
  },
  toJson: (result) => batchJson(result, () => ''),
});
