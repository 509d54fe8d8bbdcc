/* The variations that change a script's messages. The model sees the changed script, and a change that it cannot predict is left out. */
import { Plan } from '../generate/plan.ts';
import type { KnownFault } from '../known-faults.ts';
import { ABILITIES } from '../model/abilities.ts';
import { Undetermined } from '../model/copy.ts';
import type { Model } from '../model/model.ts';
import { fillOf } from '../model/quota.ts';
import type { Message, Setup, Step } from '../script.ts';
import { GROUP_HEADER } from './table.ts';
import { withEffect, type VariedStep } from './varied-steps.ts';

export type Steps = readonly VariedStep<Step>[];
export type IsPredictable = (steps: Steps) => boolean;

/** Several batches of SQS, and more than a consumer's usual prefetch. */
const BURST = 45;
/** Above the numbers of a script's own messages. */
const BURST_NUMBERS_FROM = 10_000;
/** Larger than an AMQP frame and than a small block of the store, and within the limits of SNS and Service Bus. */
const PADDING = 140_000;
/** Each attempt runs the model over the whole script. */
const ATTEMPTS_MAX = 4;
/** With one more, a message still has room for the attribute that a route adds in SQS. */
const ATTRIBUTES_MAX = 8;

const isNumbered = ({ body }: Message): boolean =>
  /^(\{"n":")?#\d+/.test(body ?? '') && !body!.includes('dots>');

/** The invariants ask how full a script's own quota is, which a burst can leave open. */
function isFillKnown(model: Model): boolean {
  try {
    if (model.cappedStores > 0) fillOf(model);
    return true;
  } catch (error) {
    if (error instanceof Undetermined) return false;
    throw error;
  }
}

export function predictableIn(setup: Setup, faults: readonly KnownFault[]): IsPredictable {
  return (steps) => {
    const plan = new Plan(setup, faults);
    return steps.every(({ step }) => plan.add(step) && isFillKnown(plan.model));
  };
}

type Change = (one: VariedStep<Step>, send: Step<'send'>) => Steps | undefined;

/** Replaces the first sends for which `change` gives steps. */
export function changeSends(given: Steps, isPredictable: IsPredictable, change: Change): Steps {
  let steps = given;
  let attempts = 0;
  for (const one of given) {
    const changed = one.step.do === 'send' ? change(one, one.step) : undefined;
    if (changed === undefined) continue;
    const candidate = steps.toSpliced(steps.indexOf(one), 1, ...changed);
    if (isPredictable(candidate)) steps = candidate;
    if (++attempts === ATTEMPTS_MAX) break;
  }
  return steps;
}

/** Repeats a message of a send, with other numbers and ids. */
export const addBurst: Change = (one, send) => {
  const sample = send.messages.findLast(isNumbered);
  if (sample === undefined) return undefined;
  const burst = Array.from({ length: BURST }, (_, i) => {
    const number = BURST_NUMBERS_FROM + one.origin * BURST + i;
    return { ...sample, body: sample.body!.replace(/#\d+/, `#${number}`), id: sample.id && `id${number}` };
  });
  return [withEffect(one, { ...send, messages: [...send.messages, ...burst] }, 'bursts', BURST)];
};

export const enlargeBody: Change = (one, send) => {
  const at = send.messages.findIndex(isNumbered);
  const small = send.messages[at];
  if (small === undefined) return undefined;
  const large = { ...small, body: small.body!.replace(/#\d+/, `$&<${PADDING} dots>`) };
  return [withEffect(one, { ...send, messages: send.messages.with(at, large) }, 'large-bodies', 1)];
};

/** Gives a key of its own to each message that is sent with AMQP, or that has room for one more attribute. */
export function addGroupKeys(steps: Steps, mode: string): Steps {
  return steps.map((one) => {
    const { step, origin } = one;
    if (step.do !== 'send') return one;
    const messages = step.messages.map((message, i): Message => {
      const { attributes = [] } = message;
      const isAmqp = ABILITIES[step.via].protocol === 'amqp';
      if (step.via === 'eventbridge' || (!isAmqp && attributes.length > ATTRIBUTES_MAX)) return message;
      return { ...message, attributes: [...attributes, [GROUP_HEADER, `${mode}-groups-${origin}-${i}`]] };
    });
    return { ...one, step: { ...step, messages } };
  });
}
