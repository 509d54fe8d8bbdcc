import type { QueueContext } from './queues/queue-registry.js';
import type { MoveTasks } from './redrive/move-tasks.js';
import type { ReceiveAttempts } from './receiving/receive-attempts.js';

/** Everything that an SQS operation may use. Most operations ask only for `QueueContext`. */
export interface SqsContext extends QueueContext {
  readonly moveTasks: MoveTasks;
  readonly attempts: ReceiveAttempts;
}
