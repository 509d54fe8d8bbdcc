import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import type { LogStats } from '../../core/log/types.js';
import type { QueueStats } from '../../core/queue/types.js';

/** Figures of channels at one moment; those that do not exist are left out. */
export interface ChannelStats {
  readonly queues: readonly QueueStats[];
  readonly logs: readonly LogStats[];
}

type Operations =
  'send' | 'receive' | 'consume' | 'settle' | 'peek' | 'purge' | 'append' | 'subscribe' | 'readLog';

/**
 * One partition for as long as one owner serves it, on this node or on another. Calls are made in the order in which they come. Once
 * one is refused with `NotHere`, all later ones are. Where `consume` and `subscribe` cannot throw, they tell by `onCancel` and `next`.
 */
export interface Partition extends Pick<Broker, Operations> {
  /** Of the queues and the logs of these names, once the dead letters are there that are on their way inside the partition. */
  stats(channels: readonly ChannelName[]): Promise<ChannelStats>;
  /** See `OpenBroker.acceptLetters`. */
  acceptLetters(letters: Uint8Array): Promise<void>;
  /** Resolves when it serves no more. Its consumers hear `onCancel` with `NotHere` then, and calls that wait come to their end. */
  readonly ended: Promise<void>;
}

/** Nothing was done, for the partition is not served there: the same call may be made at its next owner. */
export class NotHere extends BrokerError {
  constructor(message = 'This node is not the leader of the partition') {
    super('unavailable', message);
  }
}
