/* What the variations do to an AMQP script. Both servers take the varied steps, and RabbitMQ ignores the arguments for groups. */
import { GROUP_HEADER, groupModeOf, type Variation } from '../../explorer/variations/table.ts';
import { unvaried, withEffect, type VariedStep } from '../../explorer/variations/varied-steps.ts';
import { isShort } from './differences/situation.ts';
import { stepsOf, type Step, type Table } from './steps.ts';

type Steps = readonly VariedStep<Step>[];

/** More than the broker sorts into groups, or dispatches to a consumer, without a break. */
const BURST = 300;
/** The bodies of a burst end with this number, so that they have four bytes like the longest of the others. */
const LAST_NUMBER = 999;
/** Larger than a frame and than a small block of the store, and larger than a large block. */
const PADDINGS = [140_000, 140_000, 140_000, 1_200_000];
const PADDED_MAX = 12;
/** With two priorities, a quorum queue treats all up to this one alike. */
const NORMAL_PRIORITY_MAX = 4;
/** The arguments that a policy can replace. */
const POLICY_KEYS = /^x-(dead-letter-|max-length|overflow|message-ttl|delivery-limit|group-)/;
/** RabbitMQ refuses an empty policy, which one with only the keys of groups would be for it. */
const HARMLESS_POLICY = { 'queue-leader-locator': 'client-local' };

const plain = (steps: Steps): Step[] => steps.map(({ step }) => step);

function filterKeys(table: Table | undefined, test: (key: string) => boolean): Table {
  return Object.fromEntries(Object.entries(table ?? {}).filter(([key]) => test(key)));
}

/** The first publish after the first consumer, or else the first publish, repeats its last message. */
function addBurst(steps: Steps): Steps {
  const consumer = steps.findIndex(({ step }) => step.do === 'consume');
  const publishes = steps.filter(({ step }) => step.do === 'publish');
  const chosen = publishes.find((one) => steps.indexOf(one) > consumer) ?? publishes[0];
  if (chosen?.step.do !== 'publish') return steps;
  const { step } = chosen;
  const burst = Array.from({ length: BURST }, (_, i) => ({
    ...step.messages.at(-1)!,
    body: `m${LAST_NUMBER - BURST + 1 + i}`,
  }));
  const longer = { ...step, messages: [...step.messages, ...burst] };
  return steps.with(steps.indexOf(chosen), withEffect(chosen, longer, 'bursts', BURST));
}

/** Pads the first message of the first publishes. */
function enlargeBodies(steps: Steps): Steps {
  // The size of a body is meant to make a difference to a limit in bytes.
  if (JSON.stringify(steps).includes('max-length-bytes')) return steps;
  let padded = 0;
  return steps.map((one) => {
    const { step } = one;
    if (step.do !== 'publish' || padded === PADDED_MAX) return one;
    const first = { ...step.messages[0]!, padding: PADDINGS[padded++ % PADDINGS.length] };
    return withEffect(one, { ...step, messages: step.messages.with(0, first) }, 'large-bodies', 1);
  });
}

/** Whether docs/reference/message-groups.md says that groups make a difference to this queue. */
function differsWithGroups(steps: readonly Step[], name: string): boolean {
  const declarations = stepsOf(steps, 'queue').flatMap((step) =>
    step.name === name ? [step.args ?? {}] : [],
  );
  const policies = stepsOf(steps, 'policy').filter((step) => step.name === name);
  const messages = stepsOf(steps, 'publish').flatMap((step) => step.messages);
  const hasPriorities = declarations.some(
    (args) =>
      'x-max-priority' in args ||
      (args['x-queue-type'] === 'quorum' &&
        messages.some(({ priority = 0 }) => priority > NORMAL_PRIORITY_MAX)),
  );
  // With groups, a message expires wherever it is. That shows only behind a message that lives longer.
  const expiresBehindHead =
    messages.some(({ expiration }) => isShort(expiration)) ||
    policies.some(({ definition }) => isShort(definition?.['message-ttl']));
  return hasPriorities || expiresBehindHead;
}

function addGroups(steps: Steps, mode: string): Steps {
  const all = plain(steps);
  return steps.map((one) => {
    const { step } = one;
    if (step.do === 'publish') {
      const messages = step.messages.map((message) => ({
        ...message,
        headers: { ...message.headers, [GROUP_HEADER]: `${mode}-groups-${message.body}` },
      }));
      return { ...one, step: { ...step, messages } };
    }
    if (step.do !== 'queue' || differsWithGroups(all, step.name)) return one;
    const args = { ...step.args, 'x-group-mode': mode, 'x-group-header': GROUP_HEADER };
    return { ...one, step: { ...step, args } };
  });
}

/** Moves a queue's arguments into a policy, which is set after the first publish that names the queue. */
function setLate(steps: Steps, name: string): Steps {
  const declarations = stepsOf(plain(steps), 'queue').filter((step) => step.name === name);
  const moved = Object.entries(filterKeys(declarations[0]!.args, (key) => POLICY_KEYS.test(key)));
  const declaredAt = steps.findIndex(({ step }) => step === declarations[0]);
  const at = steps.findIndex(
    ({ step }, i) => i > declaredAt && step.do === 'publish' && step.messages.some(({ key }) => key === name),
  );
  // A queue has one policy, which would also apply to a later queue of the name with other arguments.
  const isReplaced = new Set(declarations.map(({ args }) => JSON.stringify(args))).size > 1;
  if (at < 0 || moved.length === 0 || isReplaced) return steps;
  const late = {
    ...HARMLESS_POLICY,
    ...Object.fromEntries(moved.map(([key, value]) => [key.slice(2), value])),
  };
  // A new time to live is only for new messages, which would then expire behind the backlog in a queue with groups.
  const staysFirst = (key: string): boolean => !POLICY_KEYS.test(key) || key === 'x-message-ttl';
  const definition = filterKeys(late, (key) => key !== 'message-ttl');
  return steps.flatMap((one, i): Steps => {
    const { step, origin } = one;
    if (i === at)
      return [one, withEffect({ step, origin }, { do: 'policy', name, definition }, 'late-settings', 1)];
    if (step.do === 'queue' && step.name === name)
      return [{ ...one, step: { ...step, args: filterKeys(step.args, staysFirst) } }];
    if (step.do !== 'policy' || step.name !== name || step.operator || i < at) return [one];
    return [{ ...one, step: { ...step, definition: { ...step.definition, ...definition } } }];
  });
}

export function vary(given: readonly Step[], variations: readonly Variation[]): Steps {
  const mode = groupModeOf(variations);
  let steps: Steps = unvaried(given);
  if (variations.includes('bursts')) steps = addBurst(steps);
  if (variations.includes('large-bodies')) steps = enlargeBodies(steps);
  if (mode !== undefined) steps = addGroups(steps, mode);
  if (variations.includes('late-settings'))
    for (const name of new Set(stepsOf(given, 'queue').map((step) => step.name)))
      steps = setLate(steps, name);
  return steps;
}

/** RabbitMQ refuses a policy with the keys for groups. */
export function forReference(step: Step): Step {
  if (step.do !== 'policy' || step.definition === undefined) return step;
  return { ...step, definition: filterKeys(step.definition, (key) => !key.startsWith('group-')) };
}
