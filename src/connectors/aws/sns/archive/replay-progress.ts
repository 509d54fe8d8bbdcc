import type { QueueSettings } from '../../../../core/queue-types.ts';
import type { Change } from '../../../../core/registry/types.ts';
import { ledgerChannel, replayChannel } from '../../shared/names.ts';

/** Settings of a replay's progress queue, whose only message is the latest replay cursor. */
const PROGRESS_QUEUE: Partial<QueueSettings> = { maxLength: 1, overflow: 'drop-head' };

/** Creates the progress queue when a subscription's replay begins, and deletes it when the replay ends. */
export function replayChanges(key: string, begins: boolean): readonly Change[] {
  const channel = replayChannel(key);
  const ledger = ledgerChannel(key.slice(0, key.indexOf(':')));
  return begins
    ? [{ do: 'create-queue', channel, settings: PROGRESS_QUEUE, ifMissing: true, at: { queue: ledger } }]
    : [{ do: 'delete-queue', channel }];
}
