/** Applies the ACLs and quotas of the configuration, with the checks of the requests that do the same. */
import type { Log } from '../../../base/log.js';
import type { DeclarationStep } from '../../kit/declaration-steps.js';
import type { Shared } from '../shared.js';
import { aclsOf, requireAdministratorFor, ruleOf, USER_PREFIX } from './acl.js';
import type { AclDefinition, QuotaDefinition } from './config.js';
import { rateEntryOf } from './quota-entries.js';

type Parts = Pick<Shared, 'config' | 'authorizer' | 'quotas'>;

const NO_AUTHORIZER =
  'this broker enforces no ACLs. Give it users with `polymq secure`, or set CONNECTORS_KAFKA_AUTHORIZER=true';
const NO_ADMINISTRATOR =
  'this broker has no administrator who could change quotas. Use `polymq secure`, or set CONNECTORS_KAFKA_SUPER_USERS';

export function accessDeclarations(parts: Parts, log: Log): readonly DeclarationStep[] {
  const { config, authorizer, quotas } = parts;
  const acls = config.acls.map((acl, i) => ({
    acl,
    place: `connectors.kafka.acls[${i}] (${acl.principal})`,
  }));
  const rates = config.quotas.map((quota, i) => ({ quota, place: `connectors.kafka.quotas[${i}]` }));
  // Denials go first, so that nobody has more rights in between than before and after.
  acls.sort((a, b) => Number(b.acl.deny !== undefined) - Number(a.acl.deny !== undefined));
  const takesAcl = ({ acl }: (typeof acls)[number]): boolean =>
    authorizer.rules !== undefined || acl.optional !== true;
  const takesQuota = ({ quota }: (typeof rates)[number]): boolean =>
    (quotas !== undefined && authorizer.scram !== undefined) || quota.optional !== true;
  const warning = (place: string, reason: string): DeclarationStep => ({
    place,
    apply: async () => log.warn(`The optional entries of ${place} have no effect, because ${reason}`),
  });
  const unrestricted = [...new Set(config.acls.map(({ principal }) => principal))].filter((principal) =>
    authorizer.isDefaultSuperUser(principal.slice(USER_PREFIX.length)),
  );
  return [
    ...unrestricted.map((principal) => ({
      place: 'connectors.kafka.acls',
      apply: async () =>
        log.warn(
          `The declared ACLs of ${principal} have no effect, because it is a super user by default. Set CONNECTORS_KAFKA_SUPER_USERS`,
        ),
    })),
    ...acls.filter(takesAcl).map(({ acl, place }) => ({ place, apply: () => addAcl(acl, parts) })),
    ...rates.filter(takesQuota).map(({ quota, place }) => ({ place, apply: () => setQuota(quota, parts) })),
    ...(acls.every(takesAcl) ? [] : [warning('connectors.kafka.acls', NO_AUTHORIZER)]),
    ...(rates.every(takesQuota) ? [] : [warning('connectors.kafka.quotas', NO_ADMINISTRATOR)]),
  ];
}

async function addAcl(definition: AclDefinition, { authorizer }: Parts): Promise<void> {
  if (authorizer.rules === undefined) throw new Error(NO_AUTHORIZER);
  const rules = aclsOf(definition).map(ruleOf);
  if (rules[0] === undefined) throw new Error('it needs an operation in `allow` or `deny`');
  requireAdministratorFor(rules[0], authorizer.hasAdministrator);
  for (const rule of rules) await authorizer.rules.add(rule);
}

async function setQuota(definition: QuotaDefinition, { authorizer, quotas }: Parts): Promise<void> {
  if (quotas === undefined || authorizer.scram === undefined) throw new Error(NO_ADMINISTRATOR);
  await quotas.changeRates(rateEntryOf(definition), false);
}
