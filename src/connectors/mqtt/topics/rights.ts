import { encodePattern, wildcardExpression, type RightSpellings } from '../../kit/access/right-patterns.ts';
import { PREFIX } from './names.ts';

/** One level. It is neither a filter's `#` nor the `%~` of a shortened name, because both stand for more levels. */
const LEVEL = '[^/#%]*(?:%[0-9A-F][^/#%]*)*';

/** A right may be a topic filter. A leading wildcard covers neither `$` topics [MQTT-4.7.2-1] nor the connector's queues. */
export const rights: RightSpellings<unknown> = {
  expressionOf(pattern) {
    if (!isFilter(pattern)) return undefined;
    const levels = pattern
      .slice(PREFIX.length)
      .split('/')
      .map((level, i) => {
        if (level === '#') return i === 0 ? '[^~$].*' : '(?:/.*)?';
        if (level === '+') return i === 0 ? `(?:[^~$/#]${LEVEL})?` : `/${LEVEL}`;
        return (i === 0 ? '' : '/') + wildcardExpression(level);
      });
    return wildcardExpression(PREFIX) + levels.join('');
  },
  correct(pattern) {
    if (!isFilter(pattern)) return pattern.startsWith(PREFIX) ? encodePattern(pattern) : pattern;
    const filter = pattern.slice(PREFIX.length).replace(/^\$share\/[^/]+\//, '');
    return PREFIX + encodePattern(filter.replace(/(?<=[^/])[+#]|\+(?=[^/])|#(?=.)/g, '*'));
  },
};

function isFilter(pattern: string): boolean {
  return pattern.startsWith(PREFIX) && pattern[PREFIX.length] !== '~';
}
