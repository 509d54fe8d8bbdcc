import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { deleteAll, readReceipt } from '../receiving/receipt.ts';
import { queueOf } from '../queues/queue-registry.ts';
import type { SqsContext } from '../context.ts';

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
