/**
 * `:.team:orders` is the subject `orders` in the context `.team`. It is stored under that name, and a subject of the default context
 * without a prefix. In this code, a context is its prefix: `:.team:`, or the empty text for the default.
 */
import { cut } from '../../kit/refusals/excerpt.ts';
import { RegistryCode, RegistryError } from './errors.ts';

/** Room for a topic's name and the full name of a record. */
const SUBJECT_CHARS_MAX = 1_000;
const PREFIX = /^:(?:\*:|\.[^:]*(?::|$))/;

/** In a search, this prefix stands for every context. */
export const ANY_CONTEXT = ':*:';
/** It has no subjects. Its settings apply to every context that lacks its own. */
export const GLOBAL_CONTEXT = ':.__GLOBAL:';

/** `fallback` is the context of a name without a prefix. */
export function contextOf(name: string, fallback = ''): string {
  const prefix = PREFIX.exec(name)?.[0].replace(/:?$/, ':') ?? fallback;
  return prefix === ':.:' || prefix === ANY_CONTEXT ? '' : prefix;
}

export function withoutContext(name: string): string {
  return name.replace(PREFIX, '');
}

/** The name with a prefix, so that it means the same in every context. */
export function absoluteSubject(name: string, fallback = ''): string {
  return (contextOf(name, fallback) || ':.:') + withoutContext(name);
}

/** A path may write a context as `team`, `.team` or `:.team:`. */
export function contextNamed(name: string): string {
  const bare = name.replace(/^:?\.?|:$/g, '');
  return bare === '' ? '' : `:.${bare}:`;
}

/** A context as answers show it: `.team`, or `.` for the default. */
export function contextName(context: string): string {
  return context.slice(1, -1) || '.';
}

/** Throws RegistryError. */
export function checkContext(context: string): string {
  if (/^(:\.[\w.-]{1,255}:)?$/.test(context)) return context;
  throw new RegistryError(
    RegistryCode.INVALID_SUBJECT,
    `The context '${cut(contextName(context))}' is not valid. It may have up to 255 letters, digits, dots, hyphens and underscores.`,
  );
}

/** The name under which a subject is stored. `fallback` is its context unless it names one. Throws RegistryError. */
export function checkSubject(given: string, fallback = ''): string {
  const context = checkContext(contextOf(given, fallback));
  const subject = withoutContext(given);
  if (context === GLOBAL_CONTEXT)
    throw new RegistryError(
      RegistryCode.INVALID_SUBJECT,
      `The context '${contextName(context)}' has only settings, and no subjects.`,
    );
  if (
    subject === '' ||
    subject === '*' ||
    subject.length > SUBJECT_CHARS_MAX ||
    PREFIX.test(subject) ||
    /[\p{Cc}\p{Cs}]/u.test(subject)
  )
    throw new RegistryError(
      RegistryCode.INVALID_SUBJECT,
      `The specified subject '${cut(given)}' is not valid. It needs 1 to ${SUBJECT_CHARS_MAX} characters, at most one context, and no control characters.`,
    );
  return context + subject;
}
