// The routes that a file declares.
import type {
  DeclaredKind,
  DeclaredResources,
  Present,
} from '../../connectors/kit/declared/declared-kinds.ts';
import { declarationsIn } from '../../connectors/kit/declared/declared-kinds.ts';
import { isNativeKind, NATIVE_KINDS } from '../../connectors/kit/resources/resource-kinds.ts';
import type { Actor } from '../../connectors/kit/resources/resources.ts';
import { internalSubscriptionsOfRoute } from '../../connectors/kit/resources/route-records.ts';
import { isFormerUser } from '../../core/access/owner.ts';
import { BrokerError } from '../../core/errors.ts';
import { isEmpty } from '../../core/queue-state.ts';
import { retryOnConflict } from '../../core/registry/conflicts.ts';
import { keyOf, markOf } from '../declarations/marks.ts';
import { deleteRoute, putRoute, requireControl } from './changes.ts';
import type { RouteDefinition } from './definition.ts';
import {
  clientOf,
  findEndpoint,
  linkToEnd,
  nameOf,
  sourceName,
  targetName,
  type EndpointName,
} from './names.ts';
import type { RouteParts } from './parts.ts';
import { deadLetterQueueOf, ROUTE, ROUTE_KIND, type RouteRecord } from './records.ts';
import type { RunningRoutes } from './running-routes.ts';

interface Edit {
  readonly wanted: readonly RouteDefinition[];
  readonly leaving: readonly string[];
}

export function declaredRoutes(running: RunningRoutes): DeclaredResources {
  return {
    kinds: [routeKind(running, { wanted: [], leaving: [] })],
    wanted: (lists) => declarationsIn('routes', ROUTE, (lists['routes'] ?? []) as RouteDefinition[], nameOf),
  };
}

function routeKind(running: RunningRoutes, { wanted, leaving }: Edit): DeclaredKind<RouteDefinition> {
  const { parts } = running;
  const { broker } = parts;
  const stored = (name: string): RouteRecord | undefined =>
    broker.registry.get<RouteRecord>(ROUTE_KIND, name)?.value;
  /** The routes that are about to go, or to get another source, so that they do not occupy their present one. */
  const isReplaced = (name: string): boolean => {
    const record = stored(name);
    const next = wanted.find((one) => nameOf(one) === name);
    return (
      leaving.includes(name) ||
      (next !== undefined && record !== undefined && !hasSameSource(record.definition, next))
    );
  };
  const put = ({ client }: Actor, definition: RouteDefinition, id: string): Promise<void> => {
    const mayTakeDeadLetters = (name: string): boolean => {
      const channel = deadLetterQueueOf(name);
      const isDeclared =
        markOf(broker.registry, keyOf({ kind: NATIVE_KINDS.queue, id: channel })) !== undefined;
      return !isDeclared && client.may({ kind: 'queue', access: 'manage', channel });
    };
    return retryOnConflict(broker, () =>
      putRoute(running, client, definition, { former: stored(id), isReplaced, mayTakeDeadLetters }),
    );
  };
  return {
    kind: ROUTE,
    type: ROUTE,
    // A route may take over from another.
    isOrdered: true,
    idOf(definition) {
      const gone = leaving.flatMap((name) => stored(name) ?? []);
      return findPredecessor(parts, definition, wanted, gone)?.definition.name ?? nameOf(definition);
    },
    present(name) {
      const record = stored(name);
      return record && presentOf(parts, record);
    },
    create: (actor, definition) => put(actor, definition, nameOf(definition)),
    conform: (actor, id, definition) => put(actor, definition, id),
    async remove({ client }, name, ifEmpty) {
      const record = stored(name);
      const queues = record === undefined ? [] : presentOf(parts, record).queues;
      await broker.refresh(queues);
      if (
        ifEmpty &&
        queues.flatMap((queue) => broker.queueStats(queue) ?? []).some((stats) => !isEmpty(stats))
      )
        throw new BrokerError('precondition', `The route '${name}' has messages that it has not delivered.`);
      await retryOnConflict(broker, () => deleteRoute(running, client, name, 'keep-dead-letters'));
    },
    during: (edit) => routeKind(running, edit),
  };
}

function presentOf(parts: RouteParts, record: RouteRecord): Present {
  const { definition, isPausedByClient } = record;
  const ends = [sourceName(parts, record), targetName(parts, record)] as const;
  const links = [linkToEnd(parts, 'source', ends[0]), linkToEnd(parts, 'target', ends[1])];
  return {
    name: definition.name,
    // An operator may pause a declared route, and only the operator resumes it.
    state: {
      ...definition,
      paused: (isPausedByClient !== true && definition.paused) || undefined,
      // The next run then makes its caller the owner.
      owner: isFormerUser(clientOf(parts, record).principal) ? 'a user who was removed' : undefined,
    },
    // A native channel is created by its first use, and a built-in resource is stored then.
    links: links.filter(
      ({ kind, missingName }, i) =>
        missingName === undefined ||
        !(isNativeKind(kind) || parts.manager.readAddress(ends[i]?.channel ?? '')?.isBuiltIn === true),
    ),
    isStore: false,
    queues: internalSubscriptionsOfRoute(parts.broker, record.id).flatMap(({ queue }) => queue ?? []),
    logs: [],
    isVisibleTo: (client) =>
      ends.every(({ channel }: EndpointName) => client.sees('queue', channel) || client.sees('log', channel)),
    requireControl: (client) => requireControl(parts, client, record),
  };
}

/**
 * A route is renamed by a new `name` or, if it has none, by an edit of one of its ends. This finds the route that is `gone` from the
 * file, and of which a new `definition` is an edit. It keeps its backlog and its position. `all` are the routes that are declared.
 */
function findPredecessor(
  parts: RouteParts,
  definition: RouteDefinition,
  all: readonly RouteDefinition[],
  gone: readonly RouteRecord[],
): RouteRecord | undefined {
  const { registry } = parts.broker;
  const isNew = (one: RouteDefinition): boolean => registry.get(ROUTE_KIND, nameOf(one)) === undefined;
  if (!isNew(definition)) return undefined;
  const sameSource = gone.filter((one) => hasSameSource(one.definition, definition));
  // A queue has only one route, whatever its name.
  const [first] = sameSource;
  if (first !== undefined && findEndpoint(parts, sourceName(parts, first))?.role === 'queue') return first;
  const [renamed, second] = sameSource.filter(({ definition: old }) => old.to === definition.to);
  if (renamed !== undefined && second === undefined) return renamed;
  const sameTarget = gone.filter(
    ({ definition: old }) =>
      old.to === definition.to && !all.some((one) => hasSameSource(one, old) && isNew(one)),
  );
  const candidates = (sameSource.length > 0 ? sameSource : sameTarget).filter(
    ({ definition: { name, from, to } }) => name === nameOf({ from, to }),
  );
  // A wrong guess would give one route's backlog to another's target.
  return candidates.length === 1 ? candidates[0] : undefined;
}

function hasSameSource(a: RouteDefinition, b: RouteDefinition): boolean {
  return a.from === b.from && a.fromKind === b.fromKind;
}
