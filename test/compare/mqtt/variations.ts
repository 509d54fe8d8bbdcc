/* What the variations do to a script for MQTT. Both servers take the varied steps. */
import type { Variation } from '../../explorer/variations/table.ts';
import { unvaried, withEffect, type VariedStep } from '../../explorer/variations/varied-steps.ts';
import type { Step } from './steps.ts';

type Steps = readonly VariedStep<Step>[];

const BURST = 99;
/** Larger than a small block of the store. */
const PADDING = 140_000;
const PADDED_MAX = 12;

/** Repeats the last message of the script's middle publish. The ids of later messages make room, because ids must rise. */
function addBurst(steps: Steps): Steps {
  const publishes = steps.filter(({ step }) => step.do === 'publish' && step.messages.at(-1)!.id > 0);
  const chosen = publishes[publishes.length >> 1];
  if (chosen?.step.do !== 'publish') return steps;
  const { messages } = chosen.step;
  const last = messages.at(-1)!;
  const burst = Array.from({ length: BURST }, (_, i) => ({ ...last, id: last.id + 1 + i }));
  const longer = withEffect(chosen, { ...chosen.step, messages: [...messages, ...burst] }, 'bursts', BURST);
  const shift = (key: string, value: unknown): unknown =>
    key === 'id' && Number(value) > last.id ? Number(value) + BURST : value;
  return steps.map((one) => {
    if (one === chosen) return longer;
    // The id of a subscription is not that of a message.
    return one.step.do === 'subscribe' ? one : (JSON.parse(JSON.stringify(one), shift) as VariedStep<Step>);
  });
}

/** Pads the first message of the first publishes, unless its payload must be empty. */
function enlargeBodies(steps: Steps): Steps {
  let padded = 0;
  return steps.map((one) => {
    const { step } = one;
    if (step.do !== 'publish' || step.messages[0]!.id === 0 || padded++ >= PADDED_MAX) return one;
    const messages = step.messages.with(0, { ...step.messages[0]!, padding: PADDING });
    return withEffect(one, { ...step, messages }, 'large-bodies', 1);
  });
}

export function vary(given: readonly Step[], variations: readonly Variation[]): Steps {
  const steps = variations.includes('bursts') ? addBurst(unvaried(given)) : unvaried(given);
  return variations.includes('large-bodies') ? enlargeBodies(steps) : steps;
}
