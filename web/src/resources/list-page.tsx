import { useState } from 'preact/hooks';
import type { Kind, Pairs, ResourceList } from '../api/types.ts';
import { count } from '../lib/format.ts';
import { presentationOf } from '../lib/protocols.ts';
import { linkWith, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { SendDialog } from '../messages/send-dialog.tsx';
import { FirstMessage } from '../pages/endpoints.tsx';
import { Icon } from '../ui/icon.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, PageHeader, Tabs } from '../ui/layout.tsx';
import { Await, Empty } from '../ui/states.tsx';
import { offsetOf, PAGE_SIZE, Pager, Table } from '../ui/table.tsx';
import { CreateDialog } from './form-dialogs.tsx';
import { LISTS, tabsOf, type List } from './lists.tsx';
import { useProblems, withProblemSigns } from './problem-views.tsx';
import { TreeTable } from './tree-table.tsx';

function totalOf(kinds: readonly string[], counts: ResourceList['counts']): number {
  return kinds.reduce((sum, kind) => sum + (counts[kind] ?? 0), 0);
}

export function ListPage({
  list,
  kinds,
  params,
}: {
  readonly list: List;
  readonly kinds: readonly Kind[];
  readonly params: Pairs;
}) {
  const { search = '', kind = '', sort = 'name', order = 'asc', page } = params;
  const offset = offsetOf(page);
  const all = Object.keys(tabsOf(list));
  const loaded = useApi<ResourceList>(
    `resources${query({ kind: kind === '' ? all.join() : kind, nested: 'false', search, sort, order, offset, max: PAGE_SIZE })}`,
  );
  const creatable = all.flatMap((key) =>
    kinds.filter((one) => one.kind === key && one.actions.includes('create')),
  );
  // A kind that cannot be created or named freely gets a tab only while it has resources.
  const hasTab = (key: string): boolean =>
    key === '' ||
    key === kind ||
    (presentationOf(key)?.nameField !== undefined && kinds.some((one) => one.kind === key && one.enabled)) ||
    creatable.some((one) => one.kind === key) ||
    (loaded.data?.counts[key] ?? 0) > 0;
  const tabs = Object.entries({ '': 'All', ...tabsOf(list) })
    .filter(([key]) => hasTab(key))
    .map(([key, title]) => ({
      title,
      href: linkWith({ kind: key, page: '' }),
      isCurrent: key === kind,
      badge: loaded.data && count(totalOf(key === '' ? all : [key], loaded.data.counts)),
    }));
  return (
    <>
      <PageHeader title={list.title} about={list.about}>
        {list.page !== 'groups' && <MainAction kind={kind} creatable={creatable} />}
      </PageHeader>
      <Card>
        <div class="toolbar">
          <SearchBox label="Search by name" value={search} />
          <Tabs look="segments" label="Type" tabs={tabs} />
        </div>
        <Await of={loaded}>
          {({ resources, total, counts }) =>
            total === 0 ? (
              <Nothing kind={kind} list={list} search={search} counts={counts} />
            ) : (
              <>
                <Rows list={list} kind={kind} rows={resources} sorting={{ sort, order }} />
                <Pager offset={offset} total={total} />
              </>
            )
          }
        </Await>
      </Card>
    </>
  );
}

/** A tab offers only what applies to its own kind. */
function MainAction({ kind, creatable }: { readonly kind: string; readonly creatable: readonly Kind[] }) {
  const [isOpen, setOpen] = useState(false);
  const close = (): void => setOpen(false);
  const isSend = presentationOf(kind)?.nameField !== undefined;
  if (!isSend && !creatable.some((one) => kind === '' || one.kind === kind)) return null;
  return (
    <>
      <button class="primary" onClick={() => setOpen(true)}>
        <Icon name={isSend ? 'send' : 'plus'} /> {isSend ? 'Send a message' : 'Create'}
      </button>
      {isOpen && isSend && <SendDialog resource={{ kind, id: '', name: '' }} close={close} />}
      {isOpen && !isSend && <CreateDialog kinds={creatable} preferred={kind} close={close} />}
    </>
  );
}

function Rows(props: {
  readonly list: List;
  readonly kind: string;
  readonly rows: ResourceList['resources'];
  readonly sorting: { readonly sort: string; readonly order: string };
}) {
  const { list, kind, rows, sorting } = props;
  const tree = presentationOf(kind)?.tree;
  const columns = withProblemSigns(list.columns, useProblems().data?.problems ?? []);
  const common = { label: list.title, columns, rows };
  return tree ? (
    <TreeTable {...common} tree={tree} />
  ) : (
    <Table {...common} keyOf={(row) => `${row.kind} ${row.id}`} sorting={sorting} />
  );
}

function Nothing({
  kind,
  list,
  search,
  counts,
}: {
  readonly list: List;
  readonly kind: string;
  readonly search: string;
  readonly counts: ResourceList['counts'];
}) {
  if (search === '' && list.page === 'queues') return <FirstMessage title="No queues yet" />;
  if (search === '' && list.page === 'groups')
    return (
      <Empty icon="group" title="No consumer groups yet">
        <p>A group appears when a consumer joins it or commits an offset.</p>
      </Empty>
    );
  if (search === '' && presentationOf(kind)?.nameField !== undefined)
    return (
      <Empty icon="topic" title="No topics in use">
        <p>A topic appears when a client publishes or subscribes to it, or when you send a message.</p>
      </Empty>
    );
  if (search === '')
    return (
      <Empty icon="topic" title="Nothing here yet">
        <p>
          Choose Create, or declare one from your client. To send a first message, open a topic or queue and
          choose “Send a message”.
        </p>
      </Empty>
    );
  const elsewhere = LISTS.filter((other) => totalOf(Object.keys(tabsOf(other)), counts) > 0);
  return (
    <Empty icon="search" title="No matches">
      <p>No name in this list contains “{search}”.</p>
      {elsewhere.map(({ page, title }) => (
        <a key={page} href={`#/${page}${query({ search })}`}>
          Show the matches in {title}
        </a>
      ))}
    </Empty>
  );
}
