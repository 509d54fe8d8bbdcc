import type { ChannelName } from '../channel-name.ts';
import type { OutgoingMessage } from '../message.ts';
import type {
  Delivery,
  ConsumeRequest,
  LeaseToken,
  Receiver,
  SendOutcome,
  Settlement,
} from '../queue-types.ts';
import type { GroupedQueue } from './state/grouped-queue.ts';
import type { Queue } from './state/queue.ts';

/** The bodies to deliver, and the request that takes them. */
export interface GrantContent {
  readonly bodies: readonly Uint8Array[];
  readonly request: Receiver & Pick<ConsumeRequest, 'dispatchMode' | 'isAckedOnArrival'>;
  /** Marks the leases. See `Receivers`. */
  readonly holder: number;
}

/** Turns picked messages into deliveries. */
export type Grant = (slots: readonly number[], content: GrantContent) => Delivery[];

/** Where the test API's faults act on queued messages. Each hook is called once for a batch. */
export interface FaultHooks {
  /** The accepted messages of a send have been enqueued, and not dispatched yet. */
  sent(messages: readonly OutgoingMessage[], outcomes: readonly SendOutcome[]): void;
  /** Likewise for the copies of log events. `logAt` maps the journal position of each event to its log. */
  fannedOut(
    copies: { readonly slots: readonly number[]; readonly queues: readonly Queue[] },
    logAt: ReadonlyMap<number, ChannelName>,
  ): void;
  /** Delivers picked messages through `grant`. */
  dispatch(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    content: GrantContent,
    grant: Grant,
  ): Delivery[];
  /** Gets a token that holds no lease. Returns true if it belongs to an injected duplicate, whose settlement succeeds. */
  settleDuplicate(token: LeaseToken, settlement: Settlement): boolean;
  /** Whether a fault is why a delayed message is delayed. */
  isHolding(slot: number): boolean;
  /** Describes a fault that refuses every receive from the queue, if there is one. */
  refusalOfReceives(groupedQueue: GroupedQueue): string | undefined;
}
