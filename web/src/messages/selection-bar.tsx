import { useState } from 'preact/hooks';
import type { ActionStatement } from '../api/gen/responses.ts';
import { count, plural } from '../lib/format.ts';
import { useTask } from '../lib/use-task.ts';
import { NameField } from '../resources/form-fields.tsx';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { Labelled } from '../ui/inputs.tsx';
import { Failure, notify } from '../ui/states.tsx';
import { changeMessages, downloadMessages, rehearseChange, type Selection } from './selection.ts';
import type { Scan, Scope } from './use-scan.ts';

interface Props {
  readonly scope: Scope;
  readonly scan: Scan;
  readonly selection: Selection;
  readonly select: (selection: Selection) => void;
  readonly reload: () => void;
}

type Route = 'redrive' | 'delete-messages';

function describe({ scope, selection }: Props): string {
  const { isAll, refs } = selection;
  if (!isAll) return plural(refs.length);
  // No number, because more may have arrived since the list was read.
  const all = `all ${scope.filter === undefined ? scope.state : 'matching'} messages`;
  return refs.length === 0 ? all : `${all} except ${count(refs.length)}`;
}

/** What can be done with the selected messages. */
export function SelectionBar(props: Props) {
  const { scope, selection, select } = props;
  const [route, setRoute] = useState<Route>();
  const download = useTask();
  const { isAll } = selection;
  const isEmpty = !isAll && selection.refs.length === 0;
  const save = (): void =>
    download.run(async (signal) =>
      notify(`Downloaded ${plural(await downloadMessages(scope, selection, signal))}.`),
    );
  return (
    <>
      <div class={isEmpty ? 'selection' : 'selection active'}>
        <span>
          {isEmpty ? 'Nothing selected' : `Selected: ${describe(props)}`}
          <button class="link" onClick={() => select({ isAll: !isAll, refs: [] })}>
            {isAll ? 'Clear selection' : scope.filter === undefined ? 'Select all' : 'Select all matches'}
          </button>
        </span>
        <button class="small" disabled={isEmpty} onClick={() => setRoute('redrive')}>
          Redrive
        </button>
        <button class="small" disabled={isEmpty} aria-disabled={download.isBusy} onClick={save}>
          Download
        </button>
        <button class="small" disabled={isEmpty} onClick={() => setRoute('delete-messages')}>
          Delete selected
        </button>
      </div>
      <Failure error={download.error} />
      {route && <ChangeDialog {...props} route={route} close={() => setRoute(undefined)} />}
    </>
  );
}

export function TargetField({
  value,
  set,
  required,
}: {
  readonly value: string;
  readonly set: (value: string) => void;
  readonly required: boolean;
}) {
  const help = required
    ? "The channel name of a queue, with its protocol's prefix."
    : 'Leave it empty to return each message to the queue that it came from.';
  return (
    <NameField
      label="Target queue"
      help={help}
      filter={{ role: 'queue' }}
      use="channel"
      required={required}
      value={value}
      set={set}
    />
  );
}

/** The most messages a second. An empty field sets no limit. */
export function RateField({ value, set }: { readonly value: string; readonly set: (value: string) => void }) {
  return (
    <Labelled
      label="Messages per second"
      help="Leave it empty for no limit. Keep this page open until it has finished."
    >
      {(control) => (
        <input
          {...control}
          type="number"
          min={1}
          step={1}
          value={value}
          onInput={(event) => set(event.currentTarget.value)}
        />
      )}
    </Labelled>
  );
}

function ChangeDialog(props: Props & { readonly route: Route; readonly close: () => void }) {
  const { scope, scan, selection, route, reload, close } = props;
  const [to, setTo] = useState('');
  const [rate, setRate] = useState('');
  const [done, setDone] = useState<number>();
  const change = (options: { readonly to: string; readonly rate: string }) => ({
    scope,
    selection,
    route,
    options: {
      ...(options.to !== '' && { to: options.to }),
      ...(options.rate !== '' && { rate: Number(options.rate) }),
    },
  });
  const act = async (signal: AbortSignal): Promise<ActionStatement> => {
    const summary = await changeMessages({ ...change({ to, rate }), progress: setDone }, signal);
    reload();
    return { dryRun: false, summary, details: [] };
  };
  const cancel = (): void => {
    close();
    if (done !== undefined) reload();
  };
  const verb = route === 'redrive' ? 'Redrive' : 'Delete';
  return (
    <ConfirmDialog
      title={`${verb} ${describe(props)}?`}
      button={verb}
      isDangerous={route !== 'redrive'}
      dryRun={(signal) => rehearseChange(change({ to, rate: '' }), signal)}
      dryRunKey={to}
      act={act}
      close={cancel}
    >
      {route === 'redrive' && (
        <>
          <TargetField
            value={to}
            set={setTo}
            required={!scan.messages.some(({ deadLetter }) => deadLetter?.source !== undefined)}
          />
          <RateField value={rate} set={setRate} />
        </>
      )}
      <p role="status">{done !== undefined && `${count(done)} done`}</p>
    </ConfirmDialog>
  );
}
