/* Where a migrated estate may differ from its copy. Each entry applies only if the plan has named the difference. */
import { SCRIPT_DIFFERENCES } from '../amqp/differences/index.ts';
import type { Difference, Outcome } from '../suite.ts';
import { differingObservers, mapLines } from '../views.ts';
import type { Step } from './steps.ts';
import {
  hasSameVolumes,
  isConfinedTo,
  isQuorum,
  isShort,
  readyOf,
  type Seen as AmqpSeen,
} from '../amqp/differences/situation.ts';
import { stepsOf } from '../amqp/steps.ts';

type Seen = Outcome<Step>;

/** The first group of each line of the plan that matches. */
function named({ polymq }: Seen, pattern: RegExp): string[] {
  return (polymq['plan'] ?? []).flatMap((line) => pattern.exec(line)?.[1] ?? []);
}

/** The resource that an observer watches. */
function resourceOf(observer: string): string {
  return observer.slice(observer.lastIndexOf(' ') + 1);
}

const asScript = (seen: Seen): AmqpSeen => seen as Outcome as AmqpSeen;
const isRequeued = (line: string): boolean => line.endsWith(' redelivered');
const hasHighPriority = (line: string): boolean => Number(/priority=(\d+)/.exec(line)?.[1] ?? 0) > 4;

function isUncopied(seen: Seen, observer: string): boolean {
  const left = named(seen, /queue '(@\w+)'.*: it is an auto-delete queue that is empty/);
  return left.includes(resourceOf(observer)) && !seen.polymq[observer]?.length;
}

function isLeftFull(seen: Seen, observer: string): boolean {
  const announced = named(seen, /queue '(@\w+)'.* may not fit/);
  const full = named(seen, /^polymq: queue '(@\w+)'.* left in RabbitMQ: it is full in Polymq/).filter((one) =>
    announced.includes(one),
  );
  // The command's last line says that the migration is not complete.
  return observer === 'command'
    ? full.length === seen.polymq[observer]!.length - 1
    : full.includes(resourceOf(observer));
}

function lacksOnlyExpired(seen: Seen, observer: string): boolean {
  const queue = resourceOf(observer);
  const expiring = stepsOf(asScript(seen).steps, 'publish').flatMap(({ messages }) =>
    messages.filter(({ expiration }) => isShort(expiration)),
  );
  const lacking = readyOf(seen.reference, queue) - readyOf(seen.polymq, queue);
  return named(seen, /(include expired messages)/).length > 0 && lacking > 0 && lacking <= expiring.length;
}

/** Whether the move has just left counts that differ for this reason, and otherwise only for the two others. */
function isCountsOfMove(seen: Seen, isReason: typeof isUncopied): boolean {
  const observers = differingObservers(seen);
  return (
    seen.steps.at(-1)?.do === 'migrate' &&
    observers.some((one) => isReason(seen, one)) &&
    observers.every((one) => [isUncopied, isLeftFull, lacksOnlyExpired].some((test) => test(seen, one)))
  );
}

export const MIGRATION_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'an accepted risk',
    reason: 'The operator has chosen to move a queue or an exchange that differs.',
    documented: 'until you remove the cause or accept it',

    rewrite(seen) {
      const accepted = named(seen, /\(--accept \w+:\w+\/(@(?:p0|xr))\)$/);
      const observers = differingObservers(seen).filter((one) => accepted.includes(resourceOf(one)));
      return {
        ...seen.reference,
        ...Object.fromEntries(observers.map((one) => [one, seen.polymq[one] ?? []])),
      };
    },
  },
  {
    name: 'an empty auto-delete queue is not copied',
    reason: 'Without a consumer, nothing would ever delete the copy.',
    documented: 'auto-delete queues that are empty',
    explains: (seen) => isCountsOfMove(seen, isUncopied),
  },
  {
    name: 'a backlog above its limit waits for room',
    reason: 'The command makes no queue drop a message, so it leaves the rest in RabbitMQ and fails.',
    documented: 'moves only as its consumers make room',
    explains: (seen) => isCountsOfMove(seen, isLeftFull),
  },
  {
    name: 'expired messages behind the head do not move',
    reason: 'RabbitMQ counts them until they reach the head, and then expires them.',
    documented: 'The time to live begins again',
    explains: (seen) => isCountsOfMove(seen, lacksOnlyExpired),
  },
  {
    name: "the order between a quorum queue's priorities and requeued messages",
    reason: 'RabbitMQ does not say whose turn it is, and keeps requeued messages in a line of their own.',
    documented: 'In order within each priority',
    explains(seen) {
      const script = asScript(seen);
      // The first deliveries of a priority on one server must be the start of those on the other.
      const keepsOrder = (observer: string, isHigh: boolean): boolean => {
        const [a = [], b = []] = [seen.reference, seen.polymq].map((view) =>
          (view[observer] ?? []).filter((line) => !isRequeued(line) && hasHighPriority(line) === isHigh),
        );
        return a.every((line, at) => at >= b.length || line === b[at]);
      };
      const hasCause = (observer: string): boolean =>
        [seen.reference, seen.polymq].some((view) =>
          view[observer]?.some((one) => isRequeued(one) || hasHighPriority(one)),
        );
      return (
        named(seen, /(but not between priorities or among requeued messages)/).length > 0 &&
        isConfinedTo(script, (queue) => isQuorum(script, queue)) &&
        hasSameVolumes(script) &&
        differingObservers(seen).every(
          (one) => one.includes(' from ') && hasCause(one) && keepsOrder(one, true) && keepsOrder(one, false),
        )
      );
    },
  },
  {
    name: "a rejected dead letter's delivery count",
    reason:
      'RabbitMQ shows the same count for a rejection in the previous queue as for a return to this one.',
    documented: 'delivery counts continue',
    rewrite(seen) {
      if (named(seen, /(may count one delivery more)/).length === 0) return seen.reference;
      return mapLines(seen.reference, (line, observer) => {
        const higher = line.replace(/(?<=x-delivery-count:l)\d+/, (count) => String(Number(count) + 1));
        const ours = seen.polymq[observer] ?? [];
        return line.includes('reason:S"rejected"') && !ours.includes(line) && ours.includes(higher)
          ? higher
          : line;
      });
    },
  },
];

/** After the move, the script also meets the differences of the protocol itself. They ignore the steps that they do not know. */
export const DIFFERENCES = [
  ...MIGRATION_DIFFERENCES,
  ...(SCRIPT_DIFFERENCES as readonly unknown[] as readonly Difference<Step>[]).map(
    (difference): Difference<Step> => ({
      ...difference,
      // A message that RabbitMQ dead-lettered before the move is as RabbitMQ made it, so a line that already agrees stays.
      rewrite(seen) {
        const changed = Object.entries(difference.rewrite?.(seen) ?? seen.reference).map(
          ([observer, lines]) => {
            const [before = [], ours = []] = [seen.reference[observer], seen.polymq[observer]];
            const keepsPlaces = lines.length === before.length && difference.name.includes('CC');
            return [
              observer,
              keepsPlaces ? lines.map((line, at) => (before[at] === ours[at] ? ours[at]! : line)) : lines,
            ];
          },
        );
        return Object.fromEntries(changed) as Seen['reference'];
      },
      // None of them is a reason for a difference that the move itself shows.
      explains: (seen) => seen.steps.at(-1)?.do !== 'migrate' && difference.explains?.(seen) === true,
    }),
  ),
];
