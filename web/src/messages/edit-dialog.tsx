import { useMemo, useState } from 'preact/hooks';
import type { Message } from '../api/types.ts';
import { editableLines, escaped, ESCAPES_HELP, hasUnsafe, unescaped } from '../lib/editable-text.ts';
import { bytes } from '../lib/format.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { PairsField, TextField, type PairList } from '../ui/inputs.tsx';
import { notify } from '../ui/states.tsx';
import { EDITED_BYTES_MAX } from './draft.ts';
import { TargetField } from './selection-bar.tsx';
import { changeMessages } from './selection.ts';
import type { Scope } from './use-scan.ts';

interface Props {
  readonly scope: Scope;
  readonly message: Message;
  readonly reload: () => void;
  readonly close: () => void;
}

/** Only what the user changed is sent, so the rest keeps its exact bytes and types. */
export function EditAndRedrive({ scope, message, reload, close }: Props) {
  const { bodyEncoding } = message;
  const text = useMemo(
    () => (message.bytes > EDITED_BYTES_MAX ? undefined : editableLines(message.body)),
    [message],
  );
  const before = Object.entries(message.attributes);
  const isEscaped = before.flat().some((one) => hasUnsafe(one));
  const [body, setBody] = useState(text?.shown ?? '');
  const [initial] = useState<PairList>(isEscaped ? converted(before, escaped) : before);
  const [attributes, setAttributes] = useState(initial);
  const [to, setTo] = useState('');
  const submit = async (signal: AbortSignal): Promise<void> => {
    const edit = {
      ...(text !== undefined && body !== text.shown && { body: text.read(body), bodyEncoding }),
      ...changesOf(before, isEscaped ? converted(attributes, unescaped) : attributes),
    };
    const options = { ...(Object.keys(edit).length > 0 && { edit }), ...(to !== '' && { to }) };
    const selection = { isAll: false, refs: [message.ref] };
    const change = {
      scope: { ...scope, state: message.state },
      selection,
      route: 'redrive',
      options,
    } as const;
    notify(await changeMessages(change, signal));
    reload();
  };
  return (
    <FormDialog
      title="Edit and redrive"
      isDrawer
      button="Redrive"
      hasInput={body !== (text?.shown ?? '') || attributes !== initial}
      submit={submit}
      close={close}
    >
      {message.state === 'in-flight' && (
        <p>
          A consumer holds this message, and may still be working on it. A redrive takes it from that
          consumer.
        </p>
      )}
      {text === undefined ? (
        <p>
          The body has {bytes(message.bytes)}, which is too large to edit here, so it stays as it is. To
          replace it, use <code>polymq redrive --body-file</code>.
        </p>
      ) : (
        <TextField
          label="Body"
          help={bodyEncoding === 'base64' ? 'Binary, as base64.' : text.help}
          rows={12}
          value={body}
          set={setBody}
        />
      )}
      <PairsField
        label="Attributes"
        help={[typesHelp(message), isEscaped ? ESCAPES_HELP : ''].join(' ')}
        pairs={attributes}
        set={setAttributes}
      />
      <TargetField value={to} set={setTo} required={message.deadLetter?.source === undefined} />
    </FormDialog>
  );
}

function typesHelp({ attributeTypes = {} }: Message): string {
  const typed = Object.entries(attributeTypes).filter(([, type]) => type.toLowerCase() !== 'string');
  return typed.length === 0
    ? ''
    : `These are not text: ${typed.map(([name, type]) => `${name} (${type})`).join(', ')}.`;
}

function converted(pairs: PairList, convert: (text: string) => string): PairList {
  return pairs.map(([name, value]) => [convert(name), convert(value)]);
}

/** The fields of an edit that turn one list of attributes into the other. */
function changesOf(before: PairList, rows: PairList): object | undefined {
  const old = new Map(before);
  const now = new Map<string, string>();
  for (const [name, value] of rows) {
    if (name === '' && value === '' && old.get('') !== '') continue;
    if (name === '' && !old.has('')) throw new Error('An attribute has a value but no name.');
    if (now.has(name)) throw new Error(`Two attributes have the name '${name}'.`);
    now.set(name, value);
  }
  const setAttributes = [...now]
    .filter(([name, value]) => old.get(name) !== value)
    .map(([name, value]) => ({ name, value }));
  const removeAttributes = [...old.keys()].filter((name) => !now.has(name));
  return setAttributes.length + removeAttributes.length === 0
    ? undefined
    : { setAttributes, removeAttributes };
}
