import { missingParameter } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onQueue, queueByTaskHandle } from '../access.ts';
import { readMoveTaskHandle, resourceNotFound } from '../redrive/move-task-handle.ts';
import type { SqsContext } from '../context.ts';

/** CancelMessageMoveTask: messages that were already moved stay at their destination. */
export const cancelMessageMoveTask = operation<SqsContext>({
  name: 'CancelMessageMoveTask',
  access: onQueue('write', 'change', queueByTaskHandle),
  input: structure({ TaskHandle: scalar }),
  output: structure({ ApproximateNumberOfMessagesMoved: scalar }),
  async run({ services: { config, queues, moveTasks }, input }) {
    const handle = optionalText(input, 'TaskHandle');
    if (handle === undefined || handle === '') throw missingParameter('TaskHandle');
    const { taskId, source } = readMoveTaskHandle(config, handle);
    if (queues.find(source) === undefined) {
      throw resourceNotFound("The resource that you specified for the SourceArn parameter doesn't exist.");
    }
    const moved = await moveTasks.cancel(source, taskId);
    if (moved === undefined) throw resourceNotFound('Task does not exist.');
    return { ApproximateNumberOfMessagesMoved: moved };
  },
});
