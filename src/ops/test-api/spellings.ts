import { unescape } from 'node:querystring';
import { globMatcher } from '../../base/glob.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { protocolOf } from '../resources/view.ts';

export type Spelled = Pick<Resource, 'kind' | 'name'> & { readonly channel: string };

/** Returns the test for whether a pattern is a resource's address, its channel without a part of the prefix, or another spelling of those. */
export function spellingTest(pattern: string, mayBeAddress = true): (resource: Spelled) => boolean {
  const matchers = [pattern, unescape(pattern)].map((text) => globMatcher(folded(text)));
  const addressed = mayBeAddress ? /[/:]([^/:]+)$/.exec(pattern)?.[1] : undefined;
  return ({ channel, name, kind }) => {
    const decoded = unescape(channel);
    const [prefix = '', ...rest] = decoded.split('.');
    const spellings = [name, decoded, rest.join('.'), `${prefix}.${name}`, `${protocolOf(kind)}.${name}`];
    return (
      name === addressed || spellings.map(folded).some((one) => matchers.some((matches) => matches(one)))
    );
  };
}

/** Ignores case, and whether parts are separated by dots or slashes. */
function folded(text: string): string {
  return text.toLowerCase().replaceAll(/[./]+/g, '.');
}
