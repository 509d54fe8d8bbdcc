import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ActionStatement } from '../api/gen/responses.ts';
import { useDebounced } from '../lib/use-task.ts';
import { FormDialog } from './dialog.tsx';
import { Failure, Loading, notify } from './states.tsx';

/** The broker's own words for what an action would do. */
function Statement({ of: { summary, details } }: { readonly of: ActionStatement }) {
  return (
    <div class="statement">
      <p>{summary}</p>
      {details.length > 0 && (
        <ul>
          {details.map((sentence) => (
            <li key={sentence}>{sentence}</li>
          ))}
        </ul>
      )}
    </div>
  );
}

export function textOf({ summary, details }: ActionStatement): string {
  return [summary, ...details].join(' ');
}

/** Shows the broker's own words for what an action has done. */
export function notifyOf(statement: ActionStatement): void {
  notify(textOf(statement));
}

interface Props {
  readonly title: string;
  readonly button: string;
  readonly isDangerous: boolean;
  /** Asks the broker what the action would do. The button is disabled until it has answered. */
  readonly dryRun: (signal: AbortSignal) => Promise<ActionStatement>;
  /** The dry run is repeated when this changes, for example with a target that the user types. The old answer goes at once. */
  readonly dryRunKey?: string;
  /** Its answer is shown as a notice. */
  readonly act: (signal: AbortSignal) => Promise<ActionStatement>;
  readonly close: () => void;
  /** Shown above the dry run. */
  readonly children?: ComponentChildren;
}

/** Confirms an action with the broker's dry run of it. */
export function ConfirmDialog({ dryRun, dryRunKey, act, children, ...dialog }: Props) {
  const [attempt, setAttempt] = useState(0);
  const request = `${attempt} ${dryRunKey ?? ''}`;
  const isTyping = useDebounced(dryRunKey) !== dryRunKey;
  const [last, setLast] = useState<{ request: string; statement?: ActionStatement; error?: unknown }>();
  useEffect(() => {
    if (isTyping) return undefined;
    const stop = new AbortController();
    void dryRun(stop.signal)
      .then(
        (statement) => ({ statement }),
        (error: unknown) => ({ error }),
      )
      .then((result) => stop.signal.aborted || setLast({ request, ...result }));
    return () => stop.abort();
  }, [request, isTyping]);
  const answer = last?.request === request ? last : undefined;
  const submit = async (signal: AbortSignal): Promise<void> => notifyOf(await act(signal));
  return (
    <FormDialog {...dialog} isDisabled={answer?.statement === undefined} submit={submit}>
      {children}
      <div aria-live="polite">
        {answer === undefined && <Loading />}
        {answer?.statement && <Statement of={answer.statement} />}
        {answer?.statement && dialog.isDangerous && <p class="statement-note">It cannot be undone.</p>}
        <Failure error={answer?.error} />
        {answer?.error !== undefined && (
          <button type="button" class="statement-retry" onClick={() => setAttempt(attempt + 1)}>
            Check again
          </button>
        )}
      </div>
    </FormDialog>
  );
}
