import type { QueueSettings } from '../../../../core/queue-types.js';
import type { Change } from '../../../../core/registry/types.js';
import { ON_CONTROLLER } from '../../../../core/ports/placement.js';
import { replayChannel } from '../../names.js';

/** Settings of a replay's progress queue, whose only message is the latest replay cursor. */
const PROGRESS_QUEUE: Partial<QueueSettings> = { maxLength: 1, overflow: 'drop-head' };

/** Creates the progress queue when a subscription's replay begins, and deletes it when the replay ends. */
export function replayChanges(key: string, begins: boolean): readonly Change[] {
  const channel = replayChannel(key);
  return begins
    ? [{ do: 'create-queue', channel, settings: PROGRESS_QUEUE, ifMissing: true, at: ON_CONTROLLER }]
    : [{ do: 'delete-queue', channel }];
}
