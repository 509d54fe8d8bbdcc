import { inSlices } from '../../base/slices.ts';
import { labelOf, type ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { RESOURCE_KINDS } from '../../core/access/resource.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { closestName } from '../../input/files/suggest.ts';
import { nodeIdOf } from '../resources/graph.ts';
import { resolveAddress } from '../resources/resolve-address.ts';
import { routingOf } from '../resources/view.ts';
import { ChannelPattern, type Naming } from '../test-api/channel-pattern.ts';
import { spellingTest } from '../test-api/spellings.ts';
import type { WatchParts } from './types.ts';

/** The names that are compared with a misspelt one. */
const CANDIDATES_MAX = 2_000;
const WARNINGS_MAX = 5;

/** A watch reads names as the test API's waits do. */
export function readPattern(
  pattern: string,
  { broker, events }: WatchParts,
  manager: ResourceManager,
): ChannelPattern {
  const naming: Naming = {
    aliases: (name) => broker.aliases(name),
    baseOf: (name) => broker.baseOf(name),
    resolve: (name) => broker.resolve(name),
    viewOf: (name) => events.viewOf(name),
  };
  return new ChannelPattern(pattern, naming, resolveAddress(pattern, broker, manager));
}

/** Warns of a pattern that matches nothing that the client may read. Throws AccessDenied for a single name that it may not read. */
export async function checkPattern(
  pattern: string,
  client: Client,
  parts: WatchParts,
): Promise<readonly string[]> {
  const [manager] = await Promise.all([parts.open(), parts.broker.refresh([])]);
  const { matches, address } = readPattern(pattern, parts, manager);
  const name = address.channel as ChannelName;
  const mayRead = ({ usesLog, channel }: Resource): boolean =>
    client.may({ kind: usesLog ? 'log' : 'queue', access: 'read', channel });
  const named = manager.find((address.filter?.sample ?? name) as ChannelName);
  if (pattern === '*' || (named?.isImplicit === true && mayRead(named))) return [];
  const others: Resource[] = [];
  const matching: Resource[] = [];
  for (const kind of manager.kinds) {
    const collection = manager.collection(kind);
    if (collection.description.edge !== undefined) continue;
    await inSlices(collection.each?.() ?? collection.list(''), (resource) => {
      if (resource === undefined || resource.role === 'reader' || !mayRead(resource)) return;
      if (matches(resource.channel)) matching.push(resource);
      else if (others.length < CANDIDATES_MAX) others.push(resource);
    });
  }
  if (matching.length > 0) return passThroughWarnings(manager, matching);
  if (parts.broker.queueStats(name) !== undefined) client.require('queue', 'read', name);
  else if (parts.broker.logStats(name) !== undefined) client.require('log', 'read', name);
  const hasRight = RESOURCE_KINDS.some((kind) => client.may({ kind, access: 'read', channel: name }));
  if (!name.includes('*') && !hasRight) client.require('queue', 'read', name);
  if (address.isBuiltIn === true && hasRight) return [];
  if (client.broker.live.activity('events').some(({ channel }) => matches(channel))) return [];
  const meant =
    others.find(spellingTest(pattern))?.channel ??
    closestName(
      pattern,
      others.map(({ channel }) => channel),
    );
  return [
    `Nothing that you may read matches '${pattern}' yet.${meant === undefined ? '' : ` Did you mean '${meant}'?`}`,
  ];
}

/** No event records that a message has passed through an exchange to which it was not published. */
async function passThroughWarnings(
  manager: ResourceManager,
  watched: readonly Resource[],
): Promise<readonly string[]> {
  const exchanges = new Map(
    watched.filter(({ role }) => role === 'route').map((one) => [nodeIdOf(one), one]),
  );
  const exchangeKinds = new Set([...exchanges.values()].map(({ kind }) => kind));
  const fed = new Set<Resource>();
  for (const collection of manager.kinds.map((kind) => manager.collection(kind))) {
    const { edge, linksTo } = collection.description;
    if (edge === 'route' || !linksTo.some((kind) => exchangeKinds.has(kind))) continue;
    await inSlices(collection.each?.() ?? collection.list(''), (owner) => {
      for (const link of owner === undefined ? [] : routingOf(owner).links) {
        const exchange = link.relation === 'source' ? undefined : exchanges.get(nodeIdOf(link));
        if (exchange !== undefined && fed.size < WARNINGS_MAX) fed.add(exchange);
      }
    });
  }
  return [...fed].map(
    (one) =>
      `What reaches ${labelOf(one)} as a dead letter or from another exchange is shown only at its queues.`,
  );
}
