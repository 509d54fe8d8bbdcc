import { useEffect } from 'preact/hooks';
import { nameOf, typeOf } from '../lib/format.ts';
import { linkTo, type Route } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { MessageBrowser } from '../messages/browser.tsx';
import { StoredEvents } from '../messages/events.tsx';
import { Card, PageHeader } from '../ui/layout.tsx';
import { Empty, Failure, Loading } from '../ui/states.tsx';

interface Channel {
  readonly isQueue: boolean;
  readonly isLog: boolean;
  readonly resources: readonly {
    readonly kind: string;
    readonly id: string;
    readonly type: string;
    readonly name: string;
    readonly role: string;
  }[];
}

/** The roles of the resources that each kind of link prefers. A message can be published to any of them. */
const ROLES: Readonly<Record<string, readonly string[]>> = {
  queues: ['queue'],
  logs: ['topic'],
  channels: ['queue', 'route'],
};

/**
 * `#/queues/{channel}`, `#/logs/{channel}` and `#/channels/{channel}` lead to the resource that has this channel name. A channel
 * without a resource, such as a topic's archive, shows only its messages.
 */
export function ChannelPage({ route: { page, name, params } }: { readonly route: Route }) {
  const { data, error } = useApi<Channel>(`channels/${encodeURIComponent(name)}`, 0);
  // A resource's page does not show the messages of its internal queue.
  const all = (data?.resources ?? []).filter(({ role }) => page !== 'queues' || role !== 'internal');
  const preferred = all.filter(({ role }) => ROLES[page]?.includes(role));
  const matches = preferred.length > 0 ? preferred : all;
  const resource = matches.length === 1 ? matches[0] : undefined;
  useEffect(() => {
    const tab = page === 'logs' ? 'messages' : '';
    if (resource) location.replace(linkTo(resource.kind, resource.id, { tab, ...params }));
  }, [resource]);
  if (resource !== undefined || (data === undefined && error === undefined)) return <Loading />;
  return (
    <>
      <PageHeader title={name} above="Channel" />
      {data === undefined ? (
        <Failure error={error} />
      ) : matches.length > 1 ? (
        <Choice resources={matches} />
      ) : data.isLog && (page === 'logs' || !data.isQueue) ? (
        <StoredEvents channel={name} />
      ) : data.isQueue ? (
        <MessageBrowser channel={name} params={params} />
      ) : (
        <Card>
          <Empty icon="search" title="Nothing has this name">
            <p>
              No queue, topic, log or exchange has this channel name. It was deleted, or it never existed.
            </p>
          </Empty>
        </Card>
      )}
    </>
  );
}

/** An AMQP exchange and a queue with the same name have the same channel name. */
function Choice({ resources }: Pick<Channel, 'resources'>) {
  return (
    <Card>
      <Empty icon="search" title="Several resources have this name">
        {resources.map((one) => (
          <p key={one.kind + one.id}>
            <a href={linkTo(one.kind, one.id)}>
              {typeOf(one)} {nameOf(one)}
            </a>
          </p>
        ))}
      </Empty>
    </Card>
  );
}
