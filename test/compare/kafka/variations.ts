/* What the variations do to a script for Kafka. Both servers take the varied steps. */
import type { Variation } from '../../explorer/variations/table.ts';
import { unvaried, withEffect, type VariedStep } from '../../explorer/variations/varied-steps.ts';
import { topicOf } from './context.ts';
import { TIMES } from './records.ts';
import type { Step, StepOf } from './steps.ts';

type Steps = readonly VariedStep<Step>[];

const BURST = 150;
/** Larger than a small block of the store. A batch of three such records is within the default limit. */
const PADDING = 140_000;
const PADDED_SENDS = 3;

/** Changes the first sends that have no flaw. */
function changeSends(
  steps: Steps,
  count: number,
  change: (one: VariedStep<Step>, send: StepOf<'send'>) => VariedStep<Step>,
): Steps {
  let left = count;
  return steps.map((one) =>
    one.step.do === 'send' && !one.step.flaw && left-- > 0 ? change(one, one.step) : one,
  );
}

/** A topic gets its settings after the first send to it. The session itself needs those of the topics `c` and `d`. */
function setLate(steps: Steps): Steps {
  const withheld = new Map<string, Readonly<Record<string, string>>>();
  return steps.flatMap((one): Steps => {
    const { step, origin } = one;
    if (step.do === 'createTopic' && !/[cd]/.test(step.topic)) {
      withheld.set(step.topic, step.settings ?? {});
      return [{ ...one, step: { ...step, settings: undefined } }];
    }
    const changes = (step.do === 'send' ? step.to.map(topicOf) : []).flatMap((topic) => {
      const settings = Object.entries(withheld.get(topic) ?? {});
      withheld.delete(topic);
      return settings.map(([name, value]): Step => ({ do: 'configure', topic, name, value }));
    });
    return [one, ...changes.map((change) => withEffect({ step, origin }, change, 'late-settings', 1))];
  });
}

export function vary(given: readonly Step[], variations: readonly Variation[]): Steps {
  let steps: Steps = unvaried(given);
  if (variations.includes('bursts'))
    steps = changeSends(steps, 1, (one, send) => {
      const burst = Array.from({ length: BURST }, (_, i) => i % TIMES);
      return withEffect(one, { ...send, batches: [...send.batches, burst] }, 'bursts', BURST);
    });
  if (variations.includes('large-bodies'))
    steps = changeSends(steps, PADDED_SENDS, (one, send) =>
      withEffect(one, { ...send, padding: PADDING }, 'large-bodies', send.batches.length),
    );
  return variations.includes('late-settings') ? setLate(steps) : steps;
}
