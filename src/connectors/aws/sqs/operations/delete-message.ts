import { operation } from '../../shared/calls/operation.js';
import { scalar, structure } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { deleteAll, readReceipt } from '../receiving/receipt.js';
import { queueOf } from '../queues/queue-registry.js';
import type { SqsContext } from '../context.js';

/** DeleteMessage: waits for the disk only on FIFO queues. Elsewhere a lost deletion causes a redelivery. */
export const deleteMessage = operation<SqsContext>({
  name: 'DeleteMessage',
  access: onQueue('read', 'none'),
  input: structure({ QueueUrl: scalar, ReceiptHandle: scalar }),
  output: undefined,
  async run(call) {
    const queue = queueOf(call);
    const [error] = await deleteAll(call, queue, [readReceipt(call, queue, call.input)]);
    if (error !== undefined) throw error;
  },
});
