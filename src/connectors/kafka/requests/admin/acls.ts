import { Slice } from '../../../../base/slices.ts';
import type { StoredRule } from '../../../kit/access/stored-access.ts';
import { aclOf, compileFilter, formatRule, ruleOf, type ShownAcl } from '../../access/acl.ts';
import { failureOf } from '../../session/failures.ts';
import type { Handler, Handlers } from '../../session/handler.ts';
import { mapInSlices } from '../../session/lists.ts';
import { CLUSTER_DENIED } from '../../session/operations.ts';
import { isRefused } from '../../session/rights.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { administering, invalidRequest } from './outcomes.ts';

/** As Kafka answers without an authorizer. User interfaces and MirrorMaker take this code to mean that there are no ACLs. */
const NO_ACLS = {
  errorCode: ErrorCode.SECURITY_DISABLED,
  errorMessage:
    'This broker has no ACLs. Give it users with `polymq secure`, or set CONNECTORS_KAFKA_AUTHORIZER=true.',
};
/** The ACLs in one response to DeleteAcls, in which each filter lists all that it matches. */
const DELETED_ACLS_MAX = 40_000;

const describeAcls: Handler<'DescribeAcls'> = {
  versions: [0, 3],
  handle(filter, call) {
    const { rules } = call.shared.authorizer;
    if (rules === undefined) return NO_ACLS;
    if (isRefused(call, 'cluster')) return CLUSTER_DENIED;
    try {
      const resources = new Map<string, ShownAcl & { acls: ShownAcl[] }>();
      for (const acl of rules.list().filter(compileFilter(filter)).map(aclOf)) {
        const key = `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`;
        const resource = resources.getOrInsertComputed(key, () => ({ ...acl, acls: [] }));
        resource.acls.push(acl);
      }
      return { errorMessage: null, resources: [...resources.values()] };
    } catch (caught) {
      return failureOf(caught, call);
    }
  },
};

const createAcls: Handler<'CreateAcls'> = {
  versions: [0, 3],
  async handle({ creations }, call) {
    const { rules } = call.shared.authorizer;
    if (rules === undefined) return { results: creations.map(() => NO_ACLS) };
    const run = administering(call);
    // Denials go first, so that nobody has more rights in between than before and after.
    const ordered = creations.toSorted((a, b) => a.permissionType - b.permissionType);
    const results = await mapInSlices(ordered, (acl) =>
      run(async () => {
        const rule = ruleOf(acl);
        call.shared.authorizer.requireEnforceable(rule);
        await rules.add(rule);
        call.client.noteChange('CreateAcls', formatRule(rule), 'user');
      }),
    );
    const outcomes = new Map(ordered.map((acl, i) => [acl, results[i]]));
    return { results: creations.map((acl) => ({ ...outcomes.get(acl) })) };
  },
};

const deleteAcls: Handler<'DeleteAcls'> = {
  versions: [0, 3],
  async handle({ filters }, call) {
    const { rules } = call.shared.authorizer;
    if (rules === undefined) return { filterResults: filters.map(() => NO_ACLS) };
    const run = administering(call);
    const all = rules.list();
    const slice = new Slice();
    const matches = [];
    let count = 0;
    for (const filter of filters) {
      if (slice.isSpent()) await slice.next();
      let found: StoredRule[] = [];
      const outcome = await run(async () => {
        const matching = all.filter(compileFilter(filter));
        if ((count += matching.length) > DELETED_ACLS_MAX)
          throw invalidRequest(`The filters of one request may match ${DELETED_ACLS_MAX} ACLs.`);
        found = matching;
      });
      matches.push({ outcome, found });
    }
    // Denials go last, so that nobody has more rights in between than before and after.
    const doomed = [...new Set(matches.flatMap(({ found }) => found))].sort(
      (a, b) => Number(b.isAllowed) - Number(a.isAllowed),
    );
    const remove = async (rule: StoredRule): Promise<void> => {
      await rules.remove(rule);
      call.client.noteChange('DeleteAcls', formatRule(rule), 'user');
    };
    const outcomes = new Map(
      await mapInSlices(doomed, async (rule) => [rule, await run(() => remove(rule))] as const),
    );
    return {
      filterResults: matches.map(({ outcome, found }) => ({
        ...outcome,
        matchingAcls: found.map((rule) => ({ ...aclOf(rule), ...outcomes.get(rule) })),
      })),
    };
  },
};

export const ACL_HANDLERS: Handlers = {
  DescribeAcls: describeAcls,
  CreateAcls: createAcls,
  DeleteAcls: deleteAcls,
};
