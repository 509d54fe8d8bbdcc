import type { QueueContext } from './queues/queue-registry.ts';
import type { MoveTasks } from './redrive/move-tasks.ts';
import type { ReceiveAttempts } from './receiving/receive-attempts.ts';

/** Everything that an SQS operation may use. Most operations ask only for `QueueContext`. */
export interface SqsContext extends QueueContext {
  readonly moveTasks: MoveTasks;
  readonly attempts: ReceiveAttempts;
}
