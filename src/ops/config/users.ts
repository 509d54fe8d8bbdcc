import * as v from 'valibot';
import { structure, textLike } from '../../input/schemas/shapes.js';

/** Most patterns for each right of a user. */
const PATTERNS_MAX = 200;

/** Wide enough for the subjects of identity providers. */
export const userName = textLike(
  /^(?!anonymous$)\w[\w.@+:|-]{0,127}$/,
  'up to 128 letters, digits and _ . @ + : | -, beginning with a letter or digit, and not anonymous',
);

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
