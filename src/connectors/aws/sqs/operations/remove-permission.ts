import { operation } from '../../shared/calls/operation.ts';
import { scalars } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { readLabel, withoutStatement } from '../queues/access-policy.ts';
import { mergeChecked } from '../queues/queue-attributes.ts';
import { updateQueue } from '../queues/update-queue.ts';
import type { QueueContext } from '../queues/queue-registry.ts';

/** RemovePermission: removes a statement from the queue's Policy, and the Policy itself with the last one. */
export const removePermission = operation<QueueContext>({
  name: 'RemovePermission',
  access: onQueue('manage', 'effects'),
  input: scalars('QueueUrl', 'Label'),
  output: undefined,
  async run(call) {
    const label = readLabel(call.input);
    await updateQueue(call, (queue) =>
      mergeChecked(queue, new Map([['Policy', withoutStatement(queue, label)]])),
    );
  },
});
