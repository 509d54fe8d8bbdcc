import { useEffect, useState } from 'preact/hooks';
import { api, resourcePath } from '../api/client.ts';
import type { PublishResult } from '../api/gen/responses.ts';
import { nameOf } from '../lib/format.ts';
import { presentationOf } from '../lib/protocols.ts';
import { linkTo } from '../lib/route.ts';
import { useDebounced } from '../lib/use-task.ts';
import { SchemaFields } from '../schemas/schema-fields.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Icon } from '../ui/icon.tsx';
import { TextField } from '../ui/inputs.tsx';
import { notify } from '../ui/states.tsx';
import { AttributesField, BodyField, PropertyFields } from './draft-fields.tsx';
import {
  copyOf,
  EMPTY_DRAFT,
  optionsOf,
  propertiesOf,
  requestOf,
  type Draft,
  type Original,
  type SendTarget,
} from './draft.ts';

interface Destination {
  readonly target: string;
  readonly via?: string;
  readonly delivered: boolean;
  readonly reason?: string;
}

export function SendDialog(props: {
  readonly resource: SendTarget;
  /** The whole message that the form begins with. */
  readonly original?: Original;
  readonly sent?: () => void;
  readonly close: () => void;
}) {
  const { resource, original, sent, close } = props;
  const [initial] = useState(() => (original ? copyOf(original, resource) : EMPTY_DRAFT));
  const [draft, setDraft] = useState(initial);
  const change = (part: Partial<Draft>): void => setDraft((before) => ({ ...before, ...part }));
  const nameField = presentationOf(resource.kind)?.nameField;
  const [id, setId] = useState(resource.id);
  const path = `${resourcePath({ kind: resource.kind, id })}/publish`;
  const send = async (): Promise<void> => {
    const { messageId, warnings = [] } = await api<PublishResult>(path, { body: requestOf(draft) });
    notify(
      <>
        Sent 1 message. {warnings.join(' ')}{' '}
        {messageId !== '' && <a href={linkTo('trace', messageId)}>Show its trace</a>}
      </>,
    );
    sent?.();
  };
  const title = nameField
    ? `Send a ${original ? 'copy' : 'message'}`
    : `Send ${original ? 'a copy ' : ''}to ${nameOf(resource)}`;
  return (
    <FormDialog title={title} isDrawer button="Send" hasInput={draft !== initial} submit={send} close={close}>
      {nameField && <TextField {...nameField} required value={id} set={setId} />}
      <BodyField draft={draft} change={change} />
      <SchemaFields resource={resource} draft={draft} change={change} />
      <AttributesField
        of={presentationOf(resource.kind)}
        rows={draft.attributes}
        hasEscapes={draft.hasEscapes === true}
        set={(attributes) => change({ attributes })}
      />
      {optionsOf(resource).map(({ field: key, label }) => (
        <TextField
          key={key}
          label={label}
          value={draft.options[key] ?? ''}
          set={(value) => change({ options: { ...draft.options, [key]: value } })}
        />
      ))}
      <PropertyFields
        declared={propertiesOf(resource)}
        values={draft.properties}
        set={(properties) => change({ properties })}
      />
      {id !== '' && <Preview path={path} draft={draft} />}
    </FormDialog>
  );
}

/** Where the message would go. It follows the form, and stores nothing. */
function Preview({ path, draft }: { readonly path: string; readonly draft: Draft }) {
  const settled = useDebounced(draft);
  const isBlank = draft.text === '' && draft.attachment === undefined;
  const [result, setResult] = useState<readonly Destination[] | Error>();
  useEffect(() => {
    const stop = new AbortController();
    const ask = async () =>
      api<{ destinations: readonly Destination[] }>(path, {
        body: { ...requestOf(settled), dryRun: true },
        signal: stop.signal,
      });
    ask().then(
      ({ destinations }) => setResult(destinations),
      (error: unknown) => !stop.signal.aborted && error instanceof Error && setResult(error),
    );
    return () => stop.abort();
  }, [path, settled]);
  return (
    <section aria-live="polite">
      <h3>Where it would go</h3>
      <ul class="problems destinations">
        {result instanceof Error ? (
          <li class="muted">{isBlank ? 'Type a body to see the destinations.' : result.message}</li>
        ) : (
          result?.map(({ target, delivered, reason }, index) => (
            <li key={index} class={delivered ? 'good' : 'skipped'}>
              <Icon name={delivered ? 'check' : 'close'} />
              <div>
                <b>{target}</b>
                <p class="muted">
                  {delivered ? 'Gets the message.' : `Does not get it: ${reason ?? 'no match'}`}
                </p>
              </div>
            </li>
          ))
        )}
        {Array.isArray(result) && result.length === 0 && (
          <li>
            <Icon name="warning" /> Nowhere: no subscription or binding takes it.
          </li>
        )}
      </ul>
    </section>
  );
}
