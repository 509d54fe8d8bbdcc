import { createHash } from 'node:crypto';
import { NATIVE_KINDS } from '../../connectors/kit/resources/resource-kinds.ts';
import { nameOf as userNameOf } from '../../core/access/principal.ts';
import { labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import { OpenGate, type Client } from '../../core/access/gatekeeper.ts';
import { NO_HOST, type Access, type Requirement } from '../../core/access/resource.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { RouteDefinition } from './definition.ts';
import type { RouteParts } from './parts.ts';
import type { RouteRecord } from './records.ts';
import { resolvedKind, sourceKindOf } from '../../connectors/kit/resources/route-records.ts';
import { clientOfOwner, isFormerUser } from '../../core/access/owner.ts';

/** The characters of each end in a route's default name. */
const END_CHARS_MAX = 56;

export type Lookup = Pick<RouteParts, 'broker' | 'manager'>;

/** One end of a route, with the kind that its definition names or that it was resolved to. */
export interface EndpointName {
  readonly channel: ChannelName;
  readonly kind: string | undefined;
  readonly access: Access;
}

export function sourceName({ broker }: Lookup, record: RouteRecord): EndpointName {
  return {
    channel: record.definition.from as ChannelName,
    kind: sourceKindOf(broker, record),
    access: 'read',
  };
}

export function targetName(
  { broker }: Lookup,
  { definition: { to, toKind }, resolved }: RouteRecord,
): EndpointName {
  return {
    channel: to as ChannelName,
    kind: toKind ?? resolvedKind(broker, to, resolved?.target),
    access: 'write',
  };
}

/** The default name depends only on the two ends, so a changed filter updates a declared route. */
export function nameOf({
  name,
  from,
  to = '',
}: Pick<RouteDefinition, 'name' | 'from'> & { to?: string | undefined }): string {
  if (name !== undefined) return name;
  const [source, target] = [from, to].map((end) =>
    end
      .replace(/[^\w.-]+/g, '-')
      .slice(0, END_CHARS_MAX)
      .replace(/^[.-]+|[.-]+$/g, ''),
  );
  if (source === from && target === to) return `${from}-to-${to}`;
  const hash = createHash('sha256').update(`${from} ${to}`).digest('hex').slice(0, 6);
  return [source, 'to', target, hash].filter(Boolean).join('-');
}

/** The resource behind an end. Without a kind, a queue wins over a log or an exchange of the same name. */
export function findEndpoint(
  { broker, manager }: Lookup,
  { channel, kind }: EndpointName,
): Resource | undefined {
  const fits = (found: Resource | undefined): boolean =>
    found !== undefined && found.role !== 'internal' && (kind ?? found.kind) === found.kind;
  const real = broker.resolve(channel);
  const findOwn = (one: string) => () => manager.collection(one).routeEndpoint?.find?.(channel);
  const finders = [
    ...manager.kinds.filter((one) => one === kind).map(findOwn),
    () => manager.find(channel),
    () => (real === channel ? undefined : manager.find(real)),
    ...Object.values(NATIVE_KINDS).map((native) => () => manager.collection(native).get(real)),
    ...(kind === undefined ? manager.kinds.map(findOwn) : []),
  ];
  for (const find of finders) {
    const found = find();
    if (fits(found)) return found;
  }
  return undefined;
}

/** The link to an end, which need not exist. */
export function linkToEnd(
  lookup: Lookup,
  relation: ResourceLink['relation'],
  end: EndpointName,
): ResourceLink {
  const found = findEndpoint(lookup, end);
  if (found !== undefined) return { relation, kind: found.kind, id: found.id };
  const { prefixes, kinds } = lookup.manager;
  for (const one of kinds) {
    const id = lookup.manager.collection(one).routeEndpoint?.idOf?.(end.channel);
    if (id !== undefined) return { relation, kind: one, id, missingName: id };
  }
  const { prefix = '', kind = NATIVE_KINDS.queue } =
    prefixes.find((one) => end.channel.startsWith(one.prefix)) ?? {};
  const chosen = kinds.find((one) => one === end.kind) ?? kind;
  const id = end.channel.slice(prefix.length);
  const missing = lookup.manager.collection(chosen).missingAt?.(end.channel) ?? { id, name: id };
  return { relation, kind: chosen, id: missing.id, missingName: missing.name };
}

export function requirementOf({ usesLog, channel }: Resource, access: Access): Requirement {
  return { kind: usesLog ? 'log' : 'queue', access, channel };
}

/** The client whose access rules apply to a route. */
export function clientOf({ gate, broker }: RouteParts, { owner }: RouteRecord): Client {
  return owner === undefined ? new OpenGate(broker).clientOf('route', NO_HOST) : clientOfOwner(gate, owner);
}

/** Throws a BrokerError that says why a running route cannot use an end. */
export function requireEndpoint(parts: RouteParts, record: RouteRecord, end: EndpointName): Resource {
  const resource = findEndpoint(parts, end);
  const side = end.access === 'read' ? 'source' : 'target';
  if (resource === undefined) {
    const other = end.kind === undefined ? undefined : findEndpoint(parts, { ...end, kind: undefined });
    const hint =
      other === undefined ? '' : ` The route uses the ${end.kind ?? ''} of that name, not the ${other.kind}.`;
    throw new BrokerError('not-found', `Its ${side} '${end.channel}' does not exist.${hint}`);
  }
  const owner = clientOf(parts, record);
  if (owner.may(requirementOf(resource, end.access))) return resource;
  if (isFormerUser(owner.principal))
    throw new BrokerError(
      'forbidden',
      `Its owner ${owner.clientId} was removed. Check its target and set it up again, or delete it.`,
    );
  throw new BrokerError(
    'forbidden',
    `Its owner ${userNameOf(record.owner ?? '')} may not ${end.access} its ${side}, ${labelOf(resource)}.`,
  );
}

/** It is equal for resources that hold the same messages. */
export function storageKey({ broker }: Lookup, { role, usesLog, channel }: Resource): string {
  return `${role} ${usesLog ? 'log' : 'queue'} ${broker.resolve(channel)}`;
}

export function isSameEndpoint(lookup: Lookup, a: Resource, b: Resource): boolean {
  return storageKey(lookup, a) === storageKey(lookup, b);
}

/** Whether a route can read the resource without an internal subscription. A topic that stores its messages only for its subscriptions needs one. */
export function isReadDirectly({ events }: RouteParts, { role, usesLog, channel }: Resource): boolean {
  return role === 'queue' || (usesLog && !events.viewOf(channel).hasTopics);
}
