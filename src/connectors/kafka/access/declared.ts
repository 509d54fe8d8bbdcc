/** Applies the ACLs and quotas of the configuration, with the checks of the requests that do the same. */
import type { Log } from '../../../base/log.ts';
import type { DeclarationStep } from '../../kit/declaration-steps.ts';
import type { Shared } from '../shared.ts';
import { aclsOf, ruleOf } from './acl.ts';
import type { AclDefinition, QuotaDefinition } from './config.ts';
import { rateEntryOf } from './quota-entries.ts';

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
  const leftOut: DeclarationStep = {
    place: 'connectors.kafka.acls',
    apply: async () =>
      log.info("Left out Kafka's optional ACLs. To enforce them, set CONNECTORS_KAFKA_AUTHORIZER=true"),
  };
  const unapplied: DeclarationStep = {
    place: 'connectors.kafka.quotas',
    apply: async () =>
      log.warn(`The optional entries of connectors.kafka.quotas have no effect, because ${NO_ADMINISTRATOR}`),
  };
  return [
    ...acls.filter(takesAcl).map(({ acl, place }) => ({ place, apply: () => addAcl(acl, parts) })),
    ...rates.filter(takesQuota).map(({ quota, place }) => ({ place, apply: () => setQuota(quota, parts) })),
    ...(acls.every(takesAcl) ? [] : [leftOut]),
    ...(rates.every(takesQuota) ? [] : [unapplied]),
  ];
}

async function addAcl(definition: AclDefinition, { authorizer }: Parts): Promise<void> {
  if (authorizer.rules === undefined) throw new Error(NO_AUTHORIZER);
  const rules = aclsOf(definition).map(ruleOf);
  if (rules[0] === undefined) throw new Error('it needs an operation in `allow` or `deny`');
  authorizer.requireEnforceable(rules[0]);
  for (const rule of rules) await authorizer.rules.add(rule);
}

async function setQuota(definition: QuotaDefinition, { authorizer, quotas }: Parts): Promise<void> {
  if (quotas === undefined || authorizer.scram === undefined) throw new Error(NO_ADMINISTRATOR);
  await quotas.changeRates(rateEntryOf(definition), false);
}
