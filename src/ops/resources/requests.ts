import type { ResourceCollection } from '../../connectors/kit/resources/resources.ts';
import { dryRun, performAndReport } from '../actions/observe.ts';
import { perform } from '../actions/perform.ts';
import { purgeResource, type Purged } from '../actions/purge.ts';
import type { Json } from '../api/responses/json.ts';
import { detailOf } from './detail.ts';
import { listResources } from './list.ts';
import { topologyOf } from './topology.ts';
import type {
  Caller,
  Changed,
  ResourceChange,
  ResourceKey,
  ResourceRequest,
  ResourceServiceParts,
} from './types.ts';
import { protocolOf, ResourceView } from './view.ts';
import type { ReaderQuery } from '../../connectors/kit/resources/partitions.ts';

/** Runs a request on this node, and returns the JSON of its response. */
export async function runRequest(
  parts: ResourceServiceParts,
  caller: Caller,
  request: ResourceRequest,
): Promise<unknown> {
  const open: typeof parts.open = async () =>
    (await parts.open()).withReaders((one) => wantedReaders(request, one));
  const view = await ResourceView.open({ ...parts, open }, caller);
  const { manager, client } = view;
  switch (request.do) {
    case 'kinds':
      return { kinds: manager.kinds.map((kind) => kindJson(view, kind)) } satisfies Json<'ResourceKindList'>;
    case 'list':
      return listResources(view, request.query);
    case 'topology':
      return topologyOf(view, request.query);
    case 'get':
      return detailOf(view, manager.get(client, request.key));
    case 'history':
      return parts.history.pointsOf(view.historyKeyOf(manager.get(client, request.key)));
    case 'dry-run': {
      const { of } = request;
      if (of.do !== 'purge') return dryRun(view, caller, of);
      return (await purge(view, caller, { ...of, dryRun: true })).report;
    }
    case 'purge': {
      const { purged, report } = await purge(view, caller, { ...request, dryRun: false });
      return { purged, ...(request.report && { report }) } satisfies Json<'PurgedResource'>;
    }
    case 'create':
    case 'update':
    case 'delete':
    case 'delete-queue':
      return change(view, caller, request);
  }
}

function purge(
  view: ResourceView,
  { senderId }: Caller,
  { key, ...scope }: { readonly key: ResourceKey; readonly inFlight: boolean; readonly dryRun: boolean },
): Promise<Purged> {
  return purgeResource(view, view.manager.get(view.client, key), { ...scope, delayed: true, senderId });
}

/** Answers with the resource, unless it is deleted, and with the report if that is asked for. */
async function change(
  view: ResourceView,
  caller: Caller,
  request: ResourceChange & { readonly report: boolean },
): Promise<Changed> {
  const existed =
    request.do === 'create' && view.manager.existing(request.kind, request.definition) !== undefined;
  const { resource, report } = request.report
    ? await performAndReport(view, caller, request)
    : { resource: await perform(view, caller.senderId, request), report: undefined };
  return { ...(resource && (await detailOf(view, resource))), report, ...(existed && { existed }) };
}

function kindJson(view: ResourceView, kind: string): Json<'ResourceKind'> {
  const { protocolName, type, role, fields, hasDeliveries } = view.descriptionOf(kind);
  const canBePaused = role === 'queue' || role === 'reader' || hasDeliveries === true;
  const actions = [...view.actionsOf(kind, role), ...(canBePaused ? (['pause', 'resume'] as const) : [])];
  return {
    kind,
    protocol: protocolOf(kind),
    protocolName,
    type,
    role,
    enabled: actions.includes('delete') && (actions.includes('create') || fields.length === 0),
    actions,
    fields,
  };
}

/** The readers of a collection that the answer to a request depends on. Undefined if there are none. */
function wantedReaders(request: ResourceRequest, collection: ResourceCollection): ReaderQuery | undefined {
  const { kind, description } = collection;
  if (request.do === 'topology') return {};
  if (request.do === 'dry-run') return wantedReaders({ ...request.of, report: true }, collection);
  if (request.do === 'list') {
    const { query } = request;
    const isShown =
      query.protocol?.includes(protocolOf(kind)) !== false &&
      query.kind?.some((one) => one === kind || description.linksTo.includes(one)) !== false &&
      query.role?.some((role) => role === 'reader' || role === 'topic') !== false;
    return { isForCount: !isShown };
  }
  if (!('key' in request)) return undefined;
  const { key } = request;
  if (key.kind === kind) return { id: key.id };
  const hasDetail =
    request.do === 'get' || request.do === 'update' || (request.do === 'delete' && request.report);
  return hasDetail && description.linksTo.includes(key.kind) ? { source: key.id } : undefined;
}
