import { isDeepStrictEqual } from 'node:util';
import { isReserved } from '../../connectors/kit/channel-prefixes.ts';
import { isIdentified, type Authority } from '../../core/access/authority.ts';
import { nameOf as userNameOf } from '../../core/access/principal.ts';
import { labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { Requirement } from '../../core/access/resource.ts';
import { BrokerError } from '../../core/errors.ts';
import type { RouteDefinition } from './definition.ts';
import { secondRoute } from './local-source.ts';
import {
  findEndpoint,
  isReadDirectly,
  isSameEndpoint,
  nameOf,
  requirementOf,
  sourceName,
  targetName,
  type EndpointName,
} from './names.ts';
import type { RouteParts } from './parts.ts';
import { deadLetterQueueOf, ROUTE_KIND, type RouteRecord, startTimeOf } from './records.ts';
import type { RunningRoutes } from './running-routes.ts';
import { internalSubscriptionOf, endInternalSubscriptions } from './internal-subscriptions.ts';
import { INTERNAL_SUBSCRIPTION_PREFIX } from '../../core/channel-name.ts';
import { compileFilter } from './filter.ts';
import type { Change } from '../../core/registry/types.ts';
import { routesFrom } from '../../core/queue-state.ts';
import type { Broker } from '../../core/broker-api.ts';
import { MOVE_BATCH } from '../../connectors/kit/delivery/move-loop.ts';
import { ownerOf } from '../../core/access/owner.ts';

const ROUTES_MAX = 1_000;

/** How a file's declaration of a route stands to the stored routes. */
interface Declared {
  /** The stored route that it continues, perhaps under a new name. */
  readonly former: RouteRecord | undefined;
  /** Whether the route of this name is about to go, or to get another source. */
  readonly isReplaced: (route: string) => boolean;
  /** A route that has left a file leaves its dead letters behind, and gets them back when it is declared again. */
  readonly mayTakeDeadLetters: (route: string) => boolean;
}

/** Creates or replaces a route. Resolves when the route runs and its internal subscription is open. */
export async function putRoute(
  running: RunningRoutes,
  client: Authority,
  given: RouteDefinition,
  declared: Declared | 'by-hand',
): Promise<void> {
  await storeRoute(running.parts, client, given, declared === 'by-hand' ? undefined : declared);
  // A topic whose creation began before the route was stored has no internal subscription, so the route must see it.
  await running.parts.broker.change([]);
  await running.sync();
}

/** Resolves when the route's internal subscription is closed. With `keep-dead-letters`, its dead-letter queue goes only if it is empty. */
export async function deleteRoute(
  running: RunningRoutes,
  client: Authority,
  name: string,
  deadLetters: 'with-dead-letters' | 'keep-dead-letters',
): Promise<void> {
  const { broker } = running.parts;
  const entry = broker.registry.get<RouteRecord>(ROUTE_KIND, name);
  if (entry === undefined) throw new BrokerError('not-found', `There is no route '${name}'.`);
  if (isIdentified(client)) requireControl(running.parts, client, entry.value);
  const ifEmpty = deadLetters === 'keep-dead-letters';
  const deleteQueue = { do: 'delete-queue', channel: deadLetterQueueOf(name), ifEmpty } as const;
  const removal = { do: 'remove', kind: ROUTE_KIND, key: name, expected: entry.version } as const;
  await broker.change(ifEmpty ? [removal] : [removal, deleteQueue]);
  await running.sync();
  await running.sharing.untilReleased(entry.value.id);
  // Its last batch may have had a dead letter.
  if (broker.queueStats(deleteQueue.channel) !== undefined && running.get(name) === undefined)
    await broker.change([deleteQueue]).catch(ignoreMessages);
}

function ignoreMessages(caught: unknown): void {
  if (BrokerError.from(caught).kind !== 'precondition') throw caught;
}

async function storeRoute(
  parts: RouteParts,
  client: Authority,
  given: RouteDefinition,
  declared: Declared | undefined,
): Promise<void> {
  const former = declared?.former?.definition.name === nameOf(given) ? undefined : declared?.former;
  const { broker, gate, clock, ids, log } = parts;
  const name = nameOf(given);
  const entry = broker.registry.get<RouteRecord>(ROUTE_KIND, name);
  const before = entry?.value ?? former;
  const formerName = before?.definition.name ?? name;
  // A file does not resume a route that an operator has paused, unless it says `paused: false`.
  const isPausedByClient =
    declared === undefined ? given.paused : given.paused === undefined && before?.isPausedByClient;
  const definition = {
    ...given,
    name,
    toKind: given.toKind || undefined,
    paused: isPausedByClient || given.paused,
  };
  const isSameSource = before !== undefined && keepsSource(parts, before, definition);
  const record: RouteRecord = {
    id: before?.id ?? ids.uuid(),
    createdAt: isSameSource ? before.createdAt : clock.now(),
    firstName: before?.firstName ?? former?.definition.name,
    definition,
    owner: gate.enabled && isIdentified(client) ? ownerOf(client) : undefined,
    isPausedByClient: isPausedByClient || undefined,
    ...(before && keptBy(parts, before, definition)),
  };
  // The internal subscriptions of a former source say nothing about the kind of the new one.
  const checked = isSameSource ? record : { ...record, id: '' };
  if (isIdentified(client)) {
    requireAccess(parts, client, checked);
    if (before !== undefined) requireControl(parts, client, before);
  }
  // The registry keeps JSON, which has no undefined fields.
  const value: unknown = JSON.parse(JSON.stringify(record));
  const { site, ...ends } = before?.resolved ?? {};
  if (isDeepStrictEqual(value, site === undefined ? before : { ...before, resolved: ends })) return;
  if (before === undefined) requireRoomFor(parts, name, declared?.mayTakeDeadLetters(name) === true);
  checkEndpoints(parts, checked, (other) => other === formerName || declared?.isReplaced(other) === true);
  compileFilter(definition.filter, parts.compilePattern);
  const changes: Change[] = [
    { do: 'put', kind: ROUTE_KIND, key: name, value, expected: entry?.version ?? 0 },
  ];
  if (formerName !== name) {
    await moveDeadLetters(broker, formerName, name);
    changes.push({ do: 'remove', kind: ROUTE_KIND, key: formerName });
    log.info('A declared route continues under a new name', { route: name, formerName });
  }
  if (before !== undefined && !isSameSource) changes.push(...leaveSource(parts, before, name));
  await broker.change(changes);
}

function requireAccess(parts: RouteParts, client: Client, record: RouteRecord): void {
  for (const end of [sourceName(parts, record), targetName(parts, record)]) {
    const { kind, access, channel } = requirementAt(parts, client, end);
    client.require(kind, access, channel);
  }
}

/** Another's route needs Manage. That is on the target, where a policy file's Write includes it. */
export function requireControl(parts: RouteParts, client: Client, record: RouteRecord): void {
  requireAccess(parts, client, record);
  if (userNameOf(record.owner ?? '') === client.clientId) return;
  const { kind, channel } = requirementAt(parts, client, targetName(parts, record));
  client.require(kind, 'manage', channel);
}

/** A missing end may become a queue or a log, so either right will do. The running route checks again when the end exists. */
function requirementAt(parts: RouteParts, client: Client, end: EndpointName): Requirement {
  const { access, channel } = end;
  const resource = findEndpoint(parts, end);
  if (resource !== undefined) return requirementOf(resource, access);
  return { kind: client.may({ kind: 'log', access, channel }) ? 'log' : 'queue', access, channel };
}

function requireRoomFor({ broker }: RouteParts, name: string, mayTakeQueue: boolean): void {
  if (broker.registry.count(ROUTE_KIND) >= ROUTES_MAX)
    throw new BrokerError('limit', `There can be at most ${ROUTES_MAX} routes. Delete one first.`);
  const queue = deadLetterQueueOf(name);
  if (!mayTakeQueue && broker.queueStats(queue) !== undefined)
    throw new BrokerError(
      'already-exists',
      `The route's dead-letter queue would be '${queue}', which exists already. Delete that queue, or choose another name.`,
    );
}

/** Refuses a name that its protocol does not allow on this side, unless a resource of another kind has it. */
function checkName(parts: RouteParts, end: EndpointName): void {
  const side = end.access === 'read' ? 'source' : 'target';
  const refuse = (problem: string): never => {
    throw new BrokerError('invalid-argument', `The route's ${side} '${end.channel}' ${problem}.`);
  };
  if (end.channel.includes(INTERNAL_SUBSCRIPTION_PREFIX) || isReserved(parts.manager.prefixes, end.channel))
    refuse('is internal to the broker');
  const kind = findEndpoint(parts, end)?.kind ?? end.kind;
  for (const one of kind === undefined ? parts.manager.kinds : [kind]) {
    const problem = parts.manager.collection(one).routeEndpoint?.nameProblem?.(end.channel, side);
    if (problem !== undefined) refuse(problem);
  }
}

/** A route from a topic or an exchange to itself is useful if it changes the key, so that its filter can leave the copy out. */
function isLoop(parts: RouteParts, record: RouteRecord): boolean {
  const { from, to, fromKind, toKind, key = '' } = record.definition;
  const [source, target] = [
    findEndpoint(parts, sourceName(parts, record)),
    findEndpoint(parts, targetName(parts, record)),
  ];
  if (source === undefined || target === undefined) return from === to && fromKind === toKind && key === '';
  return isSameEndpoint(parts, source, target) && (source.role === 'queue' || key === '');
}

/** Refuses what can never work. An end that does not exist yet is no error. A route that `isReplaced` is about to change. */
function checkEndpoints(
  parts: RouteParts,
  record: RouteRecord,
  isReplaced: (route: string) => boolean,
): void {
  const { manager, broker } = parts;
  const { definition } = record;
  const invalid = (text: string): BrokerError => new BrokerError('invalid-argument', text);
  // This throws for a kind that does not exist.
  for (const kind of [definition.fromKind, definition.toKind])
    if (kind !== undefined) manager.collection(kind);
  checkName(parts, sourceName(parts, record));
  checkName(parts, targetName(parts, record));
  if (isLoop(parts, record))
    throw invalid(
      `The route would take the messages of '${definition.from}' back to its source. Choose another target, or set fromKind or toKind if two resources have this name.`,
    );
  const target = findEndpoint(parts, targetName(parts, record));
  if (
    target !== undefined &&
    manager.isRunning(target.kind) &&
    manager.collection(target.kind).publish === undefined
  )
    throw invalid(`Cannot route to ${labelOf(target)}: it takes no messages. Route to its topic instead.`);
  const source = findEndpoint(parts, sourceName(parts, record));
  if (source === undefined) return;
  if (
    manager.isRunning(source.kind) &&
    !isReadDirectly(parts, source) &&
    internalSubscriptionOf(parts, source.kind) === undefined
  )
    throw invalid(`Cannot route from ${labelOf(source)}: its messages cannot be read or copied.`);
  const { start = 'new' } = definition;
  const canStart = isReadDirectly(parts, source) && (source.usesLog || start === 'first');
  if (start !== 'new' && !canStart)
    throw invalid(`Cannot start at '${start}': ${labelOf(source)} is not a log. Remove \`start\`.`);
  if (source.role !== 'queue') return;
  for (const rival of routesFrom<RouteRecord>(broker, broker.resolve(source.channel))) {
    const { name } = rival.definition;
    const other = isReplaced(name) ? undefined : findEndpoint(parts, sourceName(parts, rival));
    if (other !== undefined && isSameEndpoint(parts, source, other)) throw secondRoute(source, name);
  }
}

// What a stored route keeps when it gets a new definition.

/** Naming the kind that the source has already, as an export does, changes nothing. */
function keepsSource(parts: RouteParts, before: RouteRecord, { from, fromKind }: RouteDefinition): boolean {
  const old = before.definition;
  return old.from === from && [old.fromKind, sourceName(parts, before).kind].includes(fromKind);
}

function keptBy(
  parts: RouteParts,
  before: RouteRecord,
  definition: RouteDefinition,
): Pick<RouteRecord, 'resolved' | 'passedStart'> {
  const { to, toKind, start = 'new' } = before.definition;
  const isSameSource = keepsSource(parts, before, definition);
  const source = isSameSource ? before.resolved?.source : undefined;
  const kept = to === definition.to && toKind === definition.toKind ? before.resolved?.target : undefined;
  const isResumed = before.definition.paused === true && definition.paused !== true;
  const target = kept && isResumed ? { ...kept, awaitsSubscriber: false } : kept;
  const isPassed = start !== (definition.start ?? 'new') && startTimeOf(start) <= parts.clock.now();
  const passedStart = before.passedStart ?? (isPassed ? start : undefined);
  return { resolved: (source ?? target) && { source, target }, ...(isSameSource && { passedStart }) };
}

/** The changes for a route that gets another source. */
function leaveSource(parts: RouteParts, before: RouteRecord, name: string): readonly Change[] {
  const old = findEndpoint(parts, sourceName(parts, before));
  if (old !== undefined && isReadDirectly(parts, old))
    parts.log.warn('A route has a new source. What it had not read stays in the former one', {
      route: name,
      formerSource: old.channel,
    });
  return endInternalSubscriptions(parts, before.id);
}

/** Each move is atomic, so the next start finishes what a crash has interrupted. */
async function moveDeadLetters(broker: Broker, fromRoute: string, toRoute: string): Promise<void> {
  const channel = deadLetterQueueOf(fromRoute);
  const target = deadLetterQueueOf(toRoute);
  if (broker.queueStats(channel) === undefined) return;
  await broker.change([{ do: 'create-queue', channel: target, settings: {}, ifMissing: true }]);
  for (;;) {
    const tokens = await broker.receive({
      channel,
      max: MOVE_BATCH.messagesMax,
      maxBytes: MOVE_BATCH.bytesMax,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      isIntermediary: true,
    });
    if (tokens.length === 0) break;
    await broker.settle({ tokens, settlement: { kind: 'move', channel: target }, durable: true });
  }
  // The old route may still be running. What it has added meanwhile stays in its queue.
  await broker.change([{ do: 'delete-queue', channel, ifEmpty: true }]).catch(ignoreMessages);
}
