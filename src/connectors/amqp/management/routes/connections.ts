import type { Api } from '../api.ts';
import { notFound } from '../http-error.ts';
import { consumerViews } from '../views/clients.ts';
import type { ListedClient, Wants } from '../../model/clients.ts';
import { listed, paged } from '../views/lists.ts';
import { type ApiAnswer, type ApiCall, type Route, route } from './route.ts';
import { CLOSE_CONNECTION, VISIBLE } from './rights.ts';

type View = NonNullable<Wants['view']>;
type Select = (call: ApiCall, view: View) => Promise<readonly ListedClient[]>;

/** Routes to list and get connections, channels and consumers, and to close connections. */
export function connectionRoutes(api: Api): readonly Route[] {
  // As in RabbitMQ, only monitoring users see other users' connections. Anyone else gets 401 when
  // asking for one by name.
  const seen: Select = async (call, view) =>
    (await api.clients(call.query, { view })).filter((one) => api.seesConnection(one, call.identity));
  const named = async (call: ApiCall, view: View): Promise<[ListedClient]> => {
    const [name] = call.parameters;
    return [
      checked(
        api,
        call,
        (await api.clients(call.query, { view, named: name })).find((one) => one.name === name),
      ),
    ];
  };
  const inVhost: Select = async (call, view) => {
    const { name } = api.vhost(call.parameters[0], call.identity);
    return (await seen(call, view)).filter(({ vhost }) => vhost === name);
  };
  const ofUser: Select = async (call, view) =>
    (await seen(call, view)).filter(({ user }) => user === call.parameters[0]);
  const list = (path: string, select: Select, view: View, show = listed): Route =>
    route('GET', path, VISIBLE, async (call) => {
      const items = (await select(call, view)).flatMap((one) =>
        view === 'consumers' ? consumerViews(one.consumers) : one.views,
      );
      return { body: show(items, call.query) };
    });
  return [
    list('connections', seen, 'connection', paged),
    route('GET', 'connections/:', VISIBLE, async (call) => ({
      body: (await named(call, 'connection'))[0].views[0],
    })),
    route('DELETE', 'connections/:', CLOSE_CONNECTION, async (call) =>
      close(api, call, await named(call, 'consumers')),
    ),
    list('connections/:/channels', named, 'channels'),
    list('connections/username/:', ofUser, 'connection', paged),
    route('DELETE', 'connections/username/:', CLOSE_CONNECTION, async (call) =>
      close(
        api,
        call,
        (await api.clients()).filter(({ user }) => user === call.parameters[0]),
      ),
    ),
    list('vhosts/:/connections', inVhost, 'connection'),
    list('vhosts/:/channels', inVhost, 'channels'),
    list('channels', seen, 'channels', paged),
    route('GET', 'channels/:', VISIBLE, (call) => getChannel(api, call)),
    list('consumers', seen, 'consumers'),
    list('consumers/:', inVhost, 'consumers'),
  ];
}

async function getChannel(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const [named] = call.parameters;
  for (const client of await api.clients(call.query, { view: 'channels', named })) {
    const view = client.views.find((one) => one['name'] === named);
    if (view === undefined) continue;
    const own = checked(api, call, client).consumers.filter(({ channel }) => channel === view['number']);
    return { body: { ...view, consumer_details: consumerViews(own) } };
  }
  throw notFound();
}

/** Throws 404 for a missing connection, and 401 for one that the user may not see. */
function checked(api: Api, call: ApiCall, client: ListedClient | undefined): ListedClient {
  if (client === undefined) throw notFound();
  if (!api.seesConnection(client, call.identity)) api.requireTag(call.identity, 'monitoring');
  return client;
}

async function close(api: Api, call: ApiCall, clients: readonly ListedClient[]): Promise<ApiAnswer> {
  if (clients.some(({ user }) => user !== call.identity.user)) api.requireTag(call.identity, 'administrator');
  await Promise.all(clients.map((one) => one.close(call.headers.reason ?? 'Closed via management plugin')));
  return {};
}
