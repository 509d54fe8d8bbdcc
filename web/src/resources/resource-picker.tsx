import { useState } from 'preact/hooks';
import type { ResourceList } from '../api/types.ts';
import { nameOf } from '../lib/format.ts';
import { formatValue, valueAt } from '../lib/json.ts';
import { query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { useDebounced } from '../lib/use-task.ts';
import { Labelled } from '../ui/inputs.tsx';

const CHOICES_MAX = 100;

/** A choice among the resources of a kind. It shows their names, and its value is an address such as an ARN. */
export function ResourcePicker(props: {
  readonly label: string;
  readonly help: string;
  readonly kind: string;
  /** The path of the value in a resource's JSON. */
  readonly by: string;
  readonly value: string;
  readonly set: (value: string) => void;
}) {
  const { label, help, kind, by, value, set } = props;
  const [text, setText] = useState('');
  const [isSearched, setSearched] = useState(false);
  const search = useDebounced(text);
  const { data } = useApi<ResourceList>(
    `resources${query({ kind, search, sort: 'name', max: CHOICES_MAX })}`,
    0,
  );
  const choices = new Map(data?.resources.map((one) => [formatValue(valueAt(one, by)), nameOf(one)]));
  if (value !== '' && !choices.has(value)) choices.set(value, value);
  return (
    <Labelled label={label} help={help}>
      {(control) => (
        <>
          {(isSearched || (data?.total ?? 0) > CHOICES_MAX) && (
            <input
              type="search"
              aria-label={`Narrow the choices of ${label}`}
              placeholder={`Only ${CHOICES_MAX} are listed. Type a part of the name.`}
              value={text}
              onInput={(event) => {
                setSearched(true);
                setText(event.currentTarget.value);
              }}
            />
          )}
          <select {...control} value={value} onInput={(event) => set(event.currentTarget.value)}>
            <option value="">None</option>
            {[...choices].map(([address, name]) => (
              <option key={address} value={address}>
                {name}
              </option>
            ))}
          </select>
        </>
      )}
    </Labelled>
  );
}
