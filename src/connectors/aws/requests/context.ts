import type { SqsContext } from '../sqs/context.ts';
import type { SnsContext } from '../sns/context.ts';
import type { SchedulerContext } from '../scheduler/declared/operations.ts';
import type { FanOutCounters } from '../sns/publishing/context.ts';
import type { LazyServices } from './lazy-services.ts';
import type { DeliveryContext } from '../deliveries/attempts.ts';

/** The contexts of all services together. Only the code that dispatches requests to them, or starts them, has it. */
export interface EndpointContext extends SqsContext, SnsContext, DeliveryContext, SchedulerContext {
  readonly functions: SnsContext['functions'];
  /** `faults` counts the requests that were refused or failed. */
  readonly counters: FanOutCounters & { faults: number };
  readonly lazy: LazyServices;
}
