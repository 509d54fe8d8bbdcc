/* What the variations do to a script of the explorer. */
import type { KnownFault } from '../known-faults.ts';
import type { Script, Step } from '../script.ts';
import { addGroups } from './groups.ts';
import { lateMoments, lateResources } from './late-settings.ts';
import { addBurst, changeSends, enlargeBody, predictableIn, type Steps } from './messages.ts';
import type { Override } from './overrides.ts';
import { ALL_VARIATIONS, groupModeOf, type Variation } from './table.ts';
import { unvaried, type VariedStep } from './varied-steps.ts';

/** Each one takes two runs of the model. */
const LATE_RESOURCES_MAX = 6;

const plain = (steps: Steps): Step[] => steps.map(({ step }) => step);

/** Conversations open their own connections, some of them without a login. */
export function possibleVariations({ steps }: Script): readonly Variation[] {
  const hasConversations = steps.some((step) => step.do === 'converse');
  return ALL_VARIATIONS.filter((one) => one !== 'logins' || !hasConversations);
}

/** Splits the first send to each of these resources after its first message, so that the settings can come in between. */
function splitFirstSends(steps: Steps, names: Set<string>, isPredictable: (steps: Steps) => boolean): Steps {
  return changeSends(steps, isPredictable, (one, send) =>
    names.delete(send.to) && send.messages.length > 1
      ? [
          { ...one, step: { ...send, messages: send.messages.slice(0, 1) } },
          { origin: one.origin, step: { ...send, messages: send.messages.slice(1) } },
        ]
      : undefined,
  );
}

/** The steps to take, among which overrides say how the broker's resources differ from the model's. */
export function vary(script: Script, faults: readonly KnownFault[]): readonly VariedStep<Step | Override>[] {
  const { seed, variations = [] } = script;
  const isPredictable = predictableIn(script, faults);
  const mode = groupModeOf(variations);
  let steps: Steps = unvaried(script.steps);
  if (variations.includes('bursts')) steps = changeSends(steps, isPredictable, addBurst);
  if (variations.includes('large-bodies')) steps = changeSends(steps, isPredictable, enlargeBody);

  let grouped = new Set<string>();
  if (mode !== undefined) ({ steps, grouped } = addGroups(script, steps, mode, isPredictable));

  const late = variations.includes('late-settings')
    ? lateResources(plain(steps), grouped).slice(0, LATE_RESOURCES_MAX)
    : [];
  steps = splitFirstSends(steps, new Set(late.map(({ name }) => name)), isPredictable);
  const changes = late.flatMap((created) => {
    const moments = [...lateMoments(script, plain(steps), created)];
    // The first moment leaves most of the script to the new settings, and the last one has the most varied backlog.
    const at = moments.at(seed % 3 === 0 ? -1 : 0);
    return at === undefined ? [] : [{ created, at }];
  });

  return [
    ...[...grouped].map((name) => ({ step: { do: 'group', name } as const, origin: 0 })),
    ...steps.flatMap((one, index): VariedStep<Step | Override>[] => {
      const { origin } = one;
      const withheld = changes.filter(({ created }) => created === one.step);
      const applied = changes.filter(({ at }) => at === index);
      return [
        ...withheld.map(({ created: { name } }) => ({ step: { do: 'withhold', name } as const, origin })),
        one,
        ...applied.map(({ created: { name } }) => ({
          step: { do: 'apply', name } as const,
          origin,
          effects: { 'late-settings': 1 },
        })),
      ];
    }),
  ];
}
