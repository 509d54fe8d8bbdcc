import type {
  AlterClientQuotasRequest,
  CreateAclsRequestAclCreation as Acl,
  DescribeAclsRequest as Filter,
  DescribeClientQuotasRequest,
} from '../../../src/connectors/kafka/wire/gen/messages.ts';
import type { Random } from '../../support/harness/random.ts';
import { NAMES, REQUESTS } from './requests.ts';

export const USERS = ['ann', 'bob'];
/** The users that a script may create. */
export const GUESTS = ['cy', 'di'];
const STEPS = 80;

/** Without iterations, it is removed. */
interface Credential {
  readonly name: string;
  readonly mechanism: number;
  readonly iterations?: number;
}

export type Step = { readonly as: string } & (
  | { readonly do: 'create-acls'; readonly acls: Acl[] }
  | { readonly do: 'delete-acls'; readonly filters: Filter[] }
  | { readonly do: 'describe-acls'; readonly filter: Filter }
  | { readonly do: 'alter-users'; readonly credentials: Credential[] }
  | { readonly do: 'describe-users' | 'log-in' }
  | { readonly do: 'alter-quotas'; readonly request: AlterClientQuotasRequest }
  | { readonly do: 'describe-quotas'; readonly request: DescribeClientQuotasRequest }
  | {
      readonly do: 'request';
      readonly request: keyof typeof REQUESTS;
      readonly name: string;
      readonly id: string;
    }
);

const pick = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)]!;
const some = <T>(random: Random, max: number, make: () => T): T[] =>
  Array.from({ length: 1 + random.below(max) }, make);

function aclOf(random: Random): Acl {
  const resourceType = random.chance(0.03) ? pick(random, [6, 7]) : pick(random, [2, 2, 2, 3, 3, 4, 5]);
  const acl = {
    resourceType,
    resourceName:
      resourceType === 4
        ? 'kafka-cluster'
        : pick(random, [...NAMES, '*', '*', '*', 'a', 'a.', 'b', 'a*', 'a ']),
    resourcePatternType: pick(random, [3, 3, 4]),
    principal: `User:${pick(random, [...USERS, '*', '*', 'an*'])}`,
    host: random.chance(0.8)
      ? '*'
      : pick(random, ['127.0.0.1', '127.0.0.2', '127.0.0.0/8', '127.1.0.0/16', '::/0']),
    operation: random.chance(0.4) ? pick(random, [2, 2, 3, 4]) : 2 + random.below(14),
    permissionType: random.chance(0.25) ? 2 : 3,
  };
  const flaws = [
    { resourceName: '' },
    { principal: 'ann' },
    { host: '' },
    { host: '127.0.0.1/40' },
    { resourceType: 4 },
  ];
  return random.chance(0.03) ? { ...acl, ...pick(random, flaws) } : acl;
}

function filterOf(random: Random): Filter {
  const acl = aclOf(random);
  const or = <T, Any>(value: T, any: Any): T | Any => (random.chance(0.35) ? value : any);
  return {
    resourceTypeFilter: or(acl.resourceType, 1),
    resourceNameFilter: or(null, acl.resourceName),
    patternTypeFilter: 1 + random.below(4),
    principalFilter: or(acl.principal, null),
    hostFilter: or(acl.host, null),
    operation: or(acl.operation, 1),
    permissionType: or(acl.permissionType, 1),
  };
}

function quotaStep(random: Random, as: string): Step {
  const types = pick(random, [
    ['user'],
    ['client-id'],
    ['user', 'client-id'],
    pick(random, [[], ['user', 'ip'], ['team']]),
  ]);
  const entity = types.map((entityType) => ({ entityType, entityName: pick(random, [null, 'cy', 'di']) }));
  if (random.chance(0.5)) {
    const components = entity.map(({ entityType, entityName: match }) =>
      random.chance(0.5)
        ? { entityType, matchType: 2, match: null }
        : { entityType, matchType: Number(match === null), match },
    );
    return { do: 'describe-quotas', as, request: { components, strict: random.chance(0.3) } };
  }
  const ops = some(random, 2, () => ({
    key: random.chance(0.05) ? 'speed' : pick(random, ['producer_byte_rate', 'consumer_byte_rate']),
    value: random.chance(0.1) ? pick(random, [0, -1, 1e9 + 0.5]) : pick(random, [1e9, 2e9]),
    remove: random.chance(0.2),
  }));
  return {
    do: 'alter-quotas',
    as,
    request: { entries: [{ entity, ops }], validateOnly: random.chance(0.1) },
  };
}

function adminStep(random: Random): Step {
  const as = random.chance(0.7) ? 'admin' : pick(random, USERS);
  const credentialOf = (): Credential => ({
    name: random.chance(0.05) ? '' : pick(random, GUESTS),
    mechanism: random.chance(0.05) ? 3 : pick(random, [1, 1, 2]),
    ...(random.chance(0.7) && { iterations: pick(random, [4095, 4096, 4096, 5000, 16_384, 16_385]) }),
  });
  return pick<() => Step>(random, [
    () => ({ do: 'create-acls', as, acls: some(random, 6, () => aclOf(random)) }),
    () => ({ do: 'delete-acls', as, filters: some(random, 2, () => filterOf(random)) }),
    () => ({ do: 'describe-acls', as, filter: filterOf(random) }),
    () => ({ do: 'alter-users', as, credentials: some(random, 2, credentialOf) }),
    () => (random.chance(0.5) ? { do: 'describe-users', as } : { do: 'log-in', as: pick(random, GUESTS) }),
    () => quotaStep(random, as),
    () => quotaStep(random, as),
  ])();
}

export function generate(random: Random, isCluster: boolean): Step[] {
  // As in Kafka, each node lists only what it coordinates.
  const partial = isCluster ? ['listGroups', 'listTransactions'] : [];
  const requests = (Object.keys(REQUESTS) as (keyof typeof REQUESTS)[]).filter(
    (name) => !partial.includes(name),
  );
  const stepOf = (): Step =>
    random.chance(0.25)
      ? adminStep(random)
      : {
          do: 'request',
          as: pick(random, USERS),
          request: pick(random, requests),
          name: pick(random, NAMES),
          id: pick(random, NAMES),
        };
  return [
    { do: 'create-acls', as: 'admin', acls: some(random, 60, () => aclOf(random)) },
    ...Array.from({ length: STEPS }, stepOf),
  ];
}

export function simpler(step: Step): Step[] {
  if (step.do !== 'create-acls' || step.acls.length < 2) return [];
  const half = step.acls.length >> 1;
  const lists = [
    step.acls.slice(0, half),
    step.acls.slice(half),
    ...step.acls.map((_, i) => step.acls.toSpliced(i, 1)),
  ];
  return lists.map((acls) => ({ ...step, acls }));
}
