import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import { AttributeError } from '../attribute-error.ts';

/** `Pending`: not started. `Completed`: everything was replayed. `Failed`: the archive no longer exists. */
export type ReplayStatus = 'Pending' | 'In progress' | 'Completed' | 'Failed';

/** The state of a subscription's replay, stored with its ReplayPolicy. */
export interface Replay {
  /** Changes whenever a policy is set, which restarts the replay. */
  readonly id: string;
  readonly status: ReplayStatus;
}

/** The time range of a ReplayPolicy, in Unix ms. */
export interface ReplaySpan {
  readonly from: number;
  /** If undefined, the replay runs up to the present and new messages follow. */
  readonly until: number | undefined;
}

const KEYS: ReadonlySet<string> = new Set(['PointType', 'StartingPoint', 'EndingPoint']);
/** ISO 8601 with a zone; seconds may have a fraction. */
const TIMESTAMP = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:?\d\d)$/;

/** Validates and normalizes a ReplayPolicy. Returns '' for an empty one. Throws AttributeError. */
export function readReplayPolicy(
  value: string,
  { archived, now }: { readonly archived: boolean; readonly now: number },
): string {
  if (value === '') return '';
  const policy = tryParseBoundedObject(value);
  if (policy === undefined) throw new AttributeError('failed to parse JSON.');
  if (Object.keys(policy).length === 0) return '';
  const unknown = Object.keys(policy).find((key) => !KEYS.has(key));
  if (unknown !== undefined) throw new AttributeError(`Attribute ${unknown.slice(0, 100)} is unknown.`);
  if (policy['PointType'] !== 'Timestamp') throw new AttributeError('PointType must be Timestamp.');
  const from = pointOf('StartingPoint', policy['StartingPoint']);
  if (from > now) throw new AttributeError('StartingPoint must not be in the future.');
  if (policy['EndingPoint'] !== undefined && pointOf('EndingPoint', policy['EndingPoint']) <= from) {
    throw new AttributeError('EndingPoint must be later than StartingPoint.');
  }
  if (!archived) throw new AttributeError('the topic has no ArchivePolicy.');
  return JSON.stringify(policy);
}

function pointOf(name: string, value: unknown): number {
  const time = typeof value === 'string' && TIMESTAMP.test(value) ? Date.parse(value) : NaN;
  if (Number.isNaN(time)) throw new AttributeError(`${name} must be a timestamp in ISO 8601.`);
  return time;
}

/** The time range of a normalized ReplayPolicy. */
export function replaySpan(policy: string): ReplaySpan {
  const { StartingPoint, EndingPoint } = tryParseBoundedObject(policy) ?? {};
  return {
    from: pointOf('StartingPoint', StartingPoint),
    until: EndingPoint === undefined ? undefined : pointOf('EndingPoint', EndingPoint),
  };
}

export function isUnderWay(replay: Replay | undefined): boolean {
  return replay?.status === 'Pending' || replay?.status === 'In progress';
}
