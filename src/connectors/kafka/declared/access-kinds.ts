// Declared ACLs and quotas, with the checks of the requests that change them.
import type { Log } from '../../../base/log.ts';
import type { Authority } from '../../../core/access/authority.ts';
import { invalidArgument } from '../../../core/errors.ts';
import { isAdministrator } from '../../kit/access/administrator.ts';
import type { StoredRule } from '../../kit/access/stored-access.ts';
import type { Declaration, DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { isSameState } from '../../kit/declared/states.ts';
import { aclsOf, ruleOf } from '../access/acl.ts';
import type { AclDefinition, QuotaDefinition } from '../access/config.ts';
import { rateEntryOf } from '../access/quota-entries.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';
import { requireRight } from '../session/rights.ts';
import type { Shared } from '../shared.ts';
import { HOLDS_NOTHING, settingsKind } from './settings-kinds.ts';

type Parts = Pick<Shared, 'authorizer' | 'quotas'>;

const NO_AUTHORIZER =
  'this broker enforces no ACLs. Give it users with `polymq secure`, or set CONNECTORS_KAFKA_AUTHORIZER=true';
const NO_ADMINISTRATOR =
  'this broker has no administrator who could change quotas. Use `polymq secure`, or set CONNECTORS_KAFKA_SUPER_USERS';

/** One operation of an entry. */
type SingleAcl = Readonly<
  Required<Pick<AclDefinition, 'principal' | 'resourceType' | 'resourceName' | 'patternType' | 'host'>> & {
    operation: NonNullable<AclDefinition['allow']>[number];
  }
>;

const kindOf = (isAllowed: boolean): string => (isAllowed ? 'kafka-acl-allow' : 'kafka-acl-deny');

export function wantedAcls(
  { authorizer }: Parts,
  acls: readonly AclDefinition[],
  log: Log,
): readonly Declaration[] {
  const isLeftOut = ({ optional }: AclDefinition): boolean =>
    authorizer.rules === undefined && optional === true;
  if (acls.some(isLeftOut))
    log.info("Left out Kafka's optional ACLs. To enforce them, set CONNECTORS_KAFKA_AUTHORIZER=true");
  return acls.flatMap((acl, i) => {
    if (isLeftOut(acl)) return [];
    const {
      principal,
      resourceType,
      resourceName,
      patternType = 'literal',
      host = '*',
      allow = [],
      deny = [],
    } = acl;
    const place = `connectors.kafka.acls[${i}] (${principal})`;
    if (authorizer.rules === undefined) throw invalidArgument(`${place}: ${NO_AUTHORIZER}`);
    if (allow.length + deny.length === 0)
      throw invalidArgument(`${place}: it needs an operation in \`allow\` or \`deny\``);
    return [false, true].flatMap((isAllowed) =>
      (isAllowed ? allow : deny).map((operation) => ({
        place,
        kind: kindOf(isAllowed),
        definition: { principal, resourceType, resourceName, patternType, host, operation },
      })),
    );
  });
}

export function aclKind({ authorizer }: Parts, isAllowed: boolean): DeclaredKind<SingleAcl> {
  const aclIn = (id: string): SingleAcl => {
    const [principal, host, operation, resourceType, patternType, resourceName] = JSON.parse(id) as string[];
    return { principal, host, operation, resourceType, patternType, resourceName } as SingleAcl;
  };
  const ruleFor = (acl: SingleAcl): StoredRule =>
    aclsOf({ ...acl, [isAllowed ? 'allow' : 'deny']: [acl.operation] }).map(ruleOf)[0] as StoredRule;
  const requireControl = (client: Authority): void =>
    requireRight({ client, rights: KAFKA_RIGHTS.CreateAcls }, 'cluster', '');
  return {
    kind: kindOf(isAllowed),
    type: 'Kafka ACL',
    idOf: ({ principal, host, operation, resourceType, patternType, resourceName }) =>
      JSON.stringify([principal, host, operation, resourceType, patternType, resourceName]),
    present(id) {
      const acl = aclIn(id);
      if (authorizer.rules?.has(ruleFor(acl)) !== true) return undefined;
      const who = acl.host === '*' ? acl.principal : `${acl.principal} from ${acl.host}`;
      const what = `${acl.resourceType} ${acl.patternType === 'prefixed' ? 'prefix ' : ''}${acl.resourceName}`;
      return {
        ...HOLDS_NOTHING,
        name: `${isAllowed ? 'allow' : 'deny'} ${who} ${acl.operation} on ${what}`,
        state: acl,
        isVisibleTo: isAdministrator,
        requireControl,
      };
    },
    async create({ client }, acl) {
      requireControl(client);
      if (authorizer.rules === undefined) throw invalidArgument(NO_AUTHORIZER);
      authorizer.requireEnforceable(ruleFor(acl));
      await authorizer.rules.add(ruleFor(acl));
    },
    // Its id has all of its fields.
    conform: async (_actor, _id, acl) => authorizer.requireEnforceable(ruleFor(acl)),
    async remove({ client }, id) {
      requireControl(client);
      await authorizer.rules?.remove(ruleFor(aclIn(id)));
    },
  };
}

function quotaKey({ user, clientId }: QuotaDefinition): string {
  return JSON.stringify({ user, clientId });
}

/** The entries for one user and client id are one quota. */
export function wantedQuotas(
  { authorizer, quotas }: Parts,
  entries: readonly QuotaDefinition[],
  log: Log,
): readonly Declaration[] {
  const hasQuotas = quotas !== undefined && authorizer.scram !== undefined;
  const byKey = new Map<string, Declaration>();
  for (const [i, { optional, ...entry }] of entries.entries()) {
    const place = `connectors.kafka.quotas[${i}]`;
    if (!hasQuotas && optional === true) continue;
    if (!hasQuotas) throw invalidArgument(`${place}: ${NO_ADMINISTRATOR}`);
    const definition = { ...byKey.get(quotaKey(entry))?.definition, ...entry };
    byKey.set(quotaKey(entry), { place, kind: 'kafka-quota', definition });
  }
  if (!hasQuotas && entries.length > 0)
    log.warn(`The optional entries of connectors.kafka.quotas have no effect, because ${NO_ADMINISTRATOR}`);
  return [...byKey.values()];
}

type Rates = Pick<QuotaDefinition, 'producerByteRate' | 'consumerByteRate'>;

export function quotaKind({ quotas }: Parts): DeclaredKind<QuotaDefinition> {
  const namesIn = (key: string): QuotaDefinition => JSON.parse(key) as QuotaDefinition;
  const read = (key: string): Rates => {
    const { send, receive } =
      quotas?.storedRates(rateEntryOf({ ...namesIn(key), producerByteRate: 0 }).subject) ?? {};
    return { producerByteRate: send, consumerByteRate: receive };
  };
  const requireControl = (client: Authority): void =>
    requireRight({ client, rights: KAFKA_RIGHTS.AlterClientQuotas }, 'cluster', '');
  return settingsKind<QuotaDefinition, Rates>({
    kind: 'kafka-quota',
    type: 'Kafka quota',
    keyOf(definition) {
      // It throws for an invalid entry.
      rateEntryOf(definition);
      return quotaKey(definition);
    },
    settingsOf: ({ producerByteRate, consumerByteRate }) => ({
      producerByteRate: producerByteRate || undefined,
      consumerByteRate: consumerByteRate || undefined,
    }),
    read,
    async write({ client }, key, rates = {}) {
      requireControl(client);
      const before = read(key);
      if (isSameState(before, rates)) return;
      // A rate that is not stored is not named, because the configuration may have fixed it.
      const rateOf = (name: keyof Rates): number | undefined =>
        rates[name] ?? (before[name] === undefined ? undefined : 0);
      const entry = {
        ...namesIn(key),
        producerByteRate: rateOf('producerByteRate'),
        consumerByteRate: rateOf('consumerByteRate'),
      };
      await quotas?.changeRates(rateEntryOf(entry), false);
    },
    describe(key) {
      const { user, clientId } = namesIn(key);
      const name = [user && `user ${user}`, clientId && `client id ${clientId}`].filter(Boolean).join(', ');
      return { name, isVisibleTo: isAdministrator, requireControl };
    },
  });
}
