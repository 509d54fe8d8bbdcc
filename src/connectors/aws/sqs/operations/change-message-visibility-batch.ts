import { batchJson, type BatchResult } from '../../shared/calls/batch.js';
import { operation } from '../../shared/calls/operation.js';
import { flatList, scalar, scalars, structure } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { queueOf } from '../queues/queue-registry.js';
import { runReceiptBatch } from '../receiving/receipt-batch.js';
import { failedEntries } from '../shapes.js';
import { changeAll, readVisibilityChange } from '../receiving/visibility.js';
import type { SqsContext } from '../context.js';

const ENTRY = 'ChangeMessageVisibilityBatchRequestEntry';

/** ChangeMessageVisibilityBatch: changes the visibility timeout of up to ten messages. */
export const changeMessageVisibilityBatch = operation<SqsContext, BatchResult<{ readonly Id: string }>>({
  name: 'ChangeMessageVisibilityBatch',
  access: onQueue('read', 'none'),
  input: structure({
    QueueUrl: scalar,
    Entries: flatList(ENTRY, scalars('Id', 'ReceiptHandle', 'VisibilityTimeout')),
  }),
  output: structure({
    Successful: flatList('ChangeMessageVisibilityBatchResultEntry', scalars('Id')),
    Failed: failedEntries,
  }),
  async run(call) {
    const queue = queueOf(call);
    return runReceiptBatch(call, {
      shape: ENTRY,
      read: (input) => readVisibilityChange(call, queue, input),
      act: (changes) => changeAll(call, queue, changes),
    });
  },
  toJson: (result) => batchJson(result, () => ''),
});
