import { FileError, readTextFile } from '../../../input/files/read-file.ts';
import { readBrokerJaas } from './jaas.ts';
import type { Variables } from './variables.ts';

/** Bitnami's image has this login unless it is given others. */
const BITNAMI_LOGIN = { name: 'user', password: 'bitnami' };

/** The variables with which Kafka has a provider, a directory or a plug-in check its logins. */
const OTHER_CHECK = /SASL_(OAUTHBEARER_|KERBEROS_|SERVER_CALLBACK_HANDLER)|^LDAP_/;

export interface SaslUsers {
  readonly names: readonly string[];
  /** Whether there are none, although Kafka would check every login. */
  readonly admitsNobody: boolean;
}

/** Takes the users of all SASL listeners together, from JAAS variables, a JAAS file and Bitnami's lists. */
export function readUsers(variables: Variables, hasOwnUsers: boolean): SaslUsers {
  const file = jaasFileOf(variables);
  const configurations = [
    ...variables.rest
      .filter((name) => name.endsWith('SASL_JAAS_CONFIG'))
      .map((source) => ({ source, ...readBrokerJaas(variables.take(source) ?? '') })),
    { source: 'OPTS', ...readBrokerJaas(file ?? '') },
  ];
  const found = configurations
    .filter(({ users }) => users.length > 0)
    .map(({ source, users }) => ({ source, users }));
  const names = variables.takeList('CLIENT_USERS', /[,;\s]/);
  const passwords = variables.takeList('CLIENT_PASSWORDS', /[,;\s]/);
  if (names.length + passwords.length > 0 || (variables.isForBitnami && found.length === 0 && !hasOwnUsers)) {
    if (names.length === 0) names.push(BITNAMI_LOGIN.name);
    if (passwords.length === 0) passwords.push(BITNAMI_LOGIN.password);
    if (names.length !== passwords.length)
      variables.warn(
        'CLIENT_USERS',
        'the numbers of users and passwords differ. A user without a password cannot log in',
      );
    const users = names
      .slice(0, passwords.length)
      .map((name, index) => ({ name, password: passwords[index] ?? '' }));
    found.push({ source: 'CLIENT_USERS', users });
  }
  const users = new Map(found.flatMap((one) => one.users).map((user) => [user.name, user]));
  const modules = configurations.flatMap((one) => one.modules);
  const hasNone = users.size === 0 && !hasOwnUsers;
  const isScram = modules.length > 0 && modules.every((kind) => kind === 'Scram');
  const hasOtherCheck = file === undefined || variables.rest.some((name) => OTHER_CHECK.test(name));
  const admitsNobody = hasNone && (isScram || hasOtherCheck);
  if (found[0] !== undefined) variables.set('users', found[0].source, [...users.values()]);
  else if (hasNone)
    variables.warn(
      'LISTENERS',
      admitsNobody
        ? 'no SASL user was found, so the SASL listeners admit nobody. Set CONNECTORS_KAFKA_USERS, or add users with kafka-configs through a PLAINTEXT listener'
        : 'no SASL user was found, so clients need no login, PLAIN passwords are not checked, and SCRAM logins fail. Set CONNECTORS_KAFKA_USERS',
    );
  return { names: [...users.keys()], admitsNobody };
}

/** `saslUsers` is undefined if no listener has SASL, or if Polymq's own settings choose the administrators. */
export function readAuthorizer(variables: Variables, saslUsers: readonly string[] | undefined): void {
  const className = variables.take('AUTHORIZER_CLASS_NAME');
  const superUsers = variables.takeList('SUPER_USERS', ';');
  const allowsEveryone = variables.take('ALLOW_EVERYONE_IF_NO_ACL_FOUND');
  if (className === undefined) {
    // Without an authorizer, Kafka lets everyone create users and quotas.
    if (saslUsers === undefined) return;
    const everyone = ['ANONYMOUS', ...saslUsers].map((name) => `User:${name}`);
    variables.set('superUsers', 'LISTENERS', [...superUsers, ...everyone].join(';'));
    return;
  }
  if (!/\.(Standard|(Simple)?Acl)Authorizer$/.test(className)) {
    variables.close('AUTHORIZER_CLASS_NAME', "Polymq has only Kafka's standard authorizer");
    return;
  }
  variables.set('authorizer', 'AUTHORIZER_CLASS_NAME', true);
  if (superUsers.length > 0) variables.set('superUsers', 'SUPER_USERS', superUsers.join(';'));
  if (allowsEveryone !== undefined)
    variables.set('allowEveryoneIfNoAclFound', 'ALLOW_EVERYONE_IF_NO_ACL_FOUND', allowsEveryone);
}

/** Empty if none is named, and undefined if it cannot be read. */
function jaasFileOf(variables: Variables): string | undefined {
  const [, path] =
    /-Djava\.security\.auth\.login\.config=+"?([^\s"]+)/.exec(variables.take('OPTS') ?? '') ?? [];
  try {
    return path === undefined ? '' : readTextFile('KAFKA_OPTS', path);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    variables.warnings.push(error.message);
    return undefined;
  }
}
