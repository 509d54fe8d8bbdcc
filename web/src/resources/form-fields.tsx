import { useId } from 'preact/hooks';
import type { Field, ResourceList } from '../api/types.ts';
import { count } from '../lib/format.ts';
import { formatValue } from '../lib/json.ts';
import { query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { useDebounced } from '../lib/use-task.ts';
import { Labelled, PairsField, TextField } from '../ui/inputs.tsx';
import {
  formValueOf,
  keyOf,
  labelOf,
  membersOf,
  withPart,
  type Changes,
  type FormValue,
} from './form-values.ts';
import { ResourcePicker } from './resource-picker.tsx';

const SUGGESTIONS_MAX = 20;

/** The controls for the fields that the API describes. */
export function FormFields(props: {
  readonly fields: readonly Field[];
  readonly definition: unknown;
  readonly changes: Changes;
  readonly setChanges: (changes: Changes) => void;
}) {
  const { fields, definition, changes, setChanges } = props;
  const control = (field: Field) => {
    const key = keyOf(field);
    const original = formValueOf(field, definition);
    const { [key]: value = original, ...others } = changes;
    const set = (next: FormValue): void =>
      setChanges(next === original ? others : { ...others, [key]: next });
    if (field.parts !== undefined && typeof value === 'string' && membersOf(value) !== undefined)
      return <Parts key={key} field={field} text={value} set={set} />;
    return <Control key={key} field={field} value={value} set={set} />;
  };
  const advanced = fields.filter((field) => field.advanced === true);
  return (
    <>
      <div class="fields">{fields.filter((field) => field.advanced !== true).map(control)}</div>
      {advanced.length > 0 && (
        <details>
          <summary>More settings</summary>
          <div class="fields">{advanced.map(control)}</div>
        </details>
      )}
    </>
  );
}

/** The members of a JSON object. The others wait until the first has a value. */
function Parts(props: {
  readonly field: Field;
  readonly text: string;
  readonly set: (text: string) => void;
}) {
  const { field, text, set } = props;
  const members = membersOf(text);
  return (field.parts ?? [])
    .slice(0, text === '' ? 1 : undefined)
    .map((part) => (
      <Control
        key={keyOf(part)}
        field={part}
        value={formValueOf(part, members)}
        set={(value) => set(withPart(field, text, part, formatValue(value)))}
      />
    ));
}

function helpOf({ help, min, max, unit }: Field): string {
  const range = min !== undefined && max !== undefined ? `${count(min)} to ${count(max)}` : undefined;
  const limits = [range, unit].filter(Boolean).join(' ');
  return limits === '' ? help : `${help} (${limits})`;
}

function Control({
  field,
  value,
  set,
}: {
  readonly field: Field;
  readonly value: FormValue;
  readonly set: (value: FormValue) => void;
}) {
  const { type, required = false, references, referencesBy, min, max } = field;
  const text = { label: field.label ?? labelOf(keyOf(field)), help: helpOf(field) };
  const fallback = formatValue(field.default);
  if (typeof value !== 'string') return <PairsField {...text} pairs={value} set={set} />;
  if (type === 'json') return <TextField {...text} rows={3} required={required} value={value} set={set} />;
  if (references !== undefined && referencesBy !== undefined)
    return <ResourcePicker {...text} kind={references} by={referencesBy} value={value} set={set} />;
  if (references !== undefined)
    return (
      <NameField
        {...text}
        filter={{ kind: references }}
        use="name"
        required={required}
        value={value}
        set={set}
      />
    );
  const choices = type === 'boolean' ? ['true', 'false'] : field.choices;
  const onInput = (event: { currentTarget: { value: string } }): void => set(event.currentTarget.value);
  return (
    <Labelled {...text}>
      {(control) => {
        const shared = { ...control, required, value, onInput };
        if (choices !== undefined)
          return (
            <select {...shared}>
              <option value="">{fallback === '' || required ? 'Not set' : `Default (${fallback})`}</option>
              {choices.map((choice) => (
                <option key={choice}>{choice}</option>
              ))}
            </select>
          );
        return type === 'number' ? (
          <input
            {...shared}
            type="number"
            min={min}
            max={max}
            placeholder={fallback && `Default: ${fallback}`}
          />
        ) : (
          <input {...shared} spellcheck={false} placeholder={fallback && `Default: ${fallback}`} />
        );
      }}
    </Labelled>
  );
}

/** A text field that suggests the names or channel names of existing resources. */
export function NameField(props: {
  readonly label: string;
  readonly help: string;
  readonly filter: { readonly kind: string } | { readonly role: string };
  readonly use: 'name' | 'channel';
  readonly required: boolean;
  readonly value: string;
  readonly set: (value: string) => void;
}) {
  const { label, help, filter, use, required, value, set } = props;
  const listId = useId();
  const search = useDebounced(value);
  const { data } = useApi<ResourceList>(
    `resources${query({ ...filter, search, sort: 'name', max: SUGGESTIONS_MAX })}`,
    0,
  );
  return (
    <Labelled label={label} help={help}>
      {(control) => (
        <>
          <input
            {...control}
            list={listId}
            autocomplete="off"
            required={required}
            value={value}
            onInput={(event) => set(event.currentTarget.value)}
          />
          <datalist id={listId}>
            {data?.resources.map((resource) => (
              <option key={resource.kind + resource.id} value={resource[use]} />
            ))}
          </datalist>
        </>
      )}
    </Labelled>
  );
}
