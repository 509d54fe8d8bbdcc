import { inSlices } from '../../base/slices.js';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.js';
import type { Resource } from '../../connectors/kit/resources/resources.js';
import type { Client } from '../../core/access/gatekeeper.js';
import { RESOURCE_KINDS } from '../../core/access/resource.js';
import type { ChannelName } from '../../core/channel-name.js';
import { closestName } from '../../input/files/suggest.js';
import { ChannelPattern } from '../test-api/channel-pattern.js';
import { spellingTest } from '../test-api/spellings.js';
import type { WatchParts } from './types.js';

/** The names that are compared with a misspelt one. */
const CANDIDATES_MAX = 2_000;

/** A watch reads names as the test API's waits do. */
export function channelTest(
  pattern: string,
  { broker, events }: WatchParts,
  manager: ResourceManager,
): (channel: string) => boolean {
  const covers = manager.find(pattern as ChannelName)?.covers;
  if (covers !== undefined) return covers;
  return new ChannelPattern(pattern, {
    aliases: (name) => broker.aliases(name),
    baseOf: (name) => broker.baseOf(name),
    resolve: (name) => broker.resolve(name),
    viewOf: (name) => events.viewOf(name),
  }).matches;
}

/** Warns of a pattern that matches nothing that the client may read. Throws AccessDenied for a single name that it may not read. */
export async function checkPattern(
  pattern: string,
  client: Client,
  parts: WatchParts,
): Promise<readonly string[]> {
  const [manager] = await Promise.all([parts.open(), parts.broker.refresh([])]);
  const name = pattern as ChannelName;
  const matches = channelTest(pattern, parts, manager);
  const mayRead = ({ usesLog, channel }: Resource): boolean =>
    client.may({ kind: usesLog ? 'log' : 'queue', access: 'read', channel });
  const named = manager.find(name);
  if (pattern === '*' || (named?.isImplicit === true && mayRead(named))) return [];
  const others: Resource[] = [];
  let matching = 0;
  for (const kind of manager.kinds) {
    const collection = manager.collection(kind);
    if (collection.description.edge !== undefined) continue;
    await inSlices(collection.each?.() ?? collection.list(''), (resource) => {
      if (resource === undefined || resource.role === 'reader' || !mayRead(resource)) return;
      if (matches(resource.channel)) matching++;
      else if (others.length < CANDIDATES_MAX) others.push(resource);
    });
  }
  if (matching > 0) return [];
  if (parts.broker.queueStats(name) !== undefined) client.require('queue', 'read', name);
  else if (parts.broker.logStats(name) !== undefined) client.require('log', 'read', name);
  const hasRight = RESOURCE_KINDS.some((kind) => client.may({ kind, access: 'read', channel: name }));
  if (!pattern.includes('*') && !hasRight) client.require('queue', 'read', name);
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
