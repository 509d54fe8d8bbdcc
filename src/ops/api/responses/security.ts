import * as v from 'valibot';
import { AUDIT_TYPES } from '../../security/audit.ts';
import { boolean, choice, integer, list, map, object, text, time } from './fields.ts';

export const User = object({
  name: text(),
  admin: boolean('Has every right.'),
  read: list(text(), 'Channel names, in which `*` matches any text.'),
  write: list(text()),
  manage: list(text()),
  declared: boolean('Comes from the configuration, and can be changed only there.'),
  hasSecret: boolean("False for a user who logs in with a provider's token or a certificate."),
  scramOnly: v.optional(boolean('Its secret is a SCRAM credential, which no other way to log in accepts.')),
  hidesStored: v.optional(
    boolean('It is declared, and hides a stored user of its name. Deleting it removes only the stored one.'),
  ),
  acls: v.optional(integer('The number of Kafka ACLs that name it, if any.')),
  wildcardAcls: v.optional(integer('The number of Kafka ACLs for `User:*`, if any. They apply to it too.')),
  imported: v.optional(
    text(
      'Describes a user from another broker, who keeps the permissions of that broker in place of rights.',
    ),
  ),
  previousSecretExpiresAt: v.optional(time('The end of the overlap, during a rotation.')),
});

export const UserList = object({ users: list(User) });

export const UserSecret = object(
  {
    password: text(),
    token: text('For `Authorization: Bearer`.'),
    signingKey: text("For clients that sign their requests. The user's name is the key's id."),
    clients: map(text(), "What each protocol's client needs."),
  },
  'It cannot be read again.',
);

export const UserWithSecret = object({
  user: User,
  secret: v.optional(UserSecret),
  warnings: v.optional(
    list(
      text(),
      "One for each delivery that a new user's name already owns, one if Kafka ACLs apply to it, and one for each right that probably misses its resource.",
    ),
  ),
});

export const ChangedUser = object({
  ...User.entries,
  warnings: v.optional(list(text(), 'One for each granted right that probably misses its resource.')),
});

export const UserDeliveries = object({
  deliveries: list(
    object({
      kind: text(),
      id: text(),
      paused: boolean('Its owner has lost access. The resource itself shows other reasons to wait.'),
    }),
  ),
});

export const AuditEntry = object({
  at: time(),
  type: choice(AUDIT_TYPES),
  user: text('Empty for a failed login with an unknown name.'),
  protocol: text('Empty, like `address`, for work that the broker does later on behalf of the user.'),
  address: text(),
  detail: text(),
  channel: v.optional(text('The channel of a resource that `detail` names by its kind and id.')),
  operation: v.optional(text('Of a refusal: the request that needed the right, if that is known.')),
  count: integer('How often it happened in the minute from `at`.'),
  node: v.optional(text()),
});

export const AuditList = object({ entries: list(AuditEntry, 'Newest first.'), unreachableNodes: integer() });

export const SecurityStatus = object({
  user: text("The caller's name."),
  isAdministrator: boolean('Whether the caller has every right.'),
  hasUsers: boolean('Whether users are declared, so that more can be added.'),
  openPorts: list(
    object({ listener: text(), port: integer() }),
    'The ports that ask for no login although other ports do.',
  ),
});

export const SignInMethods = object({
  isRequired: boolean('Whether a request on this connection needs a token.'),
  password: boolean(),
  singleSignOn: boolean(),
});

export const SignInStart = object({
  url: text("The provider's page."),
  state: text('The provider must return this value.'),
  verifier: text('For the request that finishes the sign-in.'),
});

export const SignInToken = object({ token: text() });
