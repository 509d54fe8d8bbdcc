import * as v from 'valibot';
import { isJsonTooDeep } from '../../../../base/json-depth.ts';
import { isObject } from '../../../../base/json.ts';
import { requireRegex } from '../../../../base/regex/bounded-regex.ts';
import { readShape, type Table } from '../../../../input/schemas/read.ts';
import { inSlices } from '../../../../base/slices.ts';
import { requirePermission } from '../../access/permissions.ts';
import { belongsToAnother } from '../../channel/private-queues.ts';
import { AMQP_LIMITS } from '../../config.ts';
import { definitionProblem, erlangTerm, isPluginKey } from '../../mapping/policy-definition.ts';
import { type Policy, type PolicySide, APPLY_TO, PolicySet } from '../../topology/policy-set.ts';
import { DELAYED_RETRY_KEYS } from '../../mapping/delayed-retry.ts';
import { rulesOf, type RabbitMqRules } from '../../rabbitmq-versions.ts';
import type { PolicyDefinition } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { badRequest, notFound } from '../http-error.ts';
import { listed } from '../views/lists.ts';
import { type ApiAnswer, type ApiCall, type Route, route } from './route.ts';
import type { Json } from '../../model/clients.ts';
import { AMQP_POINTS } from '../../strict-points.ts';
import { VISIBLE, CHANGE_POLICY, type RouteRights } from './rights.ts';

/** Routes to list, get, set and delete user policies and operator policies. */
export function policyRoutes(api: Api): readonly Route[] {
  return [...routesOf(api, 'policies', 'user'), ...routesOf(api, 'operator-policies', 'operator')];
}

function routesOf(api: Api, path: string, side: PolicySide): readonly Route[] {
  const change: RouteRights = side === 'user' ? CHANGE_POLICY : { ...CHANGE_POLICY, needs: 'administrator' };
  const list = (call: ApiCall, vhosts: readonly Vhost[]): ApiAnswer => ({
    body: listed(
      vhosts.flatMap((vhost) =>
        policiesSeen(api, call, vhost, side).map((one) => policyJson(vhost.name, one)),
      ),
      call.query,
    ),
  });
  return [
    route('GET', path, VISIBLE, (call) => list(call, api.vhosts(call.identity))),
    route('GET', `${path}/:`, VISIBLE, (call) => list(call, [api.vhost(call.parameters[0], call.identity)])),
    route('GET', `${path}/:/:`, VISIBLE, (call) => {
      const { vhost, policy } = known(api, side, call);
      return { body: policyJson(vhost.name, policy) };
    }),
    route('PUT', `${path}/:/:`, change, async (call) => {
      const [vhostName, name = ''] = call.parameters;
      const vhost = api.vhost(vhostName, call.identity);
      const before = vhost.policies.get(side, name);
      const policy = policyOf(name, call.body, side, rulesOf(api.context.config));
      await checkTeamChange(api, call, vhost, [before, policy]);
      CHANGE_POLICY.each.redirection(api.context.access, call.identity, vhost, policy);
      checkMirroring(api, policy);
      checkGroups(api, policy);
      checkDelayedRetries(api, policy);
      await api.context.topology.policies.put(vhost, side, policy);
      return { status: before === undefined ? 201 : 204 };
    }),
    route('DELETE', `${path}/:/:`, change, async (call) => {
      const { vhost, policy } = known(api, side, call);
      await checkTeamChange(api, call, vhost, [policy, undefined]);
      await api.context.topology.policies.remove(vhost, side, policy.name);
      return {};
    }),
  ];
}

/** For a user who sets policies through its rights to the virtual host. An alias there may lead to another team's queue. */
export async function checkTeamChange(
  api: Api,
  { identity }: Pick<ApiCall, 'identity'>,
  vhost: Vhost,
  [before, after]: readonly [Policy | undefined, Policy | undefined],
): Promise<void> {
  if (api.hasTag(identity, 'policymaker')) return;
  if (before === undefined && vhost.policies.all('user').length >= AMQP_LIMITS.teamPolicies)
    throw badRequest(`vhost '${vhost.name}' has reached its limit of ${AMQP_LIMITS.teamPolicies} policies`);
  const changed = new PolicySet();
  if (before !== undefined) changed.put('user', { ...before, name: 'before' });
  if (after !== undefined) changed.put('user', { ...after, name: 'after' });
  const client = api.client(vhost, identity);
  await inSlices([...vhost.queues.values()], ({ name, type }) => {
    // The private queues of the team's applications count as its own.
    if (changed.ofQueue(name, type).user !== undefined && !belongsToAnother(client, name))
      requirePermission(client, 'configure', 'queue', name);
  });
  await inSlices([...vhost.exchanges.keys()], (name) => {
    if (changed.ofExchange(name).user !== undefined) requirePermission(client, 'configure', 'exchange', name);
  });
}

function checkGroups(api: Api, { name, definition }: Policy): void {
  if (!('group-mode' in definition)) return;
  const problem = `Policy '${name}' has group-mode, which RabbitMQ would refuse.`;
  api.context.strict.hit(AMQP_POINTS['rabbitmq-message-groups'], name, problem, refused);
}

function checkDelayedRetries({ context }: Api, { name, definition }: Policy): void {
  if (rulesOf(context.config).hasDelayedRetries || !DELAYED_RETRY_KEYS.some((key) => key in definition))
    return;
  const problem = `Policy '${name}' has keys for delayed retries, which RabbitMQ refuses before version 4.3.`;
  context.strict.hit(AMQP_POINTS['rabbitmq-delayed-retries'], name, problem, refused);
}

function checkMirroring(api: Api, { name, definition }: Policy): void {
  const keys = Object.keys(definition).filter((key) => key.startsWith('ha-'));
  if (keys.length === 0) return;
  const shown = keys.map((key) => `{${erlangTerm(key)},${erlangTerm(definition[key])}}`);
  api.context.strict.hit(
    AMQP_POINTS['rabbitmq-mirroring-policy'],
    name,
    `Policy '${name}' has ${keys.join(' and ')}. RabbitMQ 4 has no mirrored queues, so use quorum queues.`,
    (_, label) => refused(`[${shown.join(',')}] are not recognised policy settings${label}`),
  );
}

function known(
  api: Api,
  side: PolicySide,
  call: ApiCall,
): { readonly vhost: Vhost; readonly policy: Policy } {
  const [vhostName, name = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const policy = vhost.policies.get(side, name);
  if (policy === undefined) throw notFound();
  if (!policiesSeen(api, call, vhost, side).some((one) => one.name === name))
    api.requireTag(call.identity, 'policymaker', vhost.name);
  return { vhost, policy };
}

/** A policy names queues and exchanges, so with access rules an ordinary user sees only those that apply to its own. */
function policiesSeen(api: Api, { identity }: ApiCall, vhost: Vhost, side: PolicySide): readonly Policy[] {
  const { access } = api.context;
  const all = vhost.policies.all(side);
  if (!access.hasRules || api.monitors(identity) || api.hasTag(identity, 'policymaker', vhost.name))
    return all;
  const applied = new Set(
    [...vhost.queues.values(), ...vhost.exchanges.values()]
      .filter(({ name }) => access.sees(identity, vhost.name, name))
      .map(({ policies }) => policies[side]),
  );
  return all.filter(({ name }) => applied.has(name));
}

export function policiesOf(vhost: Vhost, side: PolicySide): readonly Json[] {
  return vhost.policies.all(side).map((policy) => policyJson(vhost.name, policy));
}

function policyJson(vhost: string, { name, pattern, applyTo, definition, priority }: Policy): Json {
  return { vhost, name, pattern, 'apply-to': applyTo, definition, priority };
}

const wrongPriority = ({ input }: { readonly input: unknown }): string =>
  `priority should be a number, actually was ${erlangTerm(input)}`;

const POLICY = v.object({
  pattern: v.string(({ input }) => `pattern should be a binary but was ${erlangTerm(input)}`),
  definition: v.pipe(
    // Command-line tools write JSON as text.
    v.lazy((value) =>
      typeof value === 'string' && !isJsonTooDeep(value)
        ? v.pipe(v.string(), v.parseJson({}, `definition is not valid JSON: ${value}`))
        : v.unknown(),
    ),
    v.custom<Table>(isObject, 'definition is not an object'),
  ),
  priority: v.pipe(
    v.nullish(
      v.custom(
        (value) =>
          (typeof value === 'string' || typeof value === 'number') && /^-?\d{1,16}$/.test(String(value)),
        wrongPriority,
      ),
      0,
    ),
    v.transform(Number),
  ),
  'apply-to': v.nullish(
    v.picklist(
      APPLY_TO,
      ({ input }) => `apply-to '${String(input)}' unrecognised; should be one of ${APPLY_TO.join(', ')}`,
    ),
    'all',
  ),
});

/** The policy in a request or a definitions file. Throws a 400 error with RabbitMQ's text. */
export function policyOf(name: string, values: Table, side: PolicySide, rules: RabbitMqRules): Policy {
  const policy = uncheckedPolicy(name, values);
  const problem = definitionProblem(policy.definition, side === 'operator', rules);
  if (problem !== undefined) throw refused(problem);
  return policy;
}

/** Checks everything but the keys of its definition. */
function uncheckedPolicy(name: string, values: Table): Policy {
  const missing = ['pattern', 'definition'].filter((key) => values[key] === undefined);
  if (missing.length > 0) throw badRequest(`[${missing.map((key) => `{key_missing,${key}}`).join(',')}]`);
  const result = readShape(POLICY, values);
  if ('problems' in result) throw refused(result.problems[0].text);
  const { pattern, definition, priority, 'apply-to': applyTo } = result.value;
  try {
    requireRegex(pattern);
  } catch (caught) {
    throw refused(`pattern should be regular expression but is invalid: ${(caught as Error).message}`);
  }
  return { name, pattern, definition: definition as PolicyDefinition, priority, applyTo };
}

/**
 * The policy in a definitions file, without the keys of plug-ins. Only the strongest policy applies, so one that has no other keys stays,
 * without an effect of its own. It is undefined if it is invalid besides.
 */
export function importedPolicy(
  name: string,
  values: Table,
  rules: RabbitMqRules,
): { readonly policy: Policy | undefined; readonly foreign: readonly string[] } {
  const entries = Object.entries(isObject(values['definition']) ? values['definition'] : {});
  const foreign = entries.map(([key]) => key).filter((key) => isPluginKey(key, rules));
  const rest = entries.filter(([key]) => !foreign.includes(key));
  if (foreign.length === 0) return { policy: policyOf(name, values, 'user', rules), foreign };
  if (rest.length > 0)
    return {
      policy: policyOf(name, { ...values, definition: Object.fromEntries(rest) }, 'user', rules),
      foreign,
    };
  const definition = Object.fromEntries(
    entries.map(([key, one]) => [
      key,
      typeof one === 'number' || typeof one === 'string' ? one : JSON.stringify(one),
    ]),
  );
  try {
    return { policy: uncheckedPolicy(name, { ...values, definition }), foreign };
  } catch {
    return { policy: undefined, foreign };
  }
}

const refused = (why: string): Error => badRequest(`Validation failed\n\n${why}\n`);
