/* Finds the AMQP queues to which groups with distinct keys must make no difference. docs/reference/message-groups.md has the exceptions. */
import { findAttribute, type Copy } from '../model/copy.ts';
import { KINDS } from '../model/kinds/index.ts';
import { Model } from '../model/model.ts';
import { predict } from '../model/steps.ts';
import type { Resource, Setup } from '../script.ts';
import { addGroupKeys, type IsPredictable, type Steps } from './messages.ts';
import { GROUP_HEADER } from './table.ts';

/** With a version, quorum queues have priorities, and messages expire only at the head. */
const hasVersion = ({ settings }: Setup): boolean =>
  settings?.['CONNECTORS_AMQP_RABBITMQ_VERSION'] !== undefined;

/** Whether priorities could put these messages in another order than that of their arrival. */
export function hasMixedPriorities(queue: Resource, copies: readonly Copy[], setup: Setup): boolean {
  return (
    queue.type === 'quorum' && hasVersion(setup) && new Set(copies.map(({ priority }) => priority)).size > 1
  );
}

export function expiresBehindHead(copies: readonly Copy[], setup: Setup): boolean {
  return hasVersion(setup) && copies.some((copy, i) => i > 0 && copy.expiresAt! < copies[i - 1]!.expiresAt!);
}

/** Two copies of one message have one key, so the first blocks the second. */
function sharesKeys(copies: readonly Copy[]): boolean {
  const keys = copies.flatMap((copy) => findAttribute(copy, GROUP_HEADER)?.[1] ?? []);
  return new Set(keys).size < keys.length;
}

/** Groups take turns. So a requeued message does not return to its place, and the messages without a key share one turn. */
function mayLoseOrder(copies: readonly Copy[]): boolean {
  const keyless = copies.filter((copy) => findAttribute(copy, GROUP_HEADER) === undefined);
  return (
    (copies.length > 1 && copies.some(({ wasDelivered }) => wasDelivered)) ||
    (keyless.length > 1 && copies.some((copy) => findAttribute(copy, GROUP_HEADER))) ||
    sharesKeys(copies)
  );
}

/** For each queue that can have groups, whether they may change the order of its messages. */
function findQueues(setup: Setup, steps: Steps, mode: string): Map<string, boolean> {
  const model = new Model(KINDS, setup);
  const queues = new Map<string, boolean>();
  const differing = new Set<string>();
  for (const { step } of steps) {
    predict(model, step);
    for (const queue of model.all('amqp-queue')) {
      const copies = model.copies(queue);
      // A route or a shovel that has to wait requeues what it has taken.
      const isHeldUp = copies.length > 1 && model.movers(queue).length > 0;
      queues.set(queue.name, queues.get(queue.name) === true || isHeldUp || mayLoseOrder(copies));
      if (
        queue.groups !== undefined ||
        queue.type === 'priority' ||
        hasMixedPriorities(queue, copies, setup) ||
        expiresBehindHead(copies, setup) ||
        // The model keeps the order of what an alias sends, even in a queue with groups.
        (mayLoseOrder(copies) && copies.some(({ isAliased }) => isAliased)) ||
        (mode === 'ordered' && sharesKeys(copies))
      )
        differing.add(queue.name);
    }
  }
  return new Map([...queues].filter(([name]) => !differing.has(name)));
}

/** Fair groups are how the model knows that a queue promises no order. */
function withoutOrder(steps: Steps, name: string): Steps {
  return steps.map((one) => {
    const { step } = one;
    if (step.do === 'create' && step.name === name) return { ...one, step: { ...step, groups: 'fair' } };
    if (step.do !== 'restart' || step.declare?.name !== name) return one;
    return { ...one, step: { ...step, declare: { ...step.declare, groups: 'fair' } } };
  });
}

/** Gives the messages their keys, and finds the queues that get groups. */
export function addGroups(
  setup: Setup,
  given: Steps,
  mode: string,
  isPredictable: IsPredictable,
): { steps: Steps; grouped: Set<string> } {
  const grouped = new Set<string>();
  let steps = addGroupKeys(given, mode);
  if (!JSON.stringify(given).includes('"amqp-queue_') || !isPredictable(steps))
    return { steps: given, grouped };
  for (const [name, losesOrder] of findQueues(setup, steps, mode)) {
    const candidate = losesOrder ? withoutOrder(steps, name) : steps;
    if (losesOrder && !isPredictable(candidate)) continue;
    steps = candidate;
    grouped.add(name);
  }
  return { steps, grouped };
}
