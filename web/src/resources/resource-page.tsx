import { useState } from 'preact/hooks';
import { hasStatus, resourcePath } from '../api/client.ts';
import type { Kind, Pairs, ResourceDetail } from '../api/types.ts';
import { count, nameOf } from '../lib/format.ts';
import { formatValue, valueAt } from '../lib/json.ts';
import { presentationOf } from '../lib/protocols.ts';
import { linkTo, linkWith, setParams } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { MessageBrowser } from '../messages/browser.tsx';
import { StoredEvents } from '../messages/events.tsx';
import { SendDialog } from '../messages/send-dialog.tsx';
import { LiveWatch } from '../messages/watch.tsx';
import { RecordBrowser } from '../partitions/record-browser.tsx';
import { ResetDialog } from '../partitions/reset-dialog.tsx';
import { RecentEvents } from '../trace/trace-page.tsx';
import { Icon } from '../ui/icon.tsx';
import { Card, PageHeader, Tabs, TypeMark } from '../ui/layout.tsx';
import { Await } from '../ui/states.tsx';
import { DeleteDialog, MoveDialog, PauseDialog, PurgeDialog, RoutePauseDialog } from './action-dialogs.tsx';
import { Details } from './details.tsx';
import { CreateDialog, EditDialog } from './form-dialogs.tsx';
import { Groups } from './groups.tsx';
import { listOf } from './lists.tsx';
import { ProblemAlerts } from './problem-views.tsx';

const ACTIONS = [
  { action: 'pause', title: 'Pause', Dialog: PauseDialog },
  { action: 'resume', title: 'Resume', Dialog: PauseDialog },
  { action: 'pause-route', title: 'Pause', Dialog: RoutePauseDialog },
  { action: 'resume-route', title: 'Resume', Dialog: RoutePauseDialog },
  { action: 'update', title: 'Edit', Dialog: EditDialog },
  { action: 'move', title: 'Move', Dialog: MoveDialog },
  { action: 'reset-offsets', title: 'Reset offsets', Dialog: ResetDialog },
  { action: 'purge', title: 'Purge', Dialog: PurgeDialog },
  { action: 'delete', title: 'Delete', Dialog: DeleteDialog },
];

function actionsOf({ kind, actions, stats, definition }: ResourceDetail): readonly string[] {
  if (kind === 'route') return [...actions, definition['paused'] === true ? 'resume-route' : 'pause-route'];
  return stats.ready === undefined ? actions : [...actions, 'move'];
}

export function ResourcePage(props: {
  readonly kind: Kind;
  readonly kinds: readonly Kind[];
  readonly id: string;
  readonly params: Pairs;
}) {
  const { kind, kinds, id, params } = props;
  const loaded = useApi<ResourceDetail>(resourcePath({ kind: kind.kind, id }));
  const [opened, setOpened] = useState<(typeof ACTIONS)[number]>();
  // Counts the user's actions, after which the messages are read again.
  const [revision, setRevision] = useState(0);
  const close = (): void => {
    setOpened(undefined);
    setRevision(revision + 1);
    loaded.refresh();
    if (params['action'] !== undefined) setParams({ action: '' });
  };
  const list = listOf(kind.kind);
  const above = (
    <>
      <a href={linkTo(list?.page ?? '')}>{list?.title}</a> / <TypeMark of={loaded.data ?? kind} />
    </>
  );
  if (hasStatus(loaded.error, 404))
    return (
      <PageHeader
        above={above}
        title={id}
        about={`This ${kind.type} does not exist. It may have been deleted.`}
      />
    );
  return (
    <Await of={loaded}>
      {(resource) => {
        const actions = actionsOf(resource);
        return (
          <>
            <PageHeader above={above} title={nameOf(resource)}>
              {ACTIONS.filter(({ action }) => actions.includes(action)).map((one) => (
                <button key={one.action} onClick={() => setOpened(one)}>
                  {one.title}
                </button>
              ))}
              <SubscribeButton topic={resource} kinds={kinds} />
              {actions.includes('publish') && (
                <a class="button primary" href={linkWith({ action: 'send' })}>
                  <Icon name="send" /> Send a message
                </a>
              )}
            </PageHeader>
            <ProblemAlerts problems={resource.problems} resource={resource} />
            <Views resource={resource} fields={kind.fields} params={params} revision={revision} />
            {opened && <opened.Dialog kind={kind} resource={resource} close={close} />}
            {params['action'] === 'send' && <SendDialog resource={resource} close={close} />}
          </>
        );
      }}
    </Await>
  );
}

function SubscribeButton({
  topic,
  kinds,
}: {
  readonly topic: ResourceDetail;
  readonly kinds: readonly Kind[];
}) {
  const [isOpen, setOpen] = useState(false);
  const subscriber = presentationOf(topic.kind)?.subscribe;
  // A default exchange takes no bindings.
  if (!subscriber || topic.name === '') return null;
  const initial = Object.entries(subscriber.fields).map(
    ([key, path]) => [key, formatValue(valueAt(topic, path))] as const,
  );
  return (
    <>
      <button onClick={() => setOpen(true)}>{subscriber.button}</button>
      {isOpen && (
        <CreateDialog
          kinds={kinds.filter(({ kind }) => kind === subscriber.kind)}
          initial={Object.fromEntries(initial)}
          close={() => setOpen(false)}
        />
      )}
    </>
  );
}

function Views({
  resource,
  fields,
  params,
  revision,
}: {
  readonly fields: Kind['fields'];
  readonly resource: ResourceDetail;
  readonly params: Pairs;
  readonly revision: number;
}) {
  const { kind, id, watchChannel: channel = resource.channel, stats } = resource;
  if (channel === undefined) return <Details resource={resource} fields={fields} />;
  const stored =
    stats.ready === undefined ? stats.events : stats.ready + (stats.inFlight ?? 0) + (stats.delayed ?? 0);
  // A topic with partitions counts offsets, which transaction markers and aborted or compacted records also take.
  const isCountExact = stats.partitions === undefined;
  const delayedTab = presentationOf(kind)?.delayedTab;
  const views = [
    { tab: '', title: 'Overview' },
    ...(stored === undefined
      ? []
      : [{ tab: 'messages', title: 'Messages', ...(isCountExact && { badge: count(stored) }) }]),
    ...(resource.hasOrderedGroups === true ? [{ tab: 'groups', title: 'Groups' }] : []),
    ...(delayedTab === undefined ? [] : [{ tab: 'delayed', title: delayedTab }]),
    { tab: 'live', title: 'Live' },
    { tab: 'activity', title: 'Activity' },
  ];
  const current = views.find(({ tab }) => tab === params['tab'])?.tab ?? '';
  return (
    <>
      <Tabs
        label="Views"
        tabs={views.map((view) => ({
          ...view,
          href: linkTo(kind, id, { tab: view.tab }),
          isCurrent: view.tab === current,
        }))}
      />
      {current === '' && <Details resource={resource} fields={fields} />}
      {current === 'messages' && resource.partitions && (
        <RecordBrowser key={revision} topic={resource} params={params} />
      )}
      {current === 'messages' &&
        !resource.partitions &&
        (stats.ready === undefined ? (
          <StoredEvents channel={channel} />
        ) : (
          <MessageBrowser key={revision} kind={kind} channel={channel} params={params} stats={stats} />
        ))}
      {current === 'delayed' && (
        <MessageBrowser key={revision} kind={kind} onlyState="delayed" channel={channel} params={params} />
      )}
      {current === 'groups' && <Groups kind={kind} channel={channel} search={params['search'] ?? ''} />}
      {current === 'live' && <LiveWatch channel={channel} isFixed />}
      {current === 'activity' && (
        <Card>
          <RecentEvents channel={channel} />
        </Card>
      )}
    </>
  );
}
