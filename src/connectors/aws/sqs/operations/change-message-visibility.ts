import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { queueOf } from '../queues/queue-registry.ts';
import { changeAll, readVisibilityChange } from '../receiving/visibility.ts';
import type { SqsContext } from '../context.ts';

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
