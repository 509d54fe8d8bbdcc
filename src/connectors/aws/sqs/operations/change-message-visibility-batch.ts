import { batchJson, type BatchResult } from '../../shared/calls/batch.ts';
import { operation } from '../../shared/calls/operation.ts';
import { flatList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { queueOf } from '../queues/queue-registry.ts';
import { runReceiptBatch } from '../receiving/receipt-batch.ts';
import { failedEntries } from '../shapes.ts';
import { changeAll, readVisibilityChange } from '../receiving/visibility.ts';
import type { SqsContext } from '../context.ts';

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
