import { notPurgeable } from '../../connectors/kit/resources/resource-manager.ts';
import type { Definition, Resource, ResourceCollection } from '../../connectors/kit/resources/resources.ts';
import { BrokerError } from '../../core/errors.ts';
import { isTable } from '../../input/schemas/read.ts';
import { countOf, deleteQueue } from '../api/queues/delete-queue.ts';
import { Resources } from '../api/resources/resources.ts';
import type { Json } from '../api/responses/json.ts';
import { detailOf } from './detail.ts';
import { listResources } from './list.ts';
import { topologyOf } from './topology.ts';
import type { Caller, ResourceKey, ResourceRequest, ResourceServiceParts } from './types.ts';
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
  const actor = { client, senderId: caller.senderId };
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
    case 'create':
      return detailOf(view, await manager.create(actor, request.kind, request.definition));
    case 'update':
      return detailOf(
        view,
        await manager.update(actor, request.key, completed(view, request.key, request.changes)),
      );
    case 'delete':
      if (request.ifEmpty === true) await requireEmpty(view, manager.get(client, request.key));
      if (!view.isPlainQueue(request.key.kind)) return manager.delete(actor, request.key, request.ifEmpty);
      return deleteQueue(client, await Resources.open(parts, client), {
        channel: manager.get(client, request.key).channel,
        force: true,
        ifEmpty: request.ifEmpty === true,
      });
    case 'purge': {
      const resource = manager.get(client, request.key);
      if (resource.partitions !== undefined) {
        const ready = await manager.purge(actor, resource);
        return { purged: { ready, delayed: 0, inFlight: 0 } } satisfies Json<'PurgeResult'>;
      }
      if (resource.role !== 'queue') throw notPurgeable(resource);
      const scope = { client: caller.senderId, ready: true, delayed: true, inFlight: request.inFlight };
      return { purged: await client.broker.purge(resource.channel, scope) } satisfies Json<'PurgeResult'>;
    }
  }
}

/** Where an update replaces whole structures, adds the current values of the fields that a structure with changes leaves out. */
function completed(view: ResourceView, key: ResourceKey, changes: Definition): Definition {
  const { definition } = view.manager.get(view.client, key).describe();
  const structures = (view.descriptionOf(key.kind).replacedStructures ?? []).flatMap((name) => {
    const [current, given] = [definition[name], changes[name]];
    const isPartial = isTable(current) && isTable(given) && Object.keys(given).length > 0;
    return isPartial ? [[name, { ...current, ...given }] as const] : [];
  });
  return { ...changes, ...Object.fromEntries(structures) };
}

function kindJson(view: ResourceView, kind: string): Json<'ResourceKind'> {
  const { protocolName, type, role, fields } = view.descriptionOf(kind);
  const actions = view.actionsOf(kind, role);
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
function wantedReaders(
  request: ResourceRequest,
  { kind, description }: ResourceCollection,
): ReaderQuery | undefined {
  if (request.do === 'topology') return {};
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
  const hasDetail = request.do === 'get' || request.do === 'update';
  return hasDetail && description.linksTo.includes(key.kind) ? { source: key.id } : undefined;
}

/** For a subscription or a session, this check is enough: a message that comes after it would also miss one that is deleted. */
async function requireEmpty(view: ResourceView, resource: Resource): Promise<void> {
  await view.refresh([resource]);
  const { ready = 0, delayed = 0, inFlight = 0 } = view.statsOf(resource);
  const count = ready + delayed + inFlight;
  if (count > 0)
    throw new BrokerError(
      'precondition',
      `Cannot delete '${resource.id}' with ifEmpty, because it holds ${countOf(count, 'message')}`,
    );
}
