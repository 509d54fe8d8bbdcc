import { useState } from 'preact/hooks';
import { resourcePath } from '../api/client.ts';
import type { Kind, Resource } from '../api/types.ts';
import { nameOf, typeOf } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { notifyOf, textOf } from '../ui/confirm-dialog.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { TypeMark } from '../ui/layout.tsx';
import { dryRun, reported, type DryRunRequest } from './actions.ts';
import { FormFields } from './form-fields.tsx';
import { definitionOf, formFieldsOf, type Changes } from './form-values.ts';

/**
 * Checks a form with a dry run. `check` rejects with the broker's words if the resource to create exists, or if messages or settings
 * would be lost. A loss is accepted by submitting the same `changes` again.
 */
function useCheckedForm(changes: Changes) {
  const [warned, setWarned] = useState<Changes>();
  const isWarned = warned === changes;
  const check = async (request: DryRunRequest, signal: AbortSignal): Promise<void> => {
    if (isWarned) return;
    const report = await dryRun(request, signal);
    const exists = report.action === 'create' && report.outcome !== 'created';
    if (!exists && !report.losesMessages && report.removedTotal === 0) return;
    if (report.outcome !== 'unchanged') setWarned(changes);
    throw new Error(textOf(report));
  };
  return { isWarned, check };
}

export function CreateDialog(props: {
  readonly kinds: readonly Kind[];
  readonly preferred?: string;
  /** Fields that are filled in already. */
  readonly initial?: Changes;
  readonly close: () => void;
}) {
  const { kinds, preferred, initial = {}, close } = props;
  const [chosen, setChosen] = useState(preferred);
  const [changes, setChanges] = useState(initial);
  const kind = kinds.find((one) => one.kind === chosen) ?? kinds[0];
  const form = useCheckedForm(changes);
  if (kind === undefined) return null;
  const create = async (signal: AbortSignal): Promise<void> => {
    const definition = definitionOf(kind, changes, {});
    await form.check({ action: 'create', kind: kind.kind, definition }, signal);
    const { report } = await reported(`resources/${kind.kind}`, 'POST', definition);
    notifyOf(report);
    location.assign(linkTo(kind.kind, report.resource.id));
  };
  const choose = (next: string): void => {
    setChosen(next);
    setChanges(changes['name'] === undefined ? {} : { name: changes['name'] });
  };
  return (
    <FormDialog
      title={`New ${typeOf(kind)}`}
      button={form.isWarned ? 'Overwrite' : 'Create'}
      isDangerous={form.isWarned}
      submit={create}
      close={close}
    >
      {kinds.length > 1 && (
        <fieldset class="choices" aria-label="Type">
          {kinds.map((one) => (
            <label key={one.kind}>
              <input
                type="radio"
                name="kind"
                checked={one.kind === kind.kind}
                onChange={() => choose(one.kind)}
              />
              <TypeMark of={one} />
            </label>
          ))}
        </fieldset>
      )}
      <FormFields
        key={kind.kind}
        fields={formFieldsOf(kind)}
        definition={{}}
        changes={changes}
        setChanges={setChanges}
      />
    </FormDialog>
  );
}

export function EditDialog({
  kind,
  resource,
  close,
}: {
  readonly kind: Kind;
  readonly resource: Resource;
  readonly close: () => void;
}) {
  const [changes, setChanges] = useState<Changes>({});
  // The page keeps polling. An entry that someone else adds meanwhile must not count as one that the user has removed.
  const [original] = useState(resource.definition);
  const form = useCheckedForm(changes);
  const save = async (signal: AbortSignal): Promise<void> => {
    if (Object.keys(changes).length === 0) return;
    const definition = definitionOf(kind, changes, original);
    await form.check({ action: 'update', kind: resource.kind, id: resource.id, definition }, signal);
    notifyOf((await reported(resourcePath(resource), 'PATCH', definition)).report);
  };
  const fields = formFieldsOf(kind).filter(({ fixed }) => fixed !== true);
  return (
    <FormDialog
      title={`Edit ${nameOf(resource)}`}
      button={form.isWarned ? 'Save anyway' : 'Save'}
      isDangerous={form.isWarned}
      submit={save}
      close={close}
    >
      <FormFields fields={fields} definition={original} changes={changes} setChanges={setChanges} />
    </FormDialog>
  );
}
