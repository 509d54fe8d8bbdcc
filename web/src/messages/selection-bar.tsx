import { useState } from 'preact/hooks';
import { count, plural } from '../lib/format.ts';
import { useTask } from '../lib/use-task.ts';
import { NameField } from '../resources/form-fields.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Failure, notify } from '../ui/states.tsx';
import { changeMessages, downloadMessages, type Selection } from './selection.ts';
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
  if (selection !== 'all') return plural(selection.length);
  // No number, because more may have arrived since the list was read.
  return `all ${scope.filter === undefined ? scope.state : 'matching'} messages`;
}

/** What can be done with the selected messages. */
export function SelectionBar(props: Props) {
  const { scope, selection, select } = props;
  const [route, setRoute] = useState<Route>();
  const download = useTask();
  const isEmpty = selection !== 'all' && selection.length === 0;
  const isLocked = isEmpty || scope.state === 'in-flight';
  const save = (): void =>
    download.run(async (signal) =>
      notify(`Downloaded ${plural(await downloadMessages(scope, selection, signal))}.`),
    );
  return (
    <>
      <div class={isEmpty ? 'selection' : 'selection active'}>
        <span>
          {isEmpty ? 'Nothing selected' : `Selected: ${describe(props)}`}
          {scope.state !== 'in-flight' && (
            <button class="link" onClick={() => select(selection === 'all' ? [] : 'all')}>
              {selection === 'all'
                ? 'Clear selection'
                : scope.filter === undefined
                  ? 'Select all'
                  : 'Select all matches'}
            </button>
          )}
        </span>
        <button class="small" disabled={isLocked} onClick={() => setRoute('redrive')}>
          Redrive
        </button>
        <button class="small" disabled={isEmpty} aria-disabled={download.isBusy} onClick={save}>
          Download
        </button>
        <button class="small" disabled={isLocked} onClick={() => setRoute('delete-messages')}>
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

function ChangeDialog(props: Props & { readonly route: Route; readonly close: () => void }) {
  const { scope, scan, selection, route, reload, close } = props;
  const [to, setTo] = useState('');
  const [done, setDone] = useState<number>();
  const submit = async (signal: AbortSignal): Promise<void> => {
    notify(
      await changeMessages(
        { scope, selection, route, options: to === '' ? {} : { to }, progress: setDone },
        signal,
      ),
    );
    reload();
  };
  const cancel = (): void => {
    close();
    if (done !== undefined) reload();
  };
  const verb = route === 'redrive' ? 'Redrive' : 'Delete';
  return (
    <FormDialog
      title={`${verb} ${describe(props)}?`}
      button={verb}
      isDangerous={route !== 'redrive'}
      submit={submit}
      close={cancel}
    >
      {route === 'redrive' ? (
        <TargetField
          value={to}
          set={setTo}
          required={!scan.messages.some(({ deadLetter }) => deadLetter?.source !== undefined)}
        />
      ) : (
        <p>Deleted messages cannot be restored. Download them first if you may need them.</p>
      )}
      <p role="status">{done !== undefined && `${count(done)} done`}</p>
    </FormDialog>
  );
}
