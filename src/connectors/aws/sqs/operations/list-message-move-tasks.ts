import { pauseReason } from '../../../kit/delivery/run-as-user.ts';
import { invalidValue, missingParameter } from '../../shared/errors.ts';
import { optionalInteger, optionalText } from '../../shared/calls/input.ts';
import { queueArn } from '../../shared/names.ts';
import { operation } from '../../shared/calls/operation.ts';
import { flatList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onQueue, queueBySourceArn } from '../access.ts';
import { moveRunAs } from '../redrive/move-owner.ts';
import { moveTaskHandle, queueOfArn } from '../redrive/move-task-handle.ts';
import { MOVE_TASKS_MAX } from '../redrive/move-tasks.ts';
import type { SqsContext } from '../context.ts';

/** ListMessageMoveTasks: a queue's most recent tasks, newest first. MaxResults defaults to 1. */
export const listMessageMoveTasks = operation<SqsContext>({
  name: 'ListMessageMoveTasks',
  access: onQueue('any', 'none', queueBySourceArn),
  input: structure({ SourceArn: scalar, MaxResults: scalar }),
  output: structure({
    Results: flatList(
      'ListMessageMoveTasksResultEntry',
      scalars(
        'TaskHandle',
        'Status',
        'SourceArn',
        'DestinationArn',
        'MaxNumberOfMessagesPerSecond',
        'ApproximateNumberOfMessagesMoved',
        'ApproximateNumberOfMessagesToMove',
        'FailureReason',
        'StartedTimestamp',
      ),
    ),
  }),
  run(call) {
    const { broker, clients, config, moveTasks } = call.services;
    const arn = optionalText(call.input, 'SourceArn');
    if (arn === undefined || arn === '') throw missingParameter('SourceArn');
    const source = queueOfArn(call, 'SourceArn', arn);
    const max = optionalInteger(call.input, 'MaxResults') ?? 1;
    if (max < 1 || max > MOVE_TASKS_MAX) {
      throw invalidValue(String(max), 'MaxResults', `Must be between 1 and ${MOVE_TASKS_MAX}, if provided.`);
    }
    const sourceArn = queueArn(config, source.name);
    const tasks = moveTasks.list(source.name).slice(0, max);
    if (tasks.length === 0) return {};
    return {
      Results: tasks.map((task) => ({
        TaskHandle: task.status === 'RUNNING' ? moveTaskHandle(task.id, sourceArn) : undefined,
        Status: task.status,
        SourceArn: sourceArn,
        DestinationArn: task.destination === undefined ? undefined : queueArn(config, task.destination),
        MaxNumberOfMessagesPerSecond: task.rate,
        ApproximateNumberOfMessagesMoved: task.moved,
        ApproximateNumberOfMessagesToMove: task.toMove,
        FailureReason:
          task.status === 'RUNNING'
            ? pauseReason(clients, moveRunAs(broker.registry, source.name, task))
            : task.failureReason,
        StartedTimestamp: task.startedAt,
      })),
    };
  },
});
