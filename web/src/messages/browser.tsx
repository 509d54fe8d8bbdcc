import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { WaitReason } from '../api/gen/responses.ts';
import type { Message, Pairs, Stats } from '../api/types.ts';
import { bytes, count, moment, plural } from '../lib/format.ts';
import { presentationOf } from '../lib/protocols.ts';
import { linkTo, linkWith, setParams } from '../lib/route.ts';
import { SendCommand } from '../pages/endpoints.tsx';
import { Icon } from '../ui/icon.tsx';
import { Card, Tabs } from '../ui/layout.tsx';
import { Empty, Failure, Loading } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { BodyButton } from './body.tsx';
import { MessageDrawer } from './message-drawer.tsx';
import { filterOf, SearchForm } from './search-form.tsx';
import { SelectionBar } from './selection-bar.tsx';
import { NOTHING_SELECTED, type Selection } from './selection.ts';
import { stateOf, stateTitlesOf } from './terms.ts';
import { useScan, type Scan, type Scope } from './use-scan.ts';
import { ConnectionLink } from '../ui/connection-link.tsx';

const STATES = [
  ['ready', 'ready'],
  ['delayed', 'delayed'],
  ['in-flight', 'inFlight'],
] as const;

const DEAD_LETTER_COLUMNS: readonly Column<Message>[] = [
  { title: 'Source', look: 'text', show: ({ deadLetter }) => deadLetter?.sourceName ?? deadLetter?.source },
  { title: 'Reason', look: 'text', show: ({ deadLetter }) => deadLetter?.reason },
  {
    title: 'Deliveries',
    look: 'number',
    show: ({ deadLetter, deliveryCount }) => count(deadLetter ? deadLetter.deliveryCount : deliveryCount),
  },
];

const PLAIN_COLUMNS: readonly Column<Message>[] = [
  { title: 'Size', look: 'number minor', show: (message) => bytes(message.bytes) },
  { title: 'Deliveries', look: 'number', show: ({ deliveryCount }) => count(deliveryCount) },
];

function Blocked({ reason, isFirst }: { readonly reason: WaitReason; readonly isFirst: boolean }) {
  const { sentence, blockingMessageId, connection } = reason;
  return (
    <div title={isFirst ? undefined : sentence}>
      <span class="badge warning">blocked</span> {isFirst && <small>{sentence}</small>}{' '}
      {blockingMessageId !== undefined && <a href={linkTo('trace', blockingMessageId)}>Blocking message</a>}
      {isFirst && connection && (
        <div>
          <ConnectionLink connection={connection} />
        </div>
      )}
    </div>
  );
}

/** No column unless a message is blocked or parked. The messages of a group share their reason, so only the first one spells it out. */
function stateColumns(messages: readonly Message[], kind: string | undefined): readonly Column<Message>[] {
  const firsts = new Map<string | undefined, Message>();
  for (const message of messages) {
    const key = message.groupId ?? message.blocked?.blockingMessageId;
    if (message.blocked && !firsts.has(key)) firsts.set(key, message);
  }
  const explained = new Set(firsts.values());
  const show = (message: Message) =>
    message.blocked ? (
      <Blocked reason={message.blocked} isFirst={explained.has(message)} />
    ) : (
      <span class="badge">{stateOf(message, kind)}</span>
    );
  return explained.size > 0 || messages.some(({ parked }) => parked)
    ? [{ title: 'State', look: 'text', show }]
    : [];
}

function groupColumns(messages: readonly Message[], kind: string | undefined): readonly Column<Message>[] {
  const title = presentationOf(kind)?.messageTerms?.group ?? 'Group';
  return messages.some(({ groupId }) => groupId !== undefined)
    ? [{ title, show: ({ groupId }) => groupId }]
    : [];
}

/** A queue's messages. Looking at them changes nothing. */
export function MessageBrowser(props: {
  /** The kind of the queue's resource, if it is known. */
  readonly kind?: string;
  /** The other states are not offered. */
  readonly onlyState?: 'delayed';
  readonly channel: string;
  readonly params: Pairs;
  readonly stats?: Stats;
}) {
  const { kind, onlyState, channel, params, stats } = props;
  const { state = onlyState ?? 'ready', message } = params;
  const scope: Scope = { channel, state, filter: filterOf(params) };
  const scan = useScan(scope);
  const [selection, setSelection] = useState(NOTHING_SELECTED);
  // A selection must not outlive the search that it was made in.
  useLayoutEffect(() => setSelection(NOTHING_SELECTED), [JSON.stringify(scope)]);
  const reload = (): void => {
    setSelection(NOTHING_SELECTED);
    scan.restart();
  };
  const tabs = STATES.map(([key, figure]) => ({
    title: stateTitlesOf(kind)[figure],
    href: linkWith({ state: key }),
    isCurrent: key === state,
    badge: stats && count(stats[figure]),
  }));
  return (
    <Card>
      <div class="toolbar">
        {onlyState === undefined && <Tabs look="segments" label="Message state" tabs={tabs} />}
        <SearchForm key={JSON.stringify(scope.filter)} params={params} repeat={reload} />
        <button aria-label="Refresh" onClick={reload}>
          <Icon name="refresh" />
        </button>
      </div>
      <Failure error={scan.error} />
      {scan.messages.length > 0 && (
        <StaleNote
          scan={scan}
          now={stats?.[STATES.find(([key]) => key === state)?.[1] ?? 'ready']}
          reload={reload}
        />
      )}
      {scan.messages.length > 0 ? (
        <>
          <SelectionBar
            scope={scope}
            scan={scan}
            selection={selection}
            select={setSelection}
            reload={reload}
          />
          <MessageTable kind={kind} messages={scan.messages} selection={selection} select={setSelection} />
        </>
      ) : (
        <NoMessages
          kind={kind}
          scope={scope}
          scan={scan}
          others={onlyState ? [] : tabs.filter(({ isCurrent }) => !isCurrent)}
        />
      )}
      <ScanStatus scan={scan} isSearch={scope.filter !== undefined} />
      {message !== undefined && (
        <MessageDrawer key={message} kind={kind} scope={scope} messageRef={message} reload={reload} />
      )}
    </Card>
  );
}

/** The list is read once, and the counts on the tabs are read again and again. */
function StaleNote(props: {
  readonly scan: Scan;
  readonly now: number | undefined;
  readonly reload: () => void;
}) {
  const { scan, now, reload } = props;
  // The first count after a read may be older than the list, so only a change of the count shows that the queue has changed.
  const atRead = useMemo(() => now, [scan.readAt]);
  if (now === undefined || now === atRead || now === scan.total) return null;
  return (
    <p class="selection" role="status">
      <span>
        This list is from {moment(scan.readAt)}, when there were {plural(scan.total)}. Now there are{' '}
        {count(now)}.
      </span>
      <button class="small" onClick={reload}>
        Read it again
      </button>
    </p>
  );
}

function MessageTable(props: {
  readonly kind: string | undefined;
  readonly messages: readonly Message[];
  readonly selection: Selection;
  readonly select: (selection: Selection) => void;
}) {
  const { kind, messages, selection, select } = props;
  const shown = messages.map(({ ref }) => ref);
  const listed = new Set(selection.refs);
  const isSelected = (ref: string): boolean => listed.has(ref) !== selection.isAll;
  const isAll = shown.every(isSelected);
  const toggle = (ref: string): void =>
    select({ ...selection, refs: [...listed.symmetricDifference(new Set([ref]))] });
  const columns: readonly Column<Message>[] = [
    {
      title: 'Select',
      look: 'control',
      header: (
        <label class="select-all">
          <input
            type="checkbox"
            aria-label="Select all shown"
            checked={isAll}
            onChange={() => select({ isAll: false, refs: isAll ? [] : shown })}
          />
          <span aria-hidden="true">Select all shown</span>
        </label>
      ),
      show: ({ ref, messageId }) => (
        <input
          type="checkbox"
          aria-label={`Select message ${messageId}`}
          checked={isSelected(ref)}
          onChange={() => toggle(ref)}
        />
      ),
    },
    {
      title: 'Body',
      look: 'main',
      show: ({ body, bodyEncoding, decoded, ref }) => (
        <BodyButton
          body={body}
          bodyEncoding={bodyEncoding}
          decoded={decoded}
          open={() => setParams({ message: ref })}
        />
      ),
    },
    ...groupColumns(messages, kind),
    ...stateColumns(messages, kind),
    ...(messages.some(({ deadLetter }) => deadLetter) ? DEAD_LETTER_COLUMNS : PLAIN_COLUMNS),
    messages[0]?.state === 'delayed'
      ? { title: 'Due', show: ({ delayedUntil }) => moment(delayedUntil) }
      : { title: 'Arrived', show: ({ enqueuedAt }) => moment(enqueuedAt) },
    {
      title: 'Trace',
      look: 'control',
      show: ({ messageId }) => <a href={linkTo('trace', messageId)}>Trace</a>,
    },
  ];
  return <Table label="Messages" columns={columns} rows={messages} keyOf={({ ref }) => ref} />;
}

function NoMessages({
  kind,
  scope: { channel, state, filter },
  scan,
  others,
}: {
  readonly kind: string | undefined;
  readonly scope: Scope;
  /** The tabs of the other states. */
  readonly others: readonly { readonly title: string; readonly href: string }[];
  readonly scan: Scan;
}) {
  if (scan.status !== 'finished') return scan.status === 'running' ? <Loading /> : null;
  const known = STATES.find(([key]) => key === state)?.[0];
  const term = known === undefined ? state : stateOf({ state: known }, kind);
  if (filter !== undefined)
    return (
      <Empty icon="search" title="No matches">
        <p>Only the {term} messages were searched.</p>
        <p class="row">
          {others.map(({ title, href }) => (
            <a key={title} class="button" href={href}>
              Search {title}
            </a>
          ))}
        </p>
      </Empty>
    );
  return (
    <Empty icon="queue" title={`No ${term} messages`}>
      {state === 'ready' && (
        <>
          <p>Send one from a terminal:</p>
          <SendCommand channel={channel} />
        </>
      )}
    </Empty>
  );
}

function ScanStatus({ scan, isSearch }: { readonly scan: Scan; readonly isSearch: boolean }) {
  const { messages, examined, partlyDecoded, total, status } = scan;
  if (!isSearch && messages.length === 0) return null;
  return (
    <div class="card-footer">
      <span role="status">
        {isSearch
          ? `${count(messages.length)} found · searched ${count(examined)} of ${plural(Math.max(examined, total))}`
          : `${count(messages.length)} of ${plural(Math.max(messages.length, total))}`}
        {partlyDecoded > 0 && ` · ${count(partlyDecoded)} could be decoded only in part`}
      </span>
      {isSearch && status !== 'finished' && (
        <progress aria-label="Search progress" value={examined} max={Math.max(1, total)} />
      )}
      {status !== 'finished' && (
        <button onClick={status === 'running' ? scan.cancel : scan.more}>
          {status === 'running' ? 'Cancel' : isSearch ? 'Continue search' : 'Show more'}
        </button>
      )}
    </div>
  );
}
