import { useState } from 'preact/hooks';
import type { MessageFilter, Pairs } from '../api/types.ts';
import { linkWith } from '../lib/route.ts';

/** The search in the address: `find` is the value, and `by` and `name` say where to look. */
export function filterOf({ by, name = '', find = '' }: Pairs): MessageFilter | undefined {
  if (by === 'field' && name !== '') return { fields: { [name]: find } };
  if (by === 'attribute' && name !== '') return { attributes: { [name]: find } };
  return find === '' ? undefined : { text: find };
}

export function SearchForm(props: {
  readonly params: Pairs;
  readonly repeat?: () => void;
  readonly placeholder?: string;
}) {
  const { params, repeat, placeholder = 'Search for…' } = props;
  const [by, setBy] = useState(params['by'] ?? '');
  const [name, setName] = useState(params['name'] ?? '');
  const [find, setFind] = useState(params['find'] ?? '');
  const submit = (event: Event): void => {
    event.preventDefault();
    const link = linkWith({ by, name: by === '' ? '' : name, find });
    if (link === location.hash) repeat?.();
    else location.assign(link);
  };
  return (
    <form class="message-search" role="search" onSubmit={submit}>
      <select aria-label="Search in" value={by} onInput={(event) => setBy(event.currentTarget.value)}>
        <option value="">Text</option>
        <option value="field">JSON field</option>
        <option value="attribute">Attribute or property</option>
      </select>
      {by !== '' && (
        <input
          aria-label={by === 'field' ? 'Field path' : 'Attribute name'}
          placeholder={by === 'field' ? 'order.items.0.id' : 'Name'}
          required
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      )}
      <input
        type="search"
        aria-label="Search for"
        placeholder={by === '' ? placeholder : 'Value'}
        value={find}
        onInput={(event) => setFind(event.currentTarget.value)}
      />
      <button>Search</button>
    </form>
  );
}
