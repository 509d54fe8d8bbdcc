/** Imports the ACLs and quotas of the Terraform providers for Kafka and Confluent. */
import { asNumber } from '../../../input/files/scalars.ts';
import { filled } from '../../kit/importer.ts';
import { notKnown } from '../../kit/not-known.ts';
import type { TerraformProject, TerraformResource } from '../../kit/terraform.ts';
import { KafkaError } from '../wire/errors.ts';
import { aclsOf, operationNamed, ruleOf, USER_PREFIX } from './acl.ts';
import { DEFAULT_ENTITY, RESOURCE_TYPES, type AclDefinition, type QuotaDefinition } from './config.ts';
import { rateEntryOf } from './quota-entries.ts';

/** Each provider's names for the arguments of an ACL. */
const ACLS = {
  kafka_acl: {
    principal: 'acl_principal',
    host: 'acl_host',
    operation: 'acl_operation',
    permission: 'acl_permission_type',
    pattern: 'resource_pattern_type_filter',
  },
  confluent_kafka_acl: {
    principal: 'principal',
    host: 'host',
    operation: 'operation',
    permission: 'permission',
    pattern: 'pattern_type',
  },
} as const;
const QUOTA = 'kafka_quota';
export const ACCESS_TYPES = [...Object.keys(ACLS), QUOTA];

/** They say where the cluster is. */
const WITHOUT_EFFECT = /^(kafka_cluster|rest_endpoint|credentials)$/;
const RATE_FIELDS: Readonly<Record<string, string>> = {
  producer_byte_rate: 'producerByteRate',
  consumer_byte_rate: 'consumerByteRate',
};

/**
 * The value of `connectors.kafka.acls`. The entries are optional, because `dev` leaves the authorizer off, which would refuse
 * the logins that the broker cannot check.
 */
export function importAcls(project: TerraformProject, notes: string[]): readonly AclDefinition[] {
  const acls: AclDefinition[] = [];
  const importAll = (permission: 'allow' | 'deny'): boolean[] =>
    Object.entries(ACLS).map(([type, names]) =>
      project.each(type, (resource) => {
        if (choiceOf(resource, names.permission, ['allow', 'deny']) !== permission) return;
        const operation = operationNamed(resource.required(names.operation));
        const acl: AclDefinition = {
          principal: principalOf(resource, names.principal, notes),
          resourceType: choiceOf(resource, 'resource_type', RESOURCE_TYPES),
          resourceName: resource.required('resource_name'),
          ...(resource.text(names.pattern) !== undefined && {
            patternType: choiceOf(resource, names.pattern, ['literal', 'prefixed']),
          }),
          host: resource.required(names.host),
          [permission]: [operation ?? notKnown(`${names.operation} is none of Kafka's operations`)],
          optional: true,
        };
        requireAccepted(() => aclsOf(acl).map(ruleOf));
        resource.skipRest(WITHOUT_EFFECT);
        acls.push(acl);
      }),
    );
  if (importAll('deny').includes(false))
    notes.push(
      'No allowing Kafka ACL is imported, because one that was skipped may deny what the others allow',
    );
  else importAll('allow');
  return acls;
}

/** The value of `connectors.kafka.quotas`. */
export function importQuotas(project: TerraformProject): readonly QuotaDefinition[] {
  const quotas: QuotaDefinition[] = [];
  project.each(QUOTA, (resource) => {
    const field = choiceOf(resource, 'entity_type', ['user', 'client-id']) === 'user' ? 'user' : 'clientId';
    const rates = Object.entries(resource.texts('config')).flatMap(
      ([key, text]) =>
        resource.attempt(`config.${key}`, () => [
          [RATE_FIELDS[key] ?? notKnown('Polymq cannot enforce this quota'), rateOf(text)] as const,
        ]) ?? [],
    );
    const name = resource.text('entity_name') ?? '';
    const quota = filled({ [field]: name || DEFAULT_ENTITY, ...Object.fromEntries(rates), optional: true });
    requireAccepted(() => rateEntryOf(quota));
    resource.skipRest(WITHOUT_EFFECT);
    quotas.push(quota);
  });
  return quotas;
}

function rateOf(text: string): number {
  const rate = asNumber(text) ?? NaN;
  return Number.isSafeInteger(rate) && rate > 0 ? rate : notKnown('it must be a whole number above 0');
}

/** The providers write `TransactionalID` or `TRANSACTIONAL_ID` for `transaction`. */
function choiceOf<const Choice extends string>(
  resource: TerraformResource,
  name: string,
  choices: readonly Choice[],
): Choice {
  const plain = (text: string): string => text.toLowerCase().replace(/[-_]|al_?id$/g, '');
  const given = plain(resource.required(name));
  return (
    choices.find((choice) => plain(choice) === given) ??
    notKnown(`${name} must be one of ${choices.join(', ')}`)
  );
}

/** Polymq knows a client with a certificate by its common name alone. */
function principalOf(resource: TerraformResource, name: string, notes: string[]): string {
  const principal = resource.required(name);
  const [, commonName] = /^User:(?:.*,\s*)?CN=([^,\\]+)(?:,|$)/.exec(principal) ?? [];
  if (commonName === undefined) return principal;
  const note = `The Kafka ACLs of ${principal} are imported for ${USER_PREFIX}${commonName}, the certificate's common name`;
  if (!notes.includes(note)) notes.push(note);
  return USER_PREFIX + commonName;
}

function requireAccepted(check: () => unknown): void {
  try {
    check();
  } catch (error) {
    if (error instanceof KafkaError) notKnown(error.message);
    throw error;
  }
}
