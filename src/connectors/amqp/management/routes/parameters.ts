import type { RegistryEntry } from '../../../../core/registry/types.ts';
import { percentEncode } from '../../../../base/percent.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { putShovel, removeShovel, shovelsOf } from '../../shovels/changes.ts';
import { InvalidShovel } from '../../shovels/plan.ts';
import { SHOVEL_COMPONENT } from '../../model/shovels.ts';
import { GLOBAL_PARAMETER_KIND } from '../../topology/cluster-name.ts';
import { resourceKey } from '../../topology/records.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { badRequest, notFound } from '../http-error.ts';
import { object, read } from '../json-input.ts';
import { limitValues } from './limits.ts';
import { listed } from '../views/lists.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import { policiesOf, policyOf } from './policies.ts';
import { type ApiAnswer, type ApiCall, type Route, adminRoute } from './route.ts';
import { NO_FEDERATION, shovelParameter } from './shovels.ts';
import type { Json } from '../../model/clients.ts';
import { ownBrokerOf } from '../../../../core/access/own-authority.ts';
import { ownerOf } from '../../../../core/access/owner.ts';
import { clientFor } from '../../access/access-policy.ts';

/** The parameter components that RabbitMQ has without plug-ins. */
const POLICY = 'policy';
const OPERATOR_POLICY = 'operator_policy';
export const VHOST_LIMITS = 'vhost-limits';

interface GlobalParameter {
  readonly name: string;
  readonly value: unknown;
}

/** Routes to list, get, set and delete component parameters and global parameters. */
export function parameterRoutes(api: Api): readonly Route[] {
  return [...componentRoutes(api), ...globalRoutes(api)];
}

function componentRoutes(api: Api): readonly Route[] {
  const list = (call: ApiCall, vhosts: readonly Vhost[]): ApiAnswer => ({
    body: listed(
      vhosts.flatMap((vhost) => ofComponent(api, vhost, call.parameters[0])),
      call.query,
    ),
  });
  const one = (call: ApiCall): Json => {
    const [component, vhost, name] = call.parameters;
    const found = parametersOf(api, api.vhost(vhost, call.identity)).find(
      (parameter) => parameter['component'] === component && parameter['name'] === name,
    );
    if (found === undefined) throw notFound();
    return found;
  };
  return [
    adminRoute('GET', 'parameters', (call) => list(call, api.vhosts(call.identity))),
    adminRoute('GET', 'parameters/:', (call) => list(call, api.vhosts(call.identity))),
    adminRoute('GET', 'parameters/:/:', (call) => list(call, [api.vhost(call.parameters[1], call.identity)])),
    adminRoute('GET', 'parameters/:/:/:', (call) => ({ body: one(call) })),
    adminRoute('PUT', 'parameters/:/:/:', async (call) => {
      const [component = '', vhostName, name = ''] = call.parameters;
      const vhost = api.vhost(vhostName, call.identity);
      const known = parametersOf(api, vhost).some(
        (parameter) => parameter['component'] === component && parameter['name'] === name,
      );
      const status = known ? 204 : 201;
      if (component === SHOVEL_COMPONENT) await putShovelParameter(api, call, vhost, name);
      else await putParameter(api, vhost, { component, name, values: call.body });
      return { status };
    }),
    adminRoute('DELETE', 'parameters/:/:/:', async (call) => {
      one(call);
      const [component, vhostName, name = ''] = call.parameters;
      const vhost = api.vhost(vhostName, call.identity);
      const { limits, topology } = api.context;
      if (component === VHOST_LIMITS) await limits.put('vhost', vhost.name, {});
      else if (component === SHOVEL_COMPONENT) await removeShovel(api.context, resourceKey(vhost.name, name));
      else await topology.policies.remove(vhost, 'operator', name);
      return {};
    }),
  ];
}

async function putShovelParameter(
  { context }: Api,
  call: ApiCall,
  vhost: Vhost,
  name: string,
): Promise<void> {
  const { value } = read(call.body, { value: object });
  try {
    await putShovel(context, {
      vhost: vhost.name,
      name,
      value,
      owner: ownerOf(clientFor(context.clients, call.identity)),
      origin: call.identity.origin,
    });
  } catch (caught) {
    throw caught instanceof InvalidShovel
      ? badRequest(`Validation failed\n\n${caught.problems.join('\n')}\n`)
      : caught;
  }
  await context.shovels.everywhere('settled', resourceKey(vhost.name, name));
}

/** Without a component, returns all parameters except user policies, which have their own list. */
function ofComponent(api: Api, vhost: Vhost, component: string | undefined): readonly Json[] {
  if (component === POLICY) return policiesOf(vhost, 'user').map((policy) => policyParameter(POLICY, policy));
  const all = parametersOf(api, vhost);
  return component === undefined ? all : all.filter((one) => one['component'] === component);
}

function policyParameter(component: string, { vhost, name, ...value }: Json): Json {
  return { value, vhost, component, name };
}

/**
 * The parameters of a virtual host, as RabbitMQ lists and exports them: operator policies,
 * shovels and limits.
 */
export function parametersOf(api: Api, vhost: Vhost): readonly Json[] {
  const policies = policiesOf(vhost, 'operator').map((policy) => policyParameter(OPERATOR_POLICY, policy));
  const limits = api.context.limits.of('vhost', vhost.name);
  const others = [...policies, ...shovelsOf(api.context, vhost.name).map(shovelParameter)];
  if (limits === undefined) return others;
  return [...others, { value: limits.values, vhost: vhost.name, component: VHOST_LIMITS, name: 'limits' }];
}

/** Whether `putParameter` takes it. */
export function isKnownComponent(component: string): boolean {
  return component === OPERATOR_POLICY || component === VHOST_LIMITS;
}

export async function putParameter(
  api: Api,
  vhost: Vhost,
  { component, name, values }: { readonly component: string; readonly name: string; readonly values: Table },
): Promise<void> {
  if (!isKnownComponent(component)) {
    const advice = component.startsWith('federation-') ? `. ${NO_FEDERATION}` : '';
    throw badRequest(`Validation failed\n\ncomponent ${component} not found${advice}\n`);
  }
  const { value } = read(values, { value: object });
  if (component === VHOST_LIMITS) {
    await api.context.limits.put('vhost', vhost.name, limitValues('vhost', value));
    return;
  }
  const policy = policyOf(name, value, 'operator', rulesOf(api.context.config));
  await api.context.topology.policies.put(vhost, 'operator', policy);
}

function globalRoutes(api: Api): readonly Route[] {
  const { registry } = api.context.broker;
  const found = (call: ApiCall): RegistryEntry<GlobalParameter> | undefined =>
    registry.get<GlobalParameter>(GLOBAL_PARAMETER_KIND, percentEncode(call.parameters[0] ?? ''));
  return [
    adminRoute('GET', 'global-parameters', (call) => ({ body: listed(globalParameters(api), call.query) })),
    adminRoute('GET', 'global-parameters/:', (call) => {
      const entry = found(call);
      if (entry === undefined) throw notFound();
      return { body: entry.value };
    }),
    adminRoute('PUT', 'global-parameters/:', async (call) => {
      const status = found(call) === undefined ? 201 : 204;
      await putGlobalParameter(api, call.parameters[0] ?? '', call.body);
      return { status };
    }),
    adminRoute('DELETE', 'global-parameters/:', async (call) => {
      const entry = found(call);
      if (entry === undefined) throw notFound();
      await ownBrokerOf(api.context).change([{ do: 'remove', kind: GLOBAL_PARAMETER_KIND, key: entry.key }]);
      return {};
    }),
  ];
}

/** Global parameters have no effect on the broker. Tools store their own data in them. */
export function globalParameters(api: Api): readonly Json[] {
  return api.context.broker.registry
    .list<GlobalParameter>(GLOBAL_PARAMETER_KIND)
    .map(({ value: { name, value } }) => ({ name, value }));
}

export async function putGlobalParameter(api: Api, name: string, values: Table): Promise<void> {
  if (values['value'] === undefined) throw badRequest('[{key_missing,value}]');
  if (name.startsWith('mqtt_')) api.context.topology.ignored.check('global parameter', [name], {});
  const value: GlobalParameter = { name, value: values['value'] };
  await ownBrokerOf(api.context).change([
    { do: 'put', kind: GLOBAL_PARAMETER_KIND, key: percentEncode(name), value },
  ]);
}
