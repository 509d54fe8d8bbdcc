import type { Subject, SubjectPage } from '../api/gen/responses.ts';
import type { Pairs } from '../api/types.ts';
import { linkTo, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, PageHeader } from '../ui/layout.tsx';
import { Await, Empty } from '../ui/states.tsx';
import { offsetOf, PAGE_SIZE, Pager, Table, type Column } from '../ui/table.tsx';
import { formatName, TopicLink } from './subject-page.tsx';

/** Each request may go on to an external registry. */
const POLL_MS = 10_000;

const NAME_COLUMNS: readonly Column<Subject>[] = [
  { title: 'Subject', look: 'main', show: ({ name }) => <a href={linkTo('schemas', name)}>{name}</a> },
  { title: 'Describes', look: 'text', show: (subject) => <TopicLink of={subject} /> },
];

const VERSION_COLUMNS: readonly Column<Subject>[] = [
  { title: 'Format', show: ({ type = '' }) => formatName(type) },
  { title: 'Latest version', look: 'number', show: ({ version }) => version },
  { title: 'Id', look: 'number', show: ({ id }) => id },
];

export function SchemasPage({ params: { search = '', page } }: { readonly params: Pairs }) {
  const offset = offsetOf(page);
  const list = useApi<SubjectPage>(`subjects${query({ search, offset, max: PAGE_SIZE })}`, POLL_MS);
  const externalUrl = list.data?.externalUrl;
  return (
    <>
      <PageHeader
        title="Schemas"
        about={`The subjects of ${externalUrl === undefined ? 'the schema registry' : `the registry at ${externalUrl}`}. Records that name a schema are shown and searched as JSON.`}
      />
      <Card>
        <div class="toolbar">
          <SearchBox label="Search subjects" value={search} />
        </div>
        <Await of={list}>
          {({ subjects, total }) => (
            <>
              {subjects.length === 0 ? (
                <Empty icon="schema" title={search === '' ? 'No subjects' : 'No subject matches'}>
                  <p>A subject appears when a serializer registers its schema.</p>
                </Empty>
              ) : (
                <Table
                  label="Subjects"
                  columns={externalUrl === undefined ? [...NAME_COLUMNS, ...VERSION_COLUMNS] : NAME_COLUMNS}
                  rows={subjects}
                  keyOf={({ name }) => name}
                />
              )}
              <Pager offset={offset} total={total} />
            </>
          )}
        </Await>
      </Card>
    </>
  );
}
