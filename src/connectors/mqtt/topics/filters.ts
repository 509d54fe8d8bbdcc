/** The syntax of topic names and topic filters (section 4.7), and of shared subscriptions (section 4.8.2). */
import { isValidText } from '../wire/fields.ts';

const SHARE = '$share/';
const MISPLACED_WILDCARD = /[^/][+#]|\+[^/]|#./su;
const INVALID_TEXT = 'has control characters or more than 65,535 bytes';

export function hasWildcards(filter: string): boolean {
  return filter.includes('+') || filter.includes('#');
}

/** Why this is no topic name, as the end of a sentence. For a string that the codec has checked. */
export function topicProblem(topic: string): string | undefined {
  if (topic === '') return 'is empty';
  return hasWildcards(topic) ? 'contains a wildcard, which only a subscription may' : undefined;
}

/** Why this is no topic filter, as the end of a sentence. For a string that the codec has checked. */
export function filterProblem(text: string): string | undefined {
  const { group, filter } = parseFilter(text);
  if (group === '' || hasWildcards(group ?? '')) return 'needs a share name without wildcards after $share/';
  if (filter === '') return group === undefined ? 'is empty' : 'needs a filter after its share name';
  return MISPLACED_WILDCARD.test(filter)
    ? 'has a wildcard that is not a whole level, or a # that is not the last level'
    : undefined;
}

/** Checks a topic or a filter that has not come over the wire. */
export function textProblem(text: string, check: (text: string) => string | undefined): string | undefined {
  return isValidText(text) ? check(text) : INVALID_TEXT;
}

/** Splits `$share/{group}/{filter}`. Any other text is a filter without a group. */
export function parseFilter(text: string): { readonly group: string | undefined; readonly filter: string } {
  if (!text.startsWith(SHARE)) return { group: undefined, filter: text };
  const slash = text.indexOf('/', SHARE.length);
  if (slash < 0) return { group: text.slice(SHARE.length), filter: '' };
  return { group: text.slice(SHARE.length, slash), filter: text.slice(slash + 1) };
}

export function sharedFilter(group: string, filter: string): string {
  return `${SHARE}${group}/${filter}`;
}

/** What every topic that matches the filter begins with. */
export function literalPrefix(filter: string): string {
  return filter.replace(/\/?[+#].*$/su, '');
}

/** A topic that matches the filter, for a message of another protocol that has none. */
export function sampleTopic(filter: string): string {
  return filter.replace(/[+#]/g, '_');
}

export function matcherOf(filter: string): (topic: string) => boolean {
  const levels = filter.split('/');
  const skipsDollar = levels[0] === '+' || levels[0] === '#';
  return (topic) => {
    if (skipsDollar && topic.startsWith('$')) return false;
    const given = topic.split('/', levels.length + 1);
    for (const [i, level] of levels.entries()) {
      if (level === '#') return true;
      if (i === given.length || (level !== '+' && level !== given[i])) return false;
    }
    return given.length === levels.length;
  };
}

/** Like `parseFilter`, with the group that the subscription has really joined. */
export function parseSubscription(subscription: {
  readonly filter: string;
  readonly ownGroup?: string | undefined;
}): ReturnType<typeof parseFilter> {
  const { group, filter } = parseFilter(subscription.filter);
  return { group: subscription.ownGroup ?? group, filter };
}
