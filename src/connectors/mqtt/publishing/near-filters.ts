import type { ChannelName } from '../../../core/channel-name.ts';
import type { MissedRoute, MissedRoutes } from '../../../core/ports/observer.ts';
import { closestName } from '../../../input/files/suggest.ts';
import { matcherOf } from '../topics/filters.ts';
import type { SubscriptionTree } from './subscriber.ts';

/** The filters that a traced publish is compared with. */
const FILTERS_MAX = 500;
/** The filters that its trace names. */
const NAMED_MAX = 3;
/** Longer topics and filters are not compared. */
const NAME_LENGTH_MAX = 256;
const FILTER_BYTES = 64;

/** The filters of one moment. When a trace is read, it says which of them nearly matched a topic. */
export class NearFilters implements MissedRoutes {
  readonly version: number;
  readonly #filters: { readonly filter: string; readonly target: ChannelName }[] = [];
  #uncountedBytes = 0;

  constructor(tree: SubscriptionTree) {
    this.version = tree.version;
    let left = FILTERS_MAX;
    for (const filter of tree.filters()) {
      if (left-- === 0) break;
      const [first] = tree.valuesOf(filter);
      if (first === undefined || filter.length > NAME_LENGTH_MAX) continue;
      this.#filters.push({ filter, target: first.subscriber.channel });
      this.#uncountedBytes += FILTER_BYTES;
    }
  }

  get size(): number {
    return this.#filters.length;
  }

  retain(): number {
    const bytes = this.#uncountedBytes;
    this.#uncountedBytes = 0;
    return bytes;
  }

  read(topic: string, isTarget?: (target: ChannelName) => boolean): readonly MissedRoute[] {
    if (topic.length > NAME_LENGTH_MAX) return [];
    const reached = new Set(
      this.#filters.flatMap(({ filter, target }) => (matcherOf(filter)(topic) ? target : [])),
    );
    const near: MissedRoute[] = [];
    for (const { filter, target } of this.#filters) {
      const why = reached.has(target) || isTarget?.(target) === false ? undefined : nearMiss(filter, topic);
      if (why !== undefined)
        near.push({ target, reason: `the filter '${filter}' does not match '${topic}': ${why}` });
      if (near.length === NAMED_MAX) break;
    }
    return near;
  }
}

/** The one mistake that keeps a filter from matching a topic. Undefined if they differ in more. */
export function nearMiss(filter: string, topic: string): string | undefined {
  const matchesAfter = (change: (text: string) => string): boolean =>
    matcherOf(change(filter))(change(topic));
  if (matchesAfter((text) => text.toLowerCase())) return 'topics are case-sensitive';
  if (matchesAfter((text) => text.replace(/^\/|\/$/g, '')))
    return "a '/' at the start or the end adds an empty level";
  if (matcherOf(filter)(topic.replace(/^\$/, '_')))
    return "a wildcard at the start does not match a topic that begins with '$'";
  if (matchesAfter((text) => text.replaceAll('.', '/'))) return "levels are separated by '/', not '.'";
  if (matcherOf(filter.replaceAll('*', '+'))(topic)) return "the wildcards are '+' and '#', not '*'";
  const [wanted, given] = [filter.split('/'), topic.split('/')];
  const isOpen = wanted.at(-1) === '#';
  if (isOpen) wanted.pop();
  const wrong = wanted.flatMap((level, at) => {
    const other = given[at];
    return level === '+' || other === undefined || other === level ? [] : { level, other };
  });
  const [first] = wrong;
  const extra = given.length - wanted.length;
  if (first === undefined)
    return extra > 0
      ? "the topic has more levels, and only '#' matches several"
      : 'the topic has too few levels';
  if (wrong.length > 1 || extra < 0 || (extra > 0 && !isOpen)) return undefined;
  // Levels that differ only in their digits are different devices, not a misspelling.
  if (first.level.replace(/\d/g, '') === first.other.replace(/\d/g, '')) return undefined;
  return closestName(first.other, [first.level]) && `'${first.other}' is not '${first.level}'`;
}
