import { useEffect, useId } from 'preact/hooks';
import type { SubjectPage } from '../api/gen/responses.ts';
import { query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { propertiesOf, type Draft, type SendTarget } from '../messages/draft.ts';
import { Labelled, TextField } from '../ui/inputs.tsx';

const SUGGESTIONS_MAX = 200;
const UNION_HELP =
  ' A union takes the first branch that fits, unless you name one, as in {"shop.Refund": {…}}.';

/** The subjects with which the send form encodes. It is hidden while the registry has none. */
export function SchemaFields(props: {
  readonly resource: SendTarget;
  readonly draft: Draft;
  readonly change: (part: Partial<Draft>) => void;
}) {
  const { resource, draft, change } = props;
  const { subject = '', version = '', message = '', keySubject = '' } = draft.schemas ?? {};
  const hasKey = propertiesOf(resource).some(({ name }) => name === 'key');
  const listId = useId();
  const all = useApi<SubjectPage>(`subjects${query({ max: SUGGESTIONS_MAX })}`, 0).data?.subjects ?? [];
  const related = useApi<SubjectPage>(
    hasKey && all.length > 0
      ? `subjects${query({ search: `${resource.name}-`, max: SUGGESTIONS_MAX })}`
      : undefined,
    0,
  ).data?.subjects;
  useEffect(() => {
    // A copy has its bytes already.
    if (related === undefined || draft.original !== undefined || draft.schemas !== undefined) return;
    const own = (part: string): string =>
      related.find(({ name }) => name === `${resource.name}-${part}`)?.name ?? '';
    change({ schemas: { subject: own('value'), keySubject: own('key') } });
  }, [related]);
  if (all.length === 0) return null;
  const set = (name: keyof NonNullable<Draft['schemas']>) => (value: string) =>
    change({ schemas: { ...draft.schemas, [name]: value } });
  const type = [...(related ?? []), ...all].find(({ name }) => name === subject)?.type ?? 'PROTOBUF';
  return (
    <>
      <datalist id={listId}>
        {all.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <SubjectField
        label="Schema"
        help={`The subject with which the JSON is encoded. Leave it empty to send the text as it is.${type === 'AVRO' ? UNION_HELP : ''}`}
        listId={listId}
        value={subject}
        set={set('subject')}
      />
      {subject !== '' && (
        <TextField
          label="Schema version"
          help="The default is the latest."
          value={version}
          set={set('version')}
        />
      )}
      {subject !== '' && (type === 'PROTOBUF' || message !== '') && (
        <TextField
          label="Message type"
          help="Of a Protobuf schema. The default is the first."
          value={message}
          set={set('message')}
        />
      )}
      {hasKey && (
        <SubjectField
          label="Key schema"
          help="The subject with which the key is encoded, if there is a key."
          listId={listId}
          value={keySubject}
          set={set('keySubject')}
        />
      )}
    </>
  );
}

function SubjectField(props: {
  readonly label: string;
  readonly help: string;
  readonly listId: string;
  readonly value: string;
  readonly set: (value: string) => void;
}) {
  const { label, help, listId, value, set } = props;
  return (
    <Labelled label={label} help={help}>
      {(control) => (
        <input
          {...control}
          list={listId}
          spellcheck={false}
          value={value}
          onInput={(event) => set(event.currentTarget.value)}
        />
      )}
    </Labelled>
  );
}
