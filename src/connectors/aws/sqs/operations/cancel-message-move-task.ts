import { missingParameter } from '../../shared/errors.js';
import { optionalText } from '../../shared/calls/input.js';
import { operation } from '../../shared/calls/operation.js';
import { scalar, structure } from '../../wire/shape.js';
import { onQueue, queueByTaskHandle } from '../access.js';
import { readMoveTaskHandle, resourceNotFound } from '../redrive/move-task-handle.js';
import type { SqsContext } from '../context.js';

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
