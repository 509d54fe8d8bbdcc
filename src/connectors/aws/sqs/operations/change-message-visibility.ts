import { operation } from '../../shared/calls/operation.js';
import { scalar, structure } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { queueOf } from '../queues/queue-registry.js';
import { changeAll, readVisibilityChange } from '../receiving/visibility.js';
import type { SqsContext } from '../context.js';

/** ChangeMessageVisibility: extends or ends the time a received message stays hidden. */
export const changeMessageVisibility = operation<SqsContext>({
  name: 'ChangeMessageVisibility',
  access: onQueue('read', 'none'),
  input: structure({ QueueUrl: scalar, ReceiptHandle: scalar, VisibilityTimeout: scalar }),
  output: undefined,
  async run(call) {
    const queue = queueOf(call);
    const [error] = await changeAll(call, queue, [readVisibilityChange(call, queue, call.input)]);
    if (error !== undefined) throw error;
  },
});
