import { distance } from 'fastest-levenshtein';
import type { ChannelName } from '../../../core/channel-name.ts';
import { nameOfKey } from '../access/namespaces.ts';
import { likelyName } from '../../../input/files/suggest.ts';

/** The resources among which a client may have meant one. They are all of one protocol and one kind. */
export interface KnownNames {
  /** The key that the client's name stands for. Outside namespaces, a key is the name itself. */
  readonly typed: string;
  readonly keys: Iterable<string>;
  /** Undefined hides the resource from this client. The access rules need not be checked here. */
  readonly channelOf: (key: string) => ChannelName | undefined;
}

/** Most names that one search reads. */
export const NAMES_READ_MAX = 20_000;
/** Most names, the nearest first, for which the client's rights are checked. */
const CANDIDATES_MAX = 100;
const EDITS_MAX = 5;
const TYPED_CHARS_MAX = 300;

/** The visible resource that was most likely meant, and how many names were read to find it. */
export function nearestName(
  { typed, keys, channelOf }: KnownNames,
  isVisible: (channel: ChannelName) => boolean,
): { readonly channel: ChannelName | undefined; readonly namesRead: number } {
  const wanted = nameOfKey(typed).toLowerCase();
  if (wanted === '' || wanted.length > TYPED_CHARS_MAX) return { channel: undefined, namesRead: 0 };
  const namespace = typed.slice(0, -wanted.length);
  const near: { readonly key: string; readonly edits: number }[] = [];
  let namesRead = 0;
  for (const key of keys) {
    if (namesRead === NAMES_READ_MAX) break;
    namesRead++;
    if (key === typed) continue;
    const name = nameOfKey(key).toLowerCase();
    const isRelated = name.startsWith(wanted) || wanted.startsWith(name);
    if (!isRelated && Math.abs(name.length - wanted.length) > EDITS_MAX) continue;
    // Of two resources with one name, that of the client's own namespace comes first.
    const edits = distance(wanted, name) + (key.slice(0, -name.length) === namespace ? 0 : 0.5);
    if (isRelated || edits <= EDITS_MAX) near.push({ key, edits });
  }
  const visible = new Map<string, ChannelName>();
  for (const { key } of near.sort((a, b) => a.edits - b.edits).slice(0, CANDIDATES_MAX)) {
    const channel = channelOf(key);
    if (channel !== undefined && !visible.has(nameOfKey(key)) && isVisible(channel))
      visible.set(nameOfKey(key), channel);
  }
  const name = likelyName(nameOfKey(typed), [...visible.keys()]);
  return { channel: name === undefined ? undefined : visible.get(name), namesRead };
}

/** The keys of some resources, read only as far as they are needed. */
export function* keysOf<T>(resources: Iterable<T>, keyOf: (resource: T) => string): Generator<string> {
  for (const resource of resources) yield keyOf(resource);
}
