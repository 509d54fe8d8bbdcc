import { useState } from 'preact/hooks';
import { api, resourcePath } from '../api/client.ts';
import type { Kind, Resource } from '../api/types.ts';
import { nameOf, typeOf } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { TypeMark } from '../ui/layout.tsx';
import { notify } from '../ui/states.tsx';
import { FormFields } from './form-fields.tsx';
import { definitionOf, formFieldsOf, type Changes } from './form-values.ts';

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
  if (kind === undefined) return null;
  const create = async (): Promise<void> => {
    const created = await api<Resource>(`resources/${kind.kind}`, { body: definitionOf(kind, changes) });
    notify(`Created ${created.type} ${nameOf(created)}.`);
    location.assign(linkTo(created.kind, created.id));
  };
  const choose = (next: string): void => {
    setChosen(next);
    setChanges(changes['name'] === undefined ? {} : { name: changes['name'] });
  };
  return (
    <FormDialog title={`New ${typeOf(kind)}`} button="Create" submit={create} close={close}>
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
  const save = async (): Promise<void> => {
    if (Object.keys(changes).length === 0) return;
    await api(resourcePath(resource), { method: 'PATCH', body: definitionOf(kind, changes) });
    notify('Saved the settings.');
  };
  const fields = formFieldsOf(kind).filter(({ fixed }) => fixed !== true);
  return (
    <FormDialog title={`Edit ${nameOf(resource)}`} button="Save" submit={save} close={close}>
      <FormFields
        fields={fields}
        definition={resource.definition}
        changes={changes}
        setChanges={setChanges}
      />
    </FormDialog>
  );
}
