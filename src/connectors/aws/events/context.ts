import type { QueueContext } from '../sqs/queues/queue-registry.ts';
import type { EventBridge } from './event-bridge.ts';

/** The context of code that puts events on a bus. */
export interface EventsContext extends QueueContext {
  /** Loads EventBridge's code at the first call. */
  readonly eventBridge: () => Promise<EventBridge>;
}
