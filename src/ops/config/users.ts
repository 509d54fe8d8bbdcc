import * as v from 'valibot';
import { structure, textLike } from '../../input/schemas/shapes.ts';

/** Most patterns for each right of a user. */
const PATTERNS_MAX = 200;

/**
 * Wide enough for the subjects and groups of identity providers. A Kubernetes service account has up to 339 characters. A `*` would look like
 * a wildcard, and a name that is only dots cannot be part of a URL's path.
 */
export const userName = textLike(
  /^(?!anonymous$|\.+$)((?!group:.| |.* $)[ -)+-~]{1,384}|group:[\w.@+:|'/%-]{1,378})$/,
  "up to 384 ASCII characters without *, and not anonymous. After group:, percent-encode all but letters, digits and _ . @ + : | ' / -",
);

/** Why a user of this name can have no secret, if it cannot. Such a name is part of tokens, URLs and AWS's signatures. */
export function secretProblem(name: string): string | undefined {
  return /^([\w-][\w.@+:|'-]*|group:.*)$/.test(name)
    ? undefined
    : `The user '${name}' can have no secret, only an identity provider's tokens (--no-secret). ` +
        "With a secret, a name has only letters, digits and _ . @ + : | ' -, and begins with a letter, a digit, _ or -";
}

const pattern = textLike(
  /^[^\s\\]{1,512}$/,
  'a channel name without spaces (write %20) or backslashes, in which * matches any text, such as sqs.orders-*',
);
const patterns = v.optional(v.pipe(v.array(pattern), v.maxLength(PATTERNS_MAX)));

export const RIGHTS_FIELDS = {
  admin: v.optional(v.boolean()),
  read: patterns,
  write: patterns,
  manage: patterns,
};
export const userRights = structure(RIGHTS_FIELDS);
export type Rights = v.InferOutput<typeof userRights>;

const password = v.optional(
  textLike(/^[!-}]{8,256}$/, '8 to 256 ASCII characters, without spaces and without ~'),
);
const verifier = v.optional(
  textLike(/^v1(\.[\w-]{43}){4}(\.[\w-]{86}){2}$/, 'a verifier that `polymq users verifier` has printed'),
);

export const declaredUser = structure({
  name: userName,
  password,
  previousPassword: password,
  verifier,
  previousVerifier: verifier,
  ...RIGHTS_FIELDS,
});
export type DeclaredUser = v.InferOutput<typeof declaredUser>;
