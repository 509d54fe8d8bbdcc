import type { Change } from '../../../../core/registry/types.ts';
import { operation, type Operation } from '../../shared/calls/operation.ts';
import { onQueue } from '../access.ts';
import { blockName } from './deleted-queues.ts';
import { MOVE_TASKS_KIND } from '../redrive/move-tasks.ts';
import { QUEUE_KIND, queueOf, type QueueContext } from './queue-registry.ts';
import { queueUrlOnly } from '../shapes.ts';

/** SQS's DeleteQueue. Only the admin API can ask for `ifEmpty`. */
export function queueDeletion(ifEmpty: boolean): Operation<QueueContext> {
  return operation<QueueContext>({
    name: 'DeleteQueue',
    access: onQueue('manage', 'effects'),
    input: queueUrlOnly,
    output: undefined,
    async run(call) {
      const queue = queueOf(call);
      const { broker, queues, clock } = call.services;
      const changes: Change[] = [
        { do: 'remove', kind: QUEUE_KIND, key: queue.name },
        { do: 'remove', kind: MOVE_TASKS_KIND, key: queue.name },
        ...blockName(call.services, queue.name),
      ];
      if (broker.resolve(queue.channel) === queue.channel) {
        changes.push({ do: 'delete-queue', channel: queue.channel, ifEmpty });
      }
      await broker.change(changes);
      queues.deleted.add(queue.name, clock.now());
    },
  });
}
