import type { Link } from '../../../base/linked-list.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { BrokerError } from '../../errors.ts';
import type { Delivery, ReceiveRequest } from '../../queue-types.ts';
import type { MayStall } from './pauses.ts';

/** A receive that waits for messages (a long poll). */
export interface Waiter extends MayStall {
  readonly only: ChannelName | undefined;
  readonly request: ReceiveRequest;
  /** The number that marks this receive's leases in the message table. See `Receivers`. */
  readonly holder: number;
  readonly resolve: (deliveries: readonly Delivery[]) => void;
  readonly reject: (error: BrokerError) => void;
  /** Handle in the timeouts; -1 = none. */
  timeout: number;
  /** Its node in the queue's list of waiters, while it is listed. */
  link: Link<Waiter> | undefined;
  cancelled: boolean;
  /** The receive's connection has used up its allowance in the memory account, and gets no messages for now. */
  waitsForMemory: boolean;
  readonly abort: () => void;
}
