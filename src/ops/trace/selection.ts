import { crc32 } from 'node:zlib';
import { globMatcher } from '../../base/glob.ts';
import type { MessageEvent } from '../../core/ports/observer.ts';
import { RecentIds } from './recent-ids.ts';

/** Which messages are traced. */
export interface TraceRule {
  readonly enable: boolean;
  /** Patterns in which `*` matches any text. */
  readonly channels: readonly string[];
  readonly sampleRate: number;
  /** Whether bodies and attributes are kept. Absent: as each node is configured. */
  readonly content?: boolean | undefined;
}

/** Whether the rule selects every event of the channels that match a pattern. */
export function tracesAll({ enable, channels, sampleRate }: TraceRule, pattern: string): boolean {
  // Only a `*` of the rule can match a `*` of the pattern, and it matches whatever that stands for.
  return enable && sampleRate === 1 && channels.some((traced) => globMatcher(traced)(pattern));
}

/**
 * Returns the test for whether an event belongs to a traced message. A message is traced with all its copies, wherever they go.
 * Sampling goes by a hash of the publisher's id, so that all nodes of a cluster choose the same messages.
 */
export function selectionOf({ channels, sampleRate }: TraceRule): (event: MessageEvent) => boolean {
  if (sampleRate === 1 && channels.includes('*')) return () => true;
  const matchers = channels.map(globMatcher);
  const matches = (name: string | undefined): boolean =>
    name !== undefined && matchers.some((matcher) => matcher(name));
  const startsTrace = ({ event, resource, source, messageId, parentId }: MessageEvent): boolean => {
    if (!matches(resource) && !matches(source)) return false;
    if (sampleRate === 1) return true;
    // A later event of a copy does not know the publisher's id, and would start a trace in the middle.
    const isFirst = event === 'published' || event === 'enqueued' || source !== undefined;
    return isFirst && hashOf(parentId ?? messageId) < sampleRate;
  };

  const selected = new RecentIds<true>();
  return (event) => {
    // Refused sends are limited by their rate, so they are not sampled.
    if (event.event === 'refused') return [event.resource, event.target, event.suggestion].some(matches);
    const isSelected = selected.get(event.messageId) ?? selected.get(event.parentId) ?? startsTrace(event);
    if (isSelected) selected.set(event.messageId, true);
    return isSelected;
  };
}

/** A number from 0 to 1. The multiplication spreads the checksums of consecutive ids, which are not evenly distributed. */
function hashOf(id: string): number {
  return (Math.imul(crc32(id), 0x9e3779b1) >>> 0) / 2 ** 32;
}
