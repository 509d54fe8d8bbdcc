import type { DeadLetterReason, QueueSettings } from '../../../core/queue-types.ts';
import { millisecondsOf, totalMegabytesOf, type EntityRecord } from './entity.ts';
import { SESSION_SEPARATOR } from '../../kit/session-groups.ts';

/** The scheme of the dead-letter router. The rest of a route is the key of the entity. */
export const DEAD_LETTER_SCHEME = 'servicebus';

/** Dead letters never expire, have no sessions, and are not dead-lettered again. */
export const DEAD_LETTER_QUEUE_SETTINGS: Partial<QueueSettings> = { expiredLeaseTo: 'origin' };

/** The settings of an entity's core queue. */
export function queueSettingsOf({ kind, path, settings }: EntityRecord): Partial<QueueSettings> {
  const { requiresDuplicateDetection, duplicateDetectionHistoryTimeWindow, maxDeliveryCount } = settings;
  const common = {
    expiredLeaseTo: 'origin',
    dueTo: 'tail',
    dedupWindowMs: requiresDuplicateDetection ? millisecondsOf(duplicateDetectionHistoryTimeWindow) : 0,
    // Azure counts a subscription's messages towards the size of its topic, which has no such limit here.
    maxLengthBytes: kind === 'queue' ? totalMegabytesOf(settings) * 2 ** 20 : 0,
    overflow: 'reject',
  } as const;
  if (kind === 'topic') return common;
  const reasons: DeadLetterReason[] = ['max-receives', 'rejected'];
  if (settings.deadLetteringOnMessageExpiration) reasons.push('expired');
  return {
    ...common,
    messageTtlMs: millisecondsOf(settings.defaultMessageTimeToLive),
    subChannelMarks: settings.requiresSession ? [SESSION_SEPARATOR] : [],
    deadLetter: {
      target: { route: `${DEAD_LETTER_SCHEME}:${path.toLowerCase()}` },
      maxReceiveCount: maxDeliveryCount,
      reasons,
    },
  };
}
