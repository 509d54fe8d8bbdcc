import { BrokerError } from '../../core/errors.js';

/** The code of the problem. */
export const UNKNOWN_CHANNELS = 'controller-stale';

/** A partition holds a channel that the catalog has neither listed nor deleted. */
export class UnknownChannelError extends BrokerError {
  constructor(partition: number, channel: string) {
    super(
      'precondition',
      `Partition ${partition} holds '${channel}', which the controller does not know, so the controller's streams are stale. Nothing was deleted. Restore the newest streams of partition 0, or run: polymq cluster accept-loss 0`,
    );
  }
}
