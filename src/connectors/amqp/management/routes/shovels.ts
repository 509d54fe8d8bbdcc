import { removeShovel, shovelsOf } from '../../shovels/changes.ts';
import { planOf } from '../../shovels/plan.ts';
import { SHOVEL_COMPONENT, SHOVEL_KIND, type ShovelRecord } from '../../model/shovels.ts';
import { namesOf } from '../../shovels/rewrite.ts';
import { shownValue } from '../../shovels/uri.ts';
import { resourceKey } from '../../topology/records.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { HttpError, notFound } from '../http-error.ts';
import { listed } from '../views/lists.ts';
import { NODE } from '../views/views.ts';
import type { Json } from '../../model/clients.ts';
import { adminRoute, route, type ApiAnswer, type ApiCall, type Route } from './route.ts';
import { ABOUT_BROKER, MONITOR } from './rights.ts';

export const NO_FEDERATION =
  'Polymq does not support federation. Use a shovel to move messages between brokers';

/** The routes of RabbitMQ's shovel management plug-in. Shovels are created as parameters. */
export function shovelRoutes(api: Api): readonly Route[] {
  const { context } = api;
  const statuses = ({ query }: ApiCall, vhosts: () => readonly Vhost[]): ApiAnswer => {
    const records = vhosts().flatMap(({ name }) => shovelsOf(context, name));
    return {
      body: listed(
        records.map((record) => statusJson(api, record)),
        query,
      ),
    };
  };
  const keyOf = ({ parameters: [vhost, name = ''], identity }: ApiCall): string =>
    resourceKey(api.vhost(vhost, identity).name, name);
  const found = (call: ApiCall): ShovelRecord => {
    const entry = context.broker.registry.get<ShovelRecord>(SHOVEL_KIND, keyOf(call));
    if (entry === undefined) throw notFound();
    return entry.value;
  };
  const noFederation = (): never => {
    throw new HttpError(404, 'Object Not Found', NO_FEDERATION);
  };
  return [
    route('GET', 'shovels', MONITOR, (call) => statuses(call, () => api.vhosts(call.identity))),
    route('GET', 'shovels/:', MONITOR, (call) =>
      statuses(call, () => [api.vhost(call.parameters[0], call.identity)]),
    ),
    adminRoute('GET', 'shovels/vhost/:/:', (call) => ({ body: shovelParameter(found(call)) })),
    adminRoute('DELETE', 'shovels/vhost/:/:', async (call) => {
      await removeShovel(context, keyOf(call));
      return {};
    }),
    adminRoute('DELETE', 'shovels/vhost/:/:/restart', async (call) => {
      found(call);
      await context.shovels.everywhere('restart', keyOf(call));
      return {};
    }),
    route('GET', 'federation-links', ABOUT_BROKER, noFederation),
    route('GET', 'federation-links/:', ABOUT_BROKER, noFederation),
  ];
}

export function shovelParameter({ vhost, name, value }: ShovelRecord): Json {
  return { value: shownValue(value), vhost, component: SHOVEL_COMPONENT, name };
}

function statusJson({ context }: Api, { vhost, name, value }: ShovelRecord): Json {
  const status = context.shovels.statusOf(resourceKey(vhost, name));
  const timestamp = new Date(status?.since ?? context.clock.now())
    .toISOString()
    .slice(0, 19)
    .replace('T', ' ');
  const common = { node: NODE, timestamp, name, vhost, type: 'dynamic', state: status?.state ?? 'starting' };
  if (status?.state !== 'running') return { ...common, reason: status?.reason };
  const { source, destination } = planOf(value);
  const { pending, forwarded, remaining, reason } = status;
  const names = Object.entries({ ...namesOf(source, 'src'), ...namesOf(destination, 'dest') });
  return {
    ...common,
    pending,
    forwarded,
    remaining: remaining === Infinity ? 'unlimited' : remaining,
    remaining_unacked: remaining === Infinity ? 'unlimited' : remaining - pending,
    src_uri: status.sourceUri,
    src_protocol: value['src-protocol'] ?? 'amqp091',
    dest_uri: status.destinationUri,
    dest_protocol: value['dest-protocol'] ?? 'amqp091',
    ...Object.fromEntries(names.map(([key, text]) => [key.replaceAll('-', '_'), text])),
    blocked_status: status.isBlocked ? 'blocked' : reason === undefined ? 'running' : 'flow',
    reason,
  };
}
