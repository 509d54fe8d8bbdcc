import type { AuditEntry, AuditList } from '../api/gen/responses.ts';
import type { Pairs } from '../api/types.ts';
import { count, moment, plural } from '../lib/format.ts';
import { linkWith, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, PageHeader, Tabs } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';

const ENTRIES_SHOWN = 200;
const TITLES = {
  '': 'All',
  login: 'Login',
  'login-failed': 'Failed login',
  denied: 'Access denied',
  resource: 'Resource change',
  user: 'User change',
  read: 'Data read',
};

const COLUMNS: readonly Column<AuditEntry>[] = [
  {
    title: 'Event',
    look: 'main',
    show: ({ type, detail, channel, operation }) => (
      <>
        {TITLES[type]}{' '}
        <small>
          {detail}
          {channel !== undefined && ` (${channel})`}
          {operation !== undefined && `, for ${operation}`}
        </small>
      </>
    ),
  },
  { title: 'User', show: ({ user }) => user || 'Unknown' },
  { title: 'Port', show: ({ protocol }) => protocol },
  { title: 'Address', show: ({ address }) => address },
  { title: 'Time', show: ({ at }) => moment(at) },
  { title: 'Count', look: 'number', show: (entry) => count(entry.count) },
];

function NoEntries({ isFiltered }: { readonly isFiltered: boolean }) {
  return isFiltered ? (
    <Empty icon="search" title="No matches">
      <p>None of the entries that the broker still has in memory matches.</p>
    </Empty>
  ) : (
    <Empty icon="shield" title="No entries">
      <p>A broker records these events when it has users or access rules.</p>
    </Empty>
  );
}

export function AuditPage({ params: { type = '', search = '' } }: { readonly params: Pairs }) {
  const list = useApi<AuditList>(`audit${query({ type, search, max: ENTRIES_SHOWN })}`);
  const tabs = Object.entries(TITLES).map(([one, title]) => ({
    title,
    href: linkWith({ type: one }),
    isCurrent: one === type,
  }));
  return (
    <>
      <PageHeader
        title="Audit log"
        about={`The latest ${ENTRIES_SHOWN} logins, refusals and changes since the broker started.`}
      />
      <Tabs label="Type of event" tabs={tabs} />
      <Card>
        <div class="toolbar">
          <SearchBox label="Search the audit log" value={search} />
        </div>
        <Await of={list}>
          {({ entries, unreachableNodes }) => (
            <>
              {unreachableNodes > 0 && (
                <Alert>{plural(unreachableNodes, 'node')} did not answer, so the list is incomplete.</Alert>
              )}
              {entries.length === 0 ? (
                <NoEntries isFiltered={type + search !== ''} />
              ) : (
                <Table
                  label="Audit log"
                  columns={COLUMNS}
                  rows={entries}
                  keyOf={(entry) => String(entries.indexOf(entry))}
                />
              )}
            </>
          )}
        </Await>
      </Card>
    </>
  );
}
