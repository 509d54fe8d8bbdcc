import type { QueueContext } from '../sqs/queues/queue-registry.js';
import type { EventBridge } from './event-bridge.js';

/** The context of code that puts events on a bus. */
export interface EventsContext extends QueueContext {
  /** Loads EventBridge's code at the first call. */
  readonly eventBridge: () => Promise<EventBridge>;
}
