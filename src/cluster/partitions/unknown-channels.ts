import { BrokerError } from '../../core/errors.ts';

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

/** A channel with messages cannot return to the catalog, because a channel on another partition has its name. */
export class NameTakenError extends BrokerError {
  constructor(partition: number, channel: string) {
    super(
      'precondition',
      `Partition ${partition} holds messages of an earlier '${channel}', whose definition was lost. Consume and delete the present '${channel}'. The earlier one then returns under that name`,
    );
  }
}

/** The problem that an operator must solve, if the reconciler's failure is one. */
export function problemIn(failure: unknown): { code: string; message: string } | undefined {
  if (failure instanceof UnknownChannelError) return { code: UNKNOWN_CHANNELS, message: failure.message };
  return failure instanceof NameTakenError ? { code: 'name-taken', message: failure.message } : undefined;
}
