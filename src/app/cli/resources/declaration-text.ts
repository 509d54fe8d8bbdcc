// How `polymq plan`, `apply` and `config` print what the reconciler does.
import { escapeLine } from '../../../base/terminal-text.ts';
import type { FieldChange } from '../../../ops/declarations/states.ts';
import { describeValue } from '../../../ops/declarations/step-text.ts';
import type { Outcome, Step } from '../../../ops/declarations/types.ts';
import { messages as countOfMessages } from '../../../ops/problems/words.ts';

const ACTIONS: Readonly<Record<Step['action'], { readonly sign: string; readonly done: string }>> = {
  create: { sign: '+', done: 'created' },
  change: { sign: '~', done: 'changed' },
  replace: { sign: '±', done: 'replaced' },
  remove: { sign: '-', done: 'removed' },
};

/** The steps, what has to wait, and a summary. `isDone` chooses the tense. */
export function formatOutcome(
  { steps, waiting, adopted }: Omit<Outcome, 'refusals'>,
  isDone: boolean,
): string {
  const counts = Object.entries(ACTIONS).flatMap(([action, { done }]) => {
    const count = steps.filter((step) => step.action === action).length;
    return count === 0 ? [] : isDone ? `${count} ${done}` : `${count} to ${action}`;
  });
  const adoption = isDone ? `${adopted} adopted` : `${adopted} to adopt as they are`;
  const summary = [
    ...(counts.length > 0 ? counts : ['no changes']),
    ...(adopted > 0 ? [adoption] : []),
    ...(waiting.length > 0 ? [`${waiting.length} waiting`] : []),
  ];
  const lines = [
    ...steps.flatMap((step) => stepLines(step, isDone)),
    ...waiting.map(waitingLine),
    `${isDone ? 'Applied' : 'Plan'}: ${summary.join(', ')}.`,
  ];
  return lines.map((line) => `${escapeLine(line)}\n`).join('');
}

function stepLines(
  { action, type, name, messages = 0, changes = [] }: Step,
  isDone: boolean,
): readonly string[] {
  const { sign, done } = ACTIONS[action];
  const loss = messages === 0 ? '' : `, which ${isDone ? 'deleted' : 'deletes'} ${countOfMessages(messages)}`;
  return [`${sign} ${isDone ? done : action} ${type} '${name}'${loss}`, ...changes.map(changeLine)];
}

function changeLine({ field, from, to }: FieldChange): string {
  return `    ${field}: ${describeValue(from)} → ${describeValue(to)}`;
}

export function waitingLine({ action, type, name, messages, reason = '', needsPrune }: Step): string {
  const what =
    action === 'remove'
      ? `is no longer declared, and stays because ${reason}`
      : `is not as declared: ${reason}`;
  const loss = messages === undefined ? '' : `, with ${countOfMessages(messages)}`;
  return `! ${type} '${name}' ${what}.${needsPrune === true ? ` \`polymq apply --prune\` would ${action} it${loss}.` : ''}`;
}
