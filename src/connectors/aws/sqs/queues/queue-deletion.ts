import type { Change } from '../../../../core/registry/types.js';
import { operation, type Operation } from '../../shared/calls/operation.js';
import { onQueue } from '../access.js';
import { blockName } from './deleted-queues.js';
import { MOVE_TASKS_KIND } from '../redrive/move-tasks.js';
import { QUEUE_KIND, queueOf, type QueueContext } from './queue-registry.js';
import { queueUrlOnly } from '../shapes.js';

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
