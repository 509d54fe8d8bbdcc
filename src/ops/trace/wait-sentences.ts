import { STUCK_AFTER_MS, type Inspection, type Wait } from '../../core/waiting-types.ts';

type Moment = Pick<Inspection, 'now' | 'terms'>;

/** Why a message waits, as a sentence fragment. It names a connection only if the wait has one. */
export function sentenceOf(wait: Wait, moment: Moment): string {
  const { ahead = 0 } = wait;
  const cause = causeOf(wait, moment);
  if (ahead === 0) return cause;
  const where = wait.group === undefined ? '' : ` in its ${groupOf(wait, moment)}`;
  return `${cause}; ${ahead} ready ${ahead === 1 ? 'message is' : 'messages are'} ahead of it${where}`;
}

function groupOf({ group }: Wait, { terms }: Moment): string {
  return group === undefined ? terms.groupTerm : `${terms.groupTerm} '${group}'`;
}

/** Whether the message will probably stay until somebody acts. */
export function isStuck({ code, since, until, readyAt, blocker }: Wait, now: number): boolean {
  const isLong = (start: number | undefined): boolean => start !== undefined && now - start >= STUCK_AFTER_MS;
  switch (code) {
    case 'dead-letter-held':
    case 'queue-paused':
      return true;
    case 'fault':
      return until === undefined || isLong(readyAt);
    case 'group-blocked':
      // In a long backlog that moves, the message is old and the blocker is new. One that fails again and again is never held for long.
      if (blocker?.code === 'dead-letter-held' || isLong(blocker?.since)) return true;
      return blocker !== undefined && blocker.isRedelivered !== false && isLong(readyAt);
    case 'no-consumer':
    case 'not-polled':
    case 'paused':
    case 'in-flight-limit':
    case 'store-behind':
      return isLong(readyAt) && isLong(since ?? readyAt);
    case 'in-flight':
    case 'prefetch-limit':
      return isLong(since);
    default:
      return false;
  }
}

function causeOf(wait: Wait, moment: Moment): string {
  const { now, terms } = moment;
  const { since, until, detail, count = 0 } = wait;
  const who = consumerOf(wait);
  const ago = `${spanOf(now - (since ?? now))} ago`;
  const end = until === undefined ? '' : ` until ${timeOf(until, now)}`;
  switch (wait.code) {
    case 'in-flight':
      return `it is in flight with ${who}${since === undefined ? '' : `, which got it ${ago}`}; ${leaseEndOf(wait, moment)}`;
    case 'ack-waits':
      return `it was acknowledged, but its ${terms.groupTerm} waits for ${blockerOf(wait, moment)}`;
    case 'group-blocked':
      return `its ${groupOf(wait, moment)} is blocked by ${blockerOf(wait, moment)}`;
    case 'group-locked':
      return `it waits for the lock on ${terms.groupTerm} ${detail ?? ''}, held by ${who}${end}`;
    case 'parked':
      return `it is ${terms.parkedTerm ?? 'parked'}, and only a receive by its sequence number gets it`;
    case 'delayed':
      return `it is delayed${end}`;
    case 'back-off':
      return `it was released, and waits for its next delivery${end}`;
    case 'fault':
      return detail ?? `an injected fault holds it back${end}`;
    case 'dead-letter-held':
      return `it became a dead letter ${ago}, and waits here ${detail === undefined ? 'until its target exists and has room' : `because ${detail}`}`;
    case 'no-consumer':
      if (detail !== undefined)
        return `no receiver has accepted its ${terms.groupTerm} ${detail}${count === 0 ? '' : `; receivers hold ${count} ${count === 1 ? 'other' : 'others'}`}`;
      return since === undefined
        ? 'there is no consumer, and nobody has polled for messages since the broker started'
        : `there is no consumer; the last one, ${who}, left ${ago}`;
    case 'not-polled':
      return `there is no consumer: nobody has polled since ${timeOf(since ?? now, now)}, when ${who} did`;
    case 'prefetch-limit':
      return limitOf(wait, moment);
    case 'paused':
      return `${count > 1 ? `all ${count} consumers are paused, among them ${who}` : `its only consumer, ${who}, is paused`}${end}: ${detail ?? 'no reason is known'}`;
    case 'queue-paused':
      return `an operator paused its deliveries ${ago}`;
    case 'in-flight-limit':
      return `the limit on messages in flight is reached, with ${count}, so polls return nothing`;
    case 'seeking':
      return 'deliveries are paused while a seek replaces the messages';
    case 'store-behind':
      return 'deliveries are paused because the store cannot keep up with writes';
    case 'in-line':
      if (wait.hasSelector === true)
        return `it is ready, but ${who} has a selector and takes only the messages that match it`;
      return since === undefined
        ? `it is ready, and ${who} is taking messages`
        : `it is ready for the next poll; ${who} last polled ${ago}`;
    default:
      return detail ?? 'the reason is not known';
  }
}

function blockerOf({ blocker }: Wait, moment: Moment): string {
  const message = blocker?.id === undefined ? 'an earlier message' : `message ${blocker.id}`;
  if (blocker === undefined) return message;
  const { code, since, until } = blocker;
  if (code === 'dead-letter-held') return `${message}, which is a dead letter that waits for its target`;
  if (code !== 'in-flight')
    return `${message}, which waits for its next delivery until ${timeOf(until ?? moment.now, moment.now)}`;
  const holds = since === undefined ? 'holds' : `has held for ${spanOf(moment.now - since)}`;
  return `${message}, which ${consumerOf(blocker)} ${holds}; ${leaseEndOf(blocker, moment)}`;
}

function leaseEndOf({ until }: Wait, { now, terms }: Moment): string {
  return until === undefined
    ? 'it stays there until it is acknowledged or released'
    : `the ${terms.leaseTerm} ends at ${timeOf(until, now)}`;
}

function limitOf(wait: Wait, { terms }: Moment): string {
  const { count = 1, prefetch } = wait;
  const who = consumerOf(wait);
  if (count > 1)
    return `all ${count} consumers are at their ${terms.prefetchTerm}, among them ${who}${prefetch === undefined ? '' : ` with ${prefetch} unacknowledged`}`;
  return prefetch === undefined
    ? `its only consumer, ${who}, takes no more for now: it has reached a limit on bytes or a shared limit, or it reads slowly`
    : `its only consumer, ${who}, is at its ${terms.prefetchTerm} of ${prefetch} unacknowledged ${prefetch === 1 ? 'message' : 'messages'}`;
}

function consumerOf({ consumer, connection }: Wait): string {
  const name = consumer === undefined || consumer === '' ? 'a consumer' : consumer;
  if (connection === undefined) return name;
  return `${name} (${connection.name === undefined ? '' : `${connection.name} `}at ${connection.address})`;
}

function timeOf(at: number, now: number): string {
  const distance = at > now ? `in ${spanOf(at - now)}` : `${spanOf(now - at)} ago`;
  const date = new Date(at);
  return Number.isNaN(date.getTime()) ? distance : `${date.toISOString().replace(/\.\d+/, '')} (${distance})`;
}

const UNITS = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

function spanOf(ms: number): string {
  const seconds = Math.max(Math.round(ms / 1000), 0);
  const [unit, size] = UNITS.find(([, length]) => seconds >= 2 * length) ?? ['second', 1];
  const count = Math.round(seconds / size);
  return `${count} ${unit}${count === 1 ? '' : 's'}`;
}
