import { ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { invalidParameterValue, invalidValue, missingParameter } from '../../shared/errors.ts';
import { optionalInteger, optionalText } from '../../shared/calls/input.ts';
import { queueArn } from '../../shared/names.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { TO_START_MOVE_TASK } from '../access.ts';
import { moveTaskHandle, queueOfArn } from '../redrive/move-task-handle.ts';
import { deadLetterSources } from '../redrive/dead-letter-sources.ts';
import type { SqsContext } from '../context.ts';

const RATE_MAX = 500;

/** StartMessageMoveTask: moves dead letters back to their source queues, or to one destination. */
export const startMessageMoveTask = operation<SqsContext>({
  name: 'StartMessageMoveTask',
  access: TO_START_MOVE_TASK,
  input: structure({ SourceArn: scalar, DestinationArn: scalar, MaxNumberOfMessagesPerSecond: scalar }),
  output: structure({ TaskHandle: scalar }),
  async run(call) {
    const { input, services } = call;
    const { queues, config, broker, clock, ids, moveTasks } = services;
    const sourceArn = optionalText(input, 'SourceArn');
    if (sourceArn === undefined || sourceArn === '') throw missingParameter('SourceArn');
    const source = queueOfArn(call, 'SourceArn', sourceArn);
    const destinationArn = optionalText(input, 'DestinationArn');
    const destination =
      destinationArn === undefined ? undefined : queueOfArn(call, 'DestinationArn', destinationArn);
    const rate = optionalInteger(input, 'MaxNumberOfMessagesPerSecond');
    if (rate !== undefined && (rate < 1 || rate > RATE_MAX)) {
      throw invalidValue(
        String(rate),
        'MaxNumberOfMessagesPerSecond',
        `Must be between 1 and ${RATE_MAX}, if provided.`,
      );
    }
    const origins = [...deadLetterSources(broker.registry, source.name)].flatMap(
      ({ key }) => queues.find(key) ?? [],
    );
    if (origins.length === 0) {
      throw invalidParameterValue('Source queue must be configured as a Dead Letter Queue.');
    }
    if (destination?.name === source.name) {
      throw invalidParameterValue('Source queue and destination queue must be different.');
    }
    if (destination !== undefined && destination.fifo !== source.fifo) {
      throw invalidParameterValue('Source queue and destination queue must be of the same type.');
    }
    // Wait for dead letters that have left their source queue but are not yet durable, so they are counted.
    await broker.pendingDeadLetters(source.channel);
    const id = ids.uuid();
    const begun = await moveTasks.begin(source.name, {
      id,
      destination: destination?.name,
      owner: ownerFor(call.client),
      rate,
      startedAt: clock.now(),
      status: 'RUNNING',
      toMove: broker.queueStats(source.channel)?.ready ?? 0,
      moved: 0,
    });
    if (!begun) {
      throw invalidParameterValue(
        'There is already a task running. Only one active task is allowed for a source queue arn at a given time.',
      );
    }
    return { TaskHandle: moveTaskHandle(id, queueArn(config, source.name)) };
  },
});
