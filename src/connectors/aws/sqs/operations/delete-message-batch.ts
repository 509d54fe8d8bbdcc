import { batchJson, type BatchResult } from '../../shared/calls/batch.ts';
import { operation } from '../../shared/calls/operation.ts';
import { flatList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { deleteAll, readReceipt } from '../receiving/receipt.ts';
import { queueOf } from '../queues/queue-registry.ts';
import { runReceiptBatch } from '../receiving/receipt-batch.ts';
import { failedEntries } from '../shapes.ts';
import type { SqsContext } from '../context.ts';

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
