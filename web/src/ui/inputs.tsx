import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { setParams } from '../lib/route.ts';
import { useDebounced } from '../lib/use-task.ts';
import { Icon } from './icon.tsx';

interface ControlProps {
  readonly id: string;
  readonly 'aria-describedby': string;
}

/** A label and a help text around the control that `children` creates. */
export function Labelled(props: {
  readonly label: string;
  readonly help?: string | undefined;
  readonly children: (control: ControlProps) => ComponentChildren;
}) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      {props.children({ id, 'aria-describedby': `${id}-help` })}
      <small id={`${id}-help`}>{props.help}</small>
    </div>
  );
}

export function TextField(props: {
  readonly label: string;
  readonly value: string;
  readonly set: (value: string) => void;
  readonly help?: string | undefined;
  readonly required?: boolean;
  /** Makes it a text area. */
  readonly rows?: number;
}) {
  const { label, help, value, set, rows, required = false } = props;
  const shared = { value, required, spellcheck: false };
  return (
    <Labelled label={label} help={help}>
      {(control) =>
        rows === undefined ? (
          <input {...control} {...shared} onInput={(event) => set(event.currentTarget.value)} />
        ) : (
          <textarea
            {...control}
            {...shared}
            rows={rows}
            onInput={(event) => set(event.currentTarget.value)}
          />
        )
      }
    </Labelled>
  );
}

export type PairList = readonly (readonly [name: string, value: string])[];

/** Rows without a name are left out. */
export function pairsToObject(pairs: PairList): Record<string, string> {
  return Object.fromEntries(pairs.filter(([name]) => name !== ''));
}

export function PairsField(props: {
  readonly label: string;
  readonly help?: string;
  readonly pairs: PairList;
  readonly set: (pairs: PairList) => void;
}) {
  const { label, help, pairs, set } = props;
  return (
    <fieldset class="field">
      <legend>{label}</legend>
      {pairs.map(([name, value], index) => (
        <div class="pair" key={index}>
          <input
            aria-label={`Name ${index + 1}`}
            placeholder="Name"
            value={name}
            onInput={(event) => set(pairs.with(index, [event.currentTarget.value, value]))}
          />
          <input
            aria-label={`Value ${index + 1}`}
            placeholder="Value"
            value={value}
            onInput={(event) => set(pairs.with(index, [name, event.currentTarget.value]))}
          />
          <button
            type="button"
            class="plain"
            aria-label={`Remove row ${index + 1}`}
            onClick={() => set(pairs.toSpliced(index, 1))}
          >
            <Icon name="close" />
          </button>
        </div>
      ))}
      <button type="button" class="small" onClick={() => set([...pairs, ['', '']])}>
        <Icon name="plus" /> Add
      </button>
      <small>{help}</small>
    </fieldset>
  );
}

/** Keeps its text in the address, as the parameter `search`, and returns to the first page when it changes. */
export function SearchBox({ label, value }: { readonly label: string; readonly value: string }) {
  const [text, setText] = useState(value);
  const settled = useDebounced(text);
  const inAddress = useRef(value);
  useEffect(() => {
    if (settled === inAddress.current) return;
    inAddress.current = settled;
    setParams({ search: settled, page: '' });
  }, [settled]);
  useEffect(() => {
    if (value !== inAddress.current) setText(value);
    inAddress.current = value;
  }, [value]);
  return (
    <div class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
    </div>
  );
}
