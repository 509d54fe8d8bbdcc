import { showsChannel } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import type { Json } from '../api/responses/json.ts';
import { hasOrderedGroups } from '../groups/message-groups.ts';
import { canBePaused, pausedAtOf } from '../pauses/paused.ts';
import { ALIAS } from './aliases.ts';
import { Graph } from './graph.ts';
import { partitionDetails, readerDetails } from './partitions.ts';
import { missingTarget, pausedSource, Problems, routeProblems } from './problems.ts';
import { routingOf, type ResourceView } from './view.ts';
import { receiversOf } from '../receivers.ts';
import { visibleConnection } from '../trace/waiting.ts';
import { SESSION_SEPARATOR, sessionIdOf } from '../../connectors/kit/session-groups.ts';
import { BrokerError } from '../../core/errors.ts';
import { bodyJson } from '../messages/decode/decoded-json.ts';

/** Most related resources in a detail. */
const RELATED_MAX = 1_000;

type Related = Json<'ResourceDetail'>['related'][number];

function actionsOf(view: ResourceView, resource: Resource): Json<'ResourceDetail'>['actions'] {
  const ofKind = view.actionsOf(resource.kind, resource.role).filter((action) => action !== 'create');
  if (!canBePaused(resource)) return ofKind;
  return [...ofKind, pausedAtOf(view.parts.broker, resource) === undefined ? 'pause' : 'resume'];
}

/** A resource with the links in both directions, its consumers and its problems. */
export async function detailOf(view: ResourceView, resource: Resource): Promise<Json<'ResourceDetail'>> {
  const { kind, role, channel } = resource;
  const subscriberKinds = view.subscriberKindsOf(kind);
  const incoming: Related[] = [];
  const readers: Resource[] = [];
  const counts = { incoming: 0, subscriptions: 0 };
  const graph = await Graph.around(view, resource, (owner, link) => {
    if (link.relation === 'source' && subscriberKinds.includes(owner.kind)) counts.subscriptions++;
    if (++counts.incoming > RELATED_MAX) return;
    if (owner.role === 'reader') readers.push(owner);
    const { filter } = routingOf(owner);
    const label = filter === '' || link.relation === 'dead-letter' ? undefined : filter;
    const names = { kind: owner.kind, id: owner.id, type: owner.type, name: owner.name };
    incoming.push({ relation: relationOf(owner, link), direction: 'in', ...names, label });
  });
  const problems = await Problems.of(view, graph);
  await problems.refresh([resource]);

  const linked = routingOf(resource).links.flatMap((link) => {
    const node = graph.nodeAt(link);
    return node === undefined ? [] : [{ link, node }];
  });
  const outgoing = linked.map(({ link, node: { type, name, isMissing } }): Related => ({
    kind: link.kind,
    id: link.id,
    relation: relationOf(resource, link),
    direction: 'out',
    type,
    name,
    missing: isMissing,
  }));
  const { broker } = view.client;
  const aliases = showsChannel(resource)
    ? broker.aliases(broker.resolve(channel)).map(({ alias }) => alias)
    : [];
  const settings = role === 'queue' ? view.parts.broker.queueStats(channel)?.settings : undefined;
  const receivers = role === 'queue' ? await receiversOf(view.parts.broker, channel) : undefined;
  return {
    ...view.summaryOf(resource),
    subscriptions:
      resource.subscriptionCount?.() ?? (subscriberKinds.length > 0 ? counts.subscriptions : undefined),
    actions: actionsOf(view, resource),
    related: [...outgoing, ...incoming].slice(0, RELATED_MAX),
    relatedTotal: outgoing.length + counts.incoming,
    ...(resource.partitions !== undefined && (await partitionDetails(view, resource, readers))),
    ...(role === 'reader' && (await readerDetails(view, resource))),
    ...(role === 'queue' && (await sessionDetails(view, resource))),
    aliases: aliases.filter((alias) => alias !== channel),
    hasOrderedGroups: settings && hasOrderedGroups(settings),
    watchChannel: hasMessages(view, resource) ? channel : undefined,
    consumers:
      (role === 'queue' ? view.parts.broker.queueStats(channel, true)?.activity?.receivers : undefined) ?? [],
    receivers: receivers?.map((one) => ({
      ...one,
      connection: visibleConnection(one.connection, view.client),
    })),
    problems:
      view.descriptionOf(kind).edge === undefined
        ? problems.at(graph.nodeOf(resource), view.statsOf(resource))
        : resource.flow !== undefined || view.whyWaiting(resource) !== undefined
          ? [...routeProblems(view, resource), ...pausedSource(view, linked)]
          : [
              ...problems.ofCarrier(resource),
              ...linked
                .filter(({ node }) => node.isMissing)
                .map(({ link, node }) => missingTarget(node, link.relation === 'dead-letter')),
            ],
  };
}

/** Messages arrive at an exchange too, although it has no channel of its own. */
function hasMessages({ manager }: ResourceView, resource: Resource): boolean {
  return (
    showsChannel(resource) ||
    (resource.name !== '' && manager.collection(resource.kind).publish !== undefined)
  );
}

function relationOf(owner: Resource, link: ResourceLink): Related['relation'] {
  return owner.kind === ALIAS ? ALIAS : link.relation;
}

/** The sessions of a queue that has them. Their ids and states are content, so the caller must be allowed to read the queue. */
async function sessionDetails(
  { parts: { broker }, client }: ResourceView,
  { channel }: Resource,
): Promise<Pick<Json<'ResourceDetail'>, 'sessions' | 'sessionsTotal'>> {
  const hasSessions =
    broker.queueStats(channel)?.settings.subChannelMarks.includes(SESSION_SEPARATOR) === true;
  if (!hasSessions || !client.may({ kind: 'queue', access: 'read', channel })) return {};
  try {
    const { groups } = await broker.inspect({ channel, withGroups: true });
    const sessions = groups?.listed.map(({ channel: group, connection, state, ...rest }) => ({
      id: sessionIdOf(group) ?? group,
      ...rest,
      connection: visibleConnection(connection, client),
      stateSetAt: state?.setAt,
      state:
        state?.base64 === undefined ? undefined : bodyJson(Buffer.from(state.base64, 'base64'), Infinity),
    }));
    return { sessions, sessionsTotal: groups?.total };
  } catch (caught) {
    if (caught instanceof BrokerError) return {};
    throw caught;
  }
}
