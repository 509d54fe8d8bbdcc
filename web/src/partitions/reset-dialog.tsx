import { useState } from 'preact/hooks';
import { api, resourcePath } from '../api/client.ts';
import type { OffsetReset } from '../api/gen/responses.ts';
import type { ResourceDetail, ResourceList } from '../api/types.ts';
import { plural } from '../lib/format.ts';
import { useApi } from '../lib/use-api.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { Labelled, TextField } from '../ui/inputs.tsx';
import { notify } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { countColumn } from './tables.tsx';
import { usePost } from './use-post.ts';

const TOPICS_OFFERED = 500;

const TARGETS = {
  earliest: 'The start',
  latest: 'The end',
  offset: 'An offset',
  time: 'A time',
  shift: 'A shift from the current offsets',
};

function Choice(props: {
  readonly label: string;
  readonly options: readonly (readonly [value: string, title: string])[];
  readonly value: string;
  readonly set: (value: string) => void;
}) {
  return (
    <Labelled label={props.label}>
      {(control) => (
        <select {...control} value={props.value} onChange={(event) => props.set(event.currentTarget.value)}>
          {props.options.map(([value, title]) => (
            <option key={value} value={value}>
              {title}
            </option>
          ))}
        </select>
      )}
    </Labelled>
  );
}

/** Text that is no number is sent as it is, so that the broker refuses it. */
function numberOf(text: string): number | string {
  return /^[-+]?\d+$/.test(text.trim()) ? Number(text) : text;
}

/** The field for the offset, time or shift, if the target needs one. */
function ValueField({
  target,
  value,
  set,
}: {
  readonly target: string;
  readonly value: string;
  readonly set: (value: string) => void;
}) {
  if (target === 'offset') return <TextField label="Offset" required value={value} set={set} />;
  if (target === 'shift')
    return <TextField label="Shift" help="A negative number goes back." required value={value} set={set} />;
  if (target !== 'time') return null;
  return (
    <Labelled label="Time" help="In your time zone.">
      {(control) => (
        <input
          {...control}
          type="datetime-local"
          step={1}
          required
          value={value}
          onInput={(event) => set(event.currentTarget.value)}
        />
      )}
    </Labelled>
  );
}

function NewOffsets({ offsets }: OffsetReset) {
  return (
    <Table
      label="New offsets"
      rows={offsets}
      keyOf={(_, index) => String(index)}
      columns={[
        { title: 'Topic', look: 'main', show: (row) => row.topic },
        { title: 'Partition', look: 'number', show: (row) => row.partition },
        countColumn('Before', 'before'),
        countColumn('After', 'after'),
        countColumn('Lag', 'lag'),
      ]}
    />
  );
}

export function ResetDialog({
  resource,
  close,
}: {
  readonly resource: ResourceDetail;
  readonly close: () => void;
}) {
  const [form, setForm] = useState({ target: 'earliest', value: '', topic: '', partition: '' });
  const { target, value, topic, partition } = form;
  const isEnd = target === 'earliest' || target === 'latest';
  const path = `${resourcePath(resource)}/reset-offsets`;
  const body = {
    ...(isEnd ? { to: target } : { [target]: target === 'time' ? Date.parse(value) : numberOf(value) }),
    ...(topic !== '' && { topic }),
    ...(partition !== '' && { partition: numberOf(partition) }),
  };
  const preview = usePost<OffsetReset>(path, { ...body, dryRun: true });
  const reset = async (): Promise<void> => {
    const { offsets } = await api<OffsetReset>(path, { body });
    notify(`Reset ${plural(offsets.length, 'offset')}.`);
  };
  const own = resource.related.map(({ id, name }) => [id, name] as const);
  // A group without offsets reads no topic that the broker knows of, so it may be given any.
  const all =
    useApi<ResourceList>(`resources?protocol=${resource.protocol}&role=topic&max=${TOPICS_OFFERED}`).data
      ?.resources ?? [];
  const others = all
    .filter(({ id }) => !own.some(([one]) => one === id))
    .map(({ id, name }) => [id, name] as const);
  return (
    <FormDialog
      title={`Reset the offsets of ${resource.name}`}
      isDrawer
      isDangerous
      button="Reset offsets"
      submit={reset}
      close={close}
    >
      <Choice
        label="Move to"
        options={Object.entries(TARGETS)}
        value={target}
        set={(one) => setForm({ ...form, target: one, value: '' })}
      />
      <ValueField target={target} value={value} set={(text) => setForm({ ...form, value: text })} />
      <Choice
        label="Topic"
        options={[['', own.length === 0 ? 'Choose a topic' : 'All topics of the group'], ...own, ...others]}
        value={topic}
        set={(one) => setForm({ ...form, topic: one })}
      />
      <TextField
        label="Partition"
        help="Leave it empty for all."
        value={partition}
        set={(one) => setForm({ ...form, partition: one })}
      />
      <section aria-live="polite">
        <h3>What would change</h3>
        {preview.error instanceof Error && (
          <p class="muted">
            {isEnd || value !== '' ? preview.error.message : 'Enter a value to see the new offsets.'}
          </p>
        )}
        {preview.data && <NewOffsets {...preview.data} />}
      </section>
    </FormDialog>
  );
}
