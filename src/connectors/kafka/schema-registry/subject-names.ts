import { cut } from '../../kit/refusals/excerpt.js';
import { RegistryCode, RegistryError } from './errors.js';

/** Room for a topic's name and the full name of a record. */
const SUBJECT_CHARS_MAX = 1_000;

/** A subject's name without the prefix of the default context. Throws RegistryError if it is invalid or in another context. */
export function checkSubject(given: string): string {
  const subject = withoutContext(given);
  if (
    subject === '' ||
    subject === '*' ||
    subject.length > SUBJECT_CHARS_MAX ||
    /[\p{Cc}\p{Cs}]/u.test(subject)
  )
    throw new RegistryError(
      RegistryCode.INVALID_SUBJECT,
      `The specified subject '${cut(subject)}' is not valid. It needs 1 to ${SUBJECT_CHARS_MAX} characters, and no control characters.`,
    );
  return subject;
}

export function withoutContext(name: string): string {
  if (name.startsWith(':.:') || name.startsWith(':*:')) return name.slice(3);
  if (name.startsWith(':.')) throw otherContext(name);
  return name;
}

export function otherContext(name: string): RegistryError {
  return new RegistryError(
    RegistryCode.INVALID_SUBJECT,
    `Polymq's schema registry does not support contexts, but '${cut(name)}' names one. Use the default context.`,
  );
}
