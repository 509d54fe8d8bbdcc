/* Where a migrated estate may differ from its copy. Each entry applies only if the plan has named the difference. */
import { SCRIPT_DIFFERENCES } from '../amqp/differences/index.js';
import type { Difference, Outcome, View } from '../suite.js';
import { differingObservers, mapLines } from '../views.js';
import type { Step } from './steps.js';
import {
  hasSameVolumes,
  isConfinedTo,
  isQuorum,
  type Seen as AmqpSeen,
} from '../amqp/differences/situation.js';
import { stepsOf } from '../amqp/steps.js';

type Seen = Outcome<Step>;

/** The first group of each line of the plan that matches. */
function named({ polymq }: Seen, pattern: RegExp): string[] {
  return (polymq['plan'] ?? []).flatMap((line) => pattern.exec(line)?.[1] ?? []);
}

/** The resource that an observer watches. */
function resourceOf(observer: string): string {
  return observer.slice(observer.lastIndexOf(' ') + 1);
}

function bodyOf(line: string): string | undefined {
  return /"(m\d+)"/.exec(line)?.[1];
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
    explains(seen) {
      const left = named(seen, /queue '(@\w+)'.*: it is an auto-delete queue that is empty/);
      return differingObservers(seen).every(
        (one) => left.includes(resourceOf(one)) && !seen.polymq[one]?.length,
      );
    },
  },
  {
    name: 'a backlog above its limit waits for room',
    reason: 'The command makes no queue drop a message, so it leaves the rest in RabbitMQ and fails.',
    documented: 'moves only as its consumers make room',
    explains(seen) {
      const announced = named(seen, /queue '(@\w+)'.* may not fit/);
      const full = named(seen, /^polymq: queue '(@\w+)'.* left in RabbitMQ: it is full in Polymq/);
      return (
        full.length > 0 &&
        full.length === (seen.polymq['command']?.length ?? 0) - 1 &&
        full.every((queue) => announced.includes(queue)) &&
        differingObservers(seen).every((one) => one === 'command' || full.includes(resourceOf(one)))
      );
    },
  },
  {
    name: "the turns of a quorum queue's priorities",
    reason:
      'RabbitMQ does not say whose turn it is, and delivers requeued messages first whatever their priority.',
    documented: 'In order within each priority',
    explains(seen) {
      const script = seen as Outcome as AmqpSeen;
      const before = script.steps.slice(
        0,
        Math.max(
          seen.steps.findIndex((step) => step.do === 'migrate'),
          0,
        ),
      );
      const hasHigh = stepsOf(before, 'publish').some(({ messages }) =>
        messages.some(({ priority = 0 }) => priority > 4),
      );
      const inClass = (view: View, observer: string, isHigh: boolean): string[] =>
        (view[observer] ?? []).filter((line) => Number(/priority=(\d+)/.exec(line)?.[1] ?? 0) > 4 === isHigh);
      // Within a priority, one server's deliveries must be the start of the other's.
      const keepsOrder = (observer: string): boolean =>
        [true, false].every((isHigh) => {
          const [a, b] = [seen.reference, seen.polymq].map((view) =>
            inClass(view, observer, isHigh).map(bodyOf),
          );
          return a!.every((body, at) => at >= b!.length || body === b![at]);
        });
      return (
        hasHigh &&
        named(seen, /(but not between priorities)/).length > 0 &&
        isConfinedTo(script, (queue) => isQuorum(script, queue)) &&
        hasSameVolumes(script) &&
        differingObservers(seen).every((one) => one.includes(' from ') && keepsOrder(one))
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
      // None of them is a reason for a difference that the move itself shows.
      explains: (seen) => seen.steps.at(-1)?.do !== 'migrate' && difference.explains?.(seen) === true,
    }),
  ),
];
