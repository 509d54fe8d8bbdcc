import type { Access } from '../../../core/access/resource.ts';
import type { NamedResource } from './stored-access.ts';

/** How a protocol's own spellings are read in a user's rights. Each method is given every pattern, also those of other protocols. */
export interface RightSpellings<Settings> {
  /** The regular expression for a pattern that means more than `wildcardExpression` says. */
  expressionOf?(pattern: string, access: Access): string | undefined;
  /** What to write in place of a pattern that would never match. Any other pattern is returned unchanged. */
  correct(pattern: string, settings: Settings): string;
  /** What stored rules call a channel, if it is one of this protocol's. */
  resourceOf?(channel: string): NamedResource | undefined;
}

/** The regular expression for a pattern in which only `*` is special. */
export function wildcardExpression(pattern: string): string {
  return pattern.replace(/[$()+.?[\\\]^{|}]/g, '\\$&').replace(/\*+/g, '.*');
}

/** Percent-encodes what a channel name cannot hold. Wildcards and what is encoded already stay. */
export function encodePattern(pattern: string): string {
  return pattern.replace(/[>;]|%(?![\dA-F]{2}|[\dA-F]?\*|~)/g, encodeURIComponent).replace(/\.$/, '%2E');
}
