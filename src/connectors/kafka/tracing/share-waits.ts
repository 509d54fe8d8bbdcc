// Why a share group has not finished a record.
import type { LogWait } from '../../../core/ports/log-readers.ts';
import type { WindowDescription, WindowRun } from '../../../core/window-types.ts';
import type { RecordPlace } from './record-places.ts';

function runAt({ runs }: WindowDescription, offset: number): WindowRun | undefined {
  return runs.find(({ first, end }) => first <= offset && offset < end);
}

export function hasFinished(window: WindowDescription, offset: number): boolean {
  return offset < window.start ? offset >= window.origin : runAt(window, offset)?.state === 'done';
}

/** `obstacle` is why the group fetches nothing at all. `name` is the group as traces name it. */
export function shareWaitOf(
  { partition, offset }: RecordPlace,
  name: string,
  window: WindowDescription | undefined,
  obstacle: Omit<LogWait, 'messageId'> | undefined,
): Omit<LogWait, 'messageId'> {
  if (window === undefined)
    return (
      obstacle ?? {
        code: 'in-line',
        sentence: `${name} has not started to read partition ${partition} yet`,
        isStuck: false,
      }
    );
  if (offset < window.origin) {
    const sentence = `${name} started after it, at offset ${window.origin}, as a new share group does with share.auto.offset.reset=latest`;
    return { code: 'skipped', sentence, isStuck: true };
  }
  const run = runAt(window, offset);
  if (run?.lease !== undefined) {
    const sentence = `member ${run.lease.holder} of ${name} has acquired it, in delivery ${run.deliveries}, and has not acknowledged it`;
    return { code: 'in-flight', sentence, isStuck: false };
  }
  if (run !== undefined && run.state !== 'ready')
    return {
      code: 'dead-letter-held',
      sentence: `${name} is waiting to store its dead letter`,
      isStuck: false,
    };
  if (obstacle !== undefined) return obstacle;
  if (!window.canLease && window.runs.length > 0) {
    const sentence = `${name} has reached share.partition.max.record.locks, and must first finish offset ${window.start}`;
    return { code: 'in-flight-limit', sentence, isStuck: false };
  }
  return { code: 'in-line', sentence: `it is available to the members of ${name}`, isStuck: false };
}
