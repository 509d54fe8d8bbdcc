import { useState } from 'preact/hooks';
import type { KindPresentation, Pairs } from '../api/types.ts';
import { ESCAPES_HELP } from '../lib/editable-text.ts';
import { bytes } from '../lib/format.ts';
import { NameField } from '../resources/form-fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Labelled, TextField } from '../ui/inputs.tsx';
import { Failure } from '../ui/states.tsx';
import type { AttributeRow, Draft } from './draft.ts';

/** In base64, this fits in a request of the admin API. */
const FILE_BYTES_MAX = 32 * 1024 * 1024;

type Property = NonNullable<KindPresentation['sendProperties']>[number];

/** Text, or the bytes of a file. */
export function BodyField({
  draft,
  change,
}: {
  readonly draft: Draft;
  readonly change: (part: Partial<Draft>) => void;
}) {
  const [error, setError] = useState<unknown>();
  const { attachment } = draft;
  const attach = async (file: File | undefined): Promise<void> => {
    if (file === undefined) return;
    if (file.size > FILE_BYTES_MAX)
      throw new Error(
        `${file.name} has ${bytes(file.size)}, and the form takes up to ${bytes(FILE_BYTES_MAX)}.`,
      );
    change({
      attachment: {
        name: file.name,
        body: (await file.bytes()).toBase64(),
        bodyEncoding: 'base64',
        bytes: file.size,
      },
    });
  };
  if (attachment !== undefined)
    return (
      <fieldset class="field">
        <legend>Body</legend>
        <p class="row">
          <b>{attachment.name}</b> <span class="muted">{bytes(attachment.bytes)}, sent byte for byte</span>
          <button type="button" class="small" onClick={() => change({ attachment: undefined })}>
            Replace
          </button>
        </p>
      </fieldset>
    );
  return (
    <>
      <TextField
        label="Body"
        help={draft.editable?.help}
        rows={7}
        value={draft.text}
        set={(text) => change({ text })}
      />
      <Labelled label="Or send a file">
        {(control) => (
          <input
            {...control}
            type="file"
            onChange={(event) => void attach(event.currentTarget.files?.[0]).then(setError, setError)}
          />
        )}
      </Labelled>
      <Failure error={error} />
    </>
  );
}

/** Rows of a name, a value and, where the protocol has them, a type. */
export function AttributesField(props: {
  readonly of: KindPresentation | undefined;
  readonly rows: readonly AttributeRow[];
  readonly hasEscapes: boolean;
  readonly set: (rows: readonly AttributeRow[]) => void;
}) {
  const { of: kind, rows, set } = props;
  const types = kind?.attributeTypes;
  return (
    <fieldset class="field">
      <legend>{kind?.attributesLabel ?? 'Attributes'}</legend>
      {rows.map((row, index) => {
        const control = (part: keyof AttributeRow, label: string, value: string | undefined) => ({
          'aria-label': `${label} ${index + 1}`,
          value,
          onInput: (event: { currentTarget: { value: string } }) =>
            set(rows.with(index, { ...row, [part]: event.currentTarget.value })),
        });
        return (
          <div class={types ? 'pair typed' : 'pair'} key={index}>
            <input {...control('name', 'Name', row.name)} placeholder="Name" />
            {types && (
              <select {...control('type', 'Type', row.type ?? types.names[0])}>
                {[...new Set([...types.names, ...(row.type === undefined ? [] : [row.type])])].map((type) => (
                  <option key={type}>{type}</option>
                ))}
              </select>
            )}
            <input {...control('value', 'Value', row.value)} placeholder="Value" />
            <button
              type="button"
              class="plain"
              aria-label={`Remove row ${index + 1}`}
              onClick={() => set(rows.toSpliced(index, 1))}
            >
              <Icon name="close" />
            </button>
          </div>
        );
      })}
      <button type="button" class="small" onClick={() => set([...rows, { name: '', value: '' }])}>
        <Icon name="plus" /> Add
      </button>
      <small>
        {rows.length > 0 && types?.help} {props.hasEscapes && ESCAPES_HELP}
      </small>
    </fieldset>
  );
}

export function PropertyFields(props: {
  readonly declared: readonly Property[];
  readonly values: Pairs;
  readonly set: (values: Pairs) => void;
}) {
  const { declared, values, set } = props;
  const advanced = declared.filter((one) => one.advanced === true);
  // A copy shows what it would send.
  const [isOpenAtFirst] = useState(() => advanced.some(({ name }) => (values[name] ?? '') !== ''));
  const control = ({ name, label, help = '', references }: Property) => {
    const shared = {
      label,
      help,
      value: values[name] ?? '',
      set: (value: string) => set({ ...values, [name]: value }),
    };
    return references === undefined ? (
      <TextField key={name} {...shared} />
    ) : (
      <NameField key={name} {...shared} filter={{ kind: references }} use="name" required={false} />
    );
  };
  return (
    <>
      {declared.length > advanced.length && (
        <div class="fields">{declared.filter((one) => one.advanced !== true).map(control)}</div>
      )}
      {advanced.length > 0 && (
        <details open={isOpenAtFirst}>
          <summary>More properties</summary>
          <div class="fields">{advanced.map(control)}</div>
        </details>
      )}
    </>
  );
}
