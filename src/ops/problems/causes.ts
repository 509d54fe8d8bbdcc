// Several judges may see one cause. This keeps the finding that says the most about it.
import type { QueueSample } from '../../core/progress-types.ts';
import type { Json } from '../api/responses/json.ts';
import type { Finding, WatchedCode } from './findings.ts';
import { lossByAge } from './forecasts.ts';

/** The problems that keep a queue's messages from being finished. */
const OBSTACLES: readonly string[] = ['group-blocked', 'consumer-stalled', 'redelivery-loop'];

function ofCode<Code extends WatchedCode>(found: readonly Finding[], code: Code): Finding<Code>[] {
  return found.filter((one) => one.code === code) as Finding<Code>[];
}

/** Whether a problem of this code can be judged while deliveries are paused. Consumers cannot make progress then. */
export function holdsWhilePaused(code: string): boolean {
  return code === 'messages-dropped' || code === 'senders-refused';
}

/** Whether a finding is about a limit that a backlog has reached. */
export function isReachedLimit({ code, facts }: Finding): boolean {
  if (code === 'senders-refused') return 'cause' in facts && facts.cause === 'queue-full';
  return (
    code === 'messages-dropped' &&
    'reason' in facts &&
    ['overflow', 'expired', 'retention'].includes(facts.reason)
  );
}

/** Of one queue's findings about its consumers, those that no other explains. */
export function withoutRepeats(found: readonly Finding[]): readonly Finding[] {
  if (found.length < 2) return found;
  const groups = ofCode(found, 'group-blocked');
  const failingGroups = groups.filter(({ facts }) => facts.cause === 'failing');
  const stalled = ofCode(found, 'consumer-stalled');
  const loops = ofCode(found, 'redelivery-loop');
  const failing = stalled.filter(({ facts }) => facts.cause === 'failing');
  // The later messages of an ordered batch come back with the first, so one group is no sign that every message fails.
  const failsOnAll =
    failingGroups.length !== 1 && failing.some(({ facts }) => facts.othersAcknowledged === undefined);
  const explained = new Set<Finding>([
    ...stalled.filter(
      ({ facts: { cause, held, connection } }) =>
        cause === 'held' && held === 1 && groups.some(({ facts }) => facts.connection === connection),
    ),
    ...(failsOnAll ? [...failingGroups, ...loops] : []),
    ...(!failsOnAll && failingGroups.length + loops.length > 0 ? failing : []),
    ...loops.filter(({ facts: { group } }) => failingGroups.some(({ facts }) => facts.group === group)),
  ]);
  return found.filter((one) => !explained.has(one));
}

/** A backlog that grows behind an obstacle or has reached a limit is no problem of its own. The obstacle announces the limit. */
export function withForecast(found: readonly Finding[], queue: QueueSample, now: number): readonly Finding[] {
  const [behind] = ofCode(found, 'falling-behind');
  const hasReachedLimit = found.some(isReachedLimit);
  const cause = behind?.facts.cause;
  const kept = cause !== undefined || hasReachedLimit ? found.filter((one) => one !== behind) : found;
  const obstacle = kept.find(({ code }) => (cause === undefined ? OBSTACLES.includes(code) : code === cause));
  if (obstacle === undefined || hasReachedLimit) return kept;
  const oldestAt = queue.oldestEnqueuedAt();
  const forecast =
    cause === undefined
      ? lossByAge(queue.settings, oldestAt === 0 ? 0 : now - oldestAt)
      : behind?.facts.forecast;
  return kept.map((one) => (one === obstacle ? { ...one, facts: { ...one.facts, forecast } } : one));
}

/**
 * Joins the limits that a queue has reached with the problem that keeps it from being emptied, if it has one. A missing consumer or
 * a pause is only the explanation, and a stalled one is the problem, because it names a client.
 */
export function withLimitsReached(
  limits: readonly Json<'Problem'>[],
  others: readonly Json<'Problem'>[],
): readonly Json<'Problem'>[] {
  const [limit] = limits;
  const cause = others.find(
    ({ code }) => OBSTACLES.includes(code) || code === 'no-consumer' || code === 'paused',
  );
  if (limit === undefined || cause === undefined) return [...limits, ...others];
  const isMissing = !OBSTACLES.includes(cause.code);
  const parts = isMissing ? [...limits, cause] : [cause, ...limits];
  const joined = {
    ...(isMissing ? limit : cause),
    message: parts.map(({ message }) => message).join(' '),
    advice: cause.advice,
  };
  return [joined, ...others.filter((one) => one !== cause)];
}

/** Of one reader's findings, one for each member's blocked partitions in a topic, and one for a topic's deleted records. */
export function joinPartitions(found: readonly Finding[]): readonly Finding[] {
  const keyOf = ({ code, source, facts }: Finding): string =>
    `${code} ${source.channel} ${'member' in facts ? facts.member.id : ''}`;
  return Array.from(Map.groupBy(found, keyOf).values(), (all) => {
    const [first, ...rest] = all as [Finding, ...Finding[]];
    if (rest.length === 0) return first;
    const sum = (read: (facts: Finding['facts']) => number): number =>
      all.reduce((total, { facts }) => total + read(facts), 0);
    const sums =
      'count' in first.facts
        ? { count: sum((facts) => ('count' in facts ? (facts.count ?? 0) : 0)) }
        : { further: rest.length };
    return { ...first, facts: { ...first.facts, ...sums, waiting: sum(({ waiting = 0 }) => waiting) } };
  });
}
