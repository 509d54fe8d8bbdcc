import { useState } from 'preact/hooks';
import { api } from '../api/client.ts';
import type { Pairs } from '../api/types.ts';
import { moment, plural } from '../lib/format.ts';
import { linkTo, linkWith, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { BodyButton } from '../messages/body.tsx';
import { BodyBlock } from '../ui/code.tsx';
import { Dialog, FormDialog } from '../ui/dialog.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, Facts, PageHeader, Tabs } from '../ui/layout.tsx';
import { Await, Empty, notify } from '../ui/states.tsx';
import { offsetOf, PAGE_SIZE, Pager, Table, type Column } from '../ui/table.tsx';

interface Capture {
  readonly protocol: string;
  readonly endpoint: string;
  readonly messageId: string;
  readonly capturedAt: number;
  readonly subject?: string;
  readonly body: string;
}

const PROTOCOLS: Pairs = {
  '': 'All',
  sms: 'SMS',
  email: 'E-mail',
  'email-json': 'E-mail (JSON)',
  application: 'Push',
};

export function CapturesPage({ params: { protocol = '', search = '', page } }: { readonly params: Pairs }) {
  const path = `captures${query({ protocol })}`;
  const list = useApi<{ captures: readonly Capture[] }>(path);
  const [isClearing, setClearing] = useState(false);
  const clear = async (): Promise<void> => {
    const { deleted } = await api<{ deleted: number }>(path, { method: 'DELETE' });
    notify(`Deleted ${plural(deleted)}.`);
    list.refresh();
  };
  const matches = ({ endpoint, subject = '', body }: Capture): boolean =>
    `${endpoint} ${subject} ${body}`.toLowerCase().includes(search.toLowerCase());
  const tabs = Object.entries(PROTOCOLS).map(([key, title]) => ({
    title,
    href: linkWith({ protocol: key, page: '' }),
    isCurrent: key === protocol,
  }));
  return (
    <>
      <PageHeader
        title="Captured messages"
        about="The SMS, e-mail and push messages that SNS kept instead of sending them."
      >
        <button disabled={list.data?.captures.length === 0} onClick={() => setClearing(true)}>
          Clear
        </button>
      </PageHeader>
      <Card>
        <div class="toolbar">
          <SearchBox label="Search captured messages" value={search} />
          <Tabs look="segments" label="Delivery protocol" tabs={tabs} />
        </div>
        <Await of={list}>
          {({ captures }) => (
            <CaptureTable
              captures={captures.filter(matches).reverse()}
              total={captures.length}
              offset={offsetOf(page)}
            />
          )}
        </Await>
      </Card>
      {isClearing && (
        <FormDialog
          title="Clear captured messages?"
          button="Delete"
          isDangerous
          submit={clear}
          close={() => setClearing(false)}
        >
          <p>
            This deletes {plural(list.data?.captures.length ?? 0)}: all captured messages
            {protocol !== '' && ` of the type ${PROTOCOLS[protocol] ?? protocol}`}, whatever the search shows.
          </p>
        </FormDialog>
      )}
    </>
  );
}

function CaptureTable({
  captures,
  total,
  offset,
}: {
  readonly captures: readonly Capture[];
  /** Their number before the search. */
  readonly total: number;
  readonly offset: number;
}) {
  const [opened, setOpened] = useState<Capture>();
  if (captures.length === 0 && total > 0)
    return (
      <Empty icon="search" title="No matches">
        <p>The search has looked at {plural(total)}.</p>
      </Empty>
    );
  if (captures.length === 0)
    return (
      <Empty icon="mail" title="No captured messages">
        <p>
          Capturing is on in <code>polymq dev</code>. Subscribe a phone number or an e-mail address to an{' '}
          <a href="#/topics?kind=sns-topic">SNS topic</a>, and publish to it.
        </p>
      </Empty>
    );
  const columns: readonly Column<Capture>[] = [
    {
      title: 'Message',
      look: 'main',
      show: (capture) => (
        <BodyButton body={capture.subject ?? capture.body} open={() => setOpened(capture)} />
      ),
    },
    { title: 'To', look: 'text', show: ({ endpoint }) => endpoint },
    { title: 'Type', show: ({ protocol }) => <span class="badge">{PROTOCOLS[protocol] ?? protocol}</span> },
    { title: 'Time', show: ({ capturedAt }) => moment(capturedAt) },
  ];
  return (
    <>
      <Table
        label="Captured messages"
        columns={columns}
        rows={captures.slice(offset, offset + PAGE_SIZE)}
        keyOf={({ messageId, endpoint, protocol }) => messageId + endpoint + protocol}
      />
      <Pager offset={offset} total={captures.length} />
      {opened && (
        <Dialog title="Captured message" isDrawer close={() => setOpened(undefined)}>
          <div class="dialog-body">
            <Facts
              entries={[
                ['To', opened.endpoint],
                ['Subject', opened.subject],
                ['Time', moment(opened.capturedAt)],
                ['Trace', <a href={linkTo('trace', opened.messageId)}>{opened.messageId}</a>],
              ]}
            />
            <BodyBlock text={opened.body} />
          </div>
        </Dialog>
      )}
    </>
  );
}
