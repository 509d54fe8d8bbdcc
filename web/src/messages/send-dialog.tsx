import { useEffect, useState } from 'preact/hooks';
import { api, resourcePath } from '../api/client.js';
import type { Pairs, Resource, SendOption } from '../api/types.js';
import { nameOf } from '../lib/format.js';
import { presentationOf } from '../lib/protocols.js';
import { linkTo } from '../lib/route.js';
import { useDebounced } from '../lib/use-task.js';
import { FormDialog } from '../ui/dialog.js';
import { Icon } from '../ui/icon.js';
import { PairsField, pairsToObject, TextField, type PairList } from '../ui/inputs.js';
import { notify } from '../ui/states.js';

interface Destination {
  readonly target: string;
  readonly via?: string;
  readonly delivered: boolean;
  readonly reason?: string;
}

/** The optional fields that a resource takes. */
function optionsOf({ kind, name }: Resource): readonly SendOption[] {
  return (presentationOf(kind)?.sendOptions ?? []).filter(
    ({ withSuffix = '', withoutSuffix }) =>
      name.endsWith(withSuffix) && (withoutSuffix === undefined || !name.endsWith(withoutSuffix)),
  );
}

export function SendDialog({ resource, close }: { readonly resource: Resource; readonly close: () => void }) {
  const [body, setBody] = useState('');
  const [attributes, setAttributes] = useState<PairList>([]);
  const [options, setOptions] = useState<Pairs>({});
  const path = `${resourcePath(resource)}/publish`;
  // The user types the delay in seconds.
  const { delayMs: delay, ...given } = Object.fromEntries(
    Object.entries(options).filter(([, value]) => value !== ''),
  );
  const message = {
    body,
    attributes: pairsToObject(attributes),
    ...given,
    ...(delay !== undefined && { delayMs: Number(delay) * 1000 }),
  };
  const send = async (): Promise<void> => {
    const { messageId } = await api<{ messageId: string }>(path, { body: message });
    notify(
      <>
        Sent 1 message. <a href={linkTo('trace', messageId)}>Show its trace</a>
      </>,
    );
  };
  return (
    <FormDialog title={`Send to ${nameOf(resource)}`} isDrawer button="Send" submit={send} close={close}>
      <TextField label="Body" rows={7} value={body} set={setBody} />
      <PairsField
        label={presentationOf(resource.kind)?.attributesLabel ?? 'Attributes'}
        pairs={attributes}
        set={setAttributes}
      />
      {optionsOf(resource).map(({ field: key, label }) => (
        <TextField
          key={key}
          label={label}
          value={options[key] ?? ''}
          set={(value) => setOptions({ ...options, [key]: value })}
        />
      ))}
      <Preview path={path} request={JSON.stringify({ ...message, dryRun: true })} isBlank={body === ''} />
    </FormDialog>
  );
}

/** Where the message would go. It follows the form, and stores nothing. */
function Preview({
  path,
  request,
  isBlank,
}: {
  readonly path: string;
  readonly request: string;
  readonly isBlank: boolean;
}) {
  const settled = useDebounced(request);
  const [result, setResult] = useState<readonly Destination[] | Error>();
  useEffect(() => {
    const stop = new AbortController();
    api<{ destinations: readonly Destination[] }>(path, {
      body: JSON.parse(settled),
      signal: stop.signal,
    }).then(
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
