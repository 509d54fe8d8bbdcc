import type { SqsContext } from '../sqs/context.js';
import type { SnsContext } from '../sns/context.js';
import type { SchedulerContext } from '../scheduler/declared/operations.js';
import type { FanOutCounters } from '../sns/publishing/context.js';
import type { LazyServices } from './lazy-services.js';
import type { DeliveryContext } from '../deliveries/attempts.js';

/** The contexts of all services together. Only the code that dispatches requests to them, or starts them, has it. */
export interface EndpointContext extends SqsContext, SnsContext, DeliveryContext, SchedulerContext {
  readonly functions: SnsContext['functions'];
  /** `faults` counts the requests that were refused or failed. */
  readonly counters: FanOutCounters & { faults: number };
  readonly lazy: LazyServices;
}
