// Declared policies, limits, shovels and global parameters, with the rights that the management API asks for.
import { stringifyExactJson } from '../../../base/exact-json.ts';
import { percentEncode } from '../../../base/percent.ts';
import type { Authority } from '../../../core/access/authority.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { ACCESSES } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import { ClearedFields } from '../../kit/resources/cleared-fields.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import type { DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState, fingerprint, isSameState } from '../../kit/declared/states.ts';
import type { Actor, ConnectorResources, Definition } from '../../kit/resources/resources.ts';
import { rulesOnly } from '../access/access-policy.ts';
import { Api } from '../management/api.ts';
import { requirePolicyAccess } from '../management/redirection.ts';
import { putGlobalParameter } from '../management/routes/parameters.ts';
import { checkTeamChange } from '../management/routes/policies.ts';
import { SHOVEL, SHOVEL_KIND, type ShovelRecord } from '../model/shovels.ts';
import { planOf } from '../shovels/plan.ts';
import { isAdministrator, requireAdministrator } from '../shovels/resources.ts';
import type { AdminContext } from '../shovels/running.ts';
import { GLOBAL_PARAMETER_KIND } from '../topology/cluster-name.ts';
import type { Policy, PolicySide } from '../topology/policy-set.ts';
import { administered, idOfParts, inVhost, partsOfId } from './present.ts';
import { existingLinks, hasMessages } from './topology-kinds.ts';
import { clientOf } from './topology.ts';

type PolicyDeclaration = Definition & Policy & { readonly vhost: string };

export function policyKind({ context, users }: Api, side: PolicySide): DeclaredKind<PolicyDeclaration> {
  const { vhosts, policies, mapping } = context.topology;
  const requireControl = (client: Authority, vhost: string): void => {
    if (side === 'operator') requireAdministrator({ client });
    else if (!isAdministrator(client))
      for (const access of ACCESSES) client.require('queue', access, mapping.wholeVhost(vhost));
  };
  const change = async (actor: Actor, id: string, after: Policy | undefined): Promise<void> => {
    const [vhostName = '', name = ''] = partsOfId(id);
    requireControl(actor.client, vhostName);
    const { vhost, identity, access } = await clientOf(context, actor, vhostName);
    const before = vhost.policies.get(side, name);
    if (isSameState(before ? settingsOf(before) : {}, after ? settingsOf(after) : {})) return;
    if (!isAdministrator(actor.client)) {
      const api = new Api({ ...context, access: rulesOnly(context.access) }, users, () => []);
      await checkTeamChange(api, { identity }, vhost, [before, after]);
    }
    if (after === undefined) return policies.remove(vhost, side, name);
    requirePolicyAccess(access, identity, vhost, after);
    await policies.put(vhost, side, { name, ...settingsOf(after) });
  };
  const idOf = ({ vhost, name }: PolicyDeclaration): string => idOfParts(vhost, name);
  return {
    kind: side === 'user' ? 'amqp-policy' : 'amqp-operator-policy',
    type: side === 'user' ? 'AMQP policy' : 'AMQP operator policy',
    idOf,
    present(id) {
      const [vhost = '', name = ''] = partsOfId(id);
      const policy = vhosts.known(vhost)?.policies.get(side, name);
      if (policy === undefined) return undefined;
      return {
        ...administered(inVhost(name, vhost), settingsOf(policy)),
        isVisibleTo: (client) =>
          isAdministrator(client) ||
          ACCESSES.every((access) =>
            client.may({ kind: 'queue', access, channel: mapping.wholeVhost(vhost) }),
          ),
        requireControl: (client) => requireControl(client, vhost),
      };
    },
    create: (actor, definition) => change(actor, idOf(definition), definition),
    conform: change,
    remove: (actor, id) => change(actor, id, undefined),
  };
}

function settingsOf({ pattern, definition, priority, applyTo }: Policy): Omit<Policy, 'name'> {
  return { pattern, definition, priority, applyTo };
}

type Limits = Readonly<Record<string, number>>;

export function limitsKind({
  context: { limits },
}: Api): DeclaredKind<Readonly<{ vhost: string; values: Limits }>> {
  const put = async (actor: Actor, vhost: string, values: Limits): Promise<void> => {
    requireAdministrator(actor);
    if (!isSameState(limits.of('vhost', vhost)?.values ?? {}, values))
      await limits.put('vhost', vhost, values);
  };
  return {
    kind: 'amqp-vhost-limits',
    type: "AMQP virtual host's limits",
    idOf: ({ vhost }) => vhost,
    present(vhost) {
      const record = limits.of('vhost', vhost);
      return record && administered(vhost, record.values);
    },
    create: (actor, { vhost, values }) => put(actor, vhost, values),
    conform: (actor, vhost, { values }) => put(actor, vhost, values),
    remove: (actor, vhost) => put(actor, vhost, {}),
  };
}

type GlobalParameter = Readonly<{ name: string; value: unknown }>;

export function globalParameterKind(api: Api): DeclaredKind<GlobalParameter> {
  const stored = (name: string): GlobalParameter | undefined =>
    api.context.broker.registry.get<GlobalParameter>(GLOBAL_PARAMETER_KIND, percentEncode(name))?.value;
  const put = async (actor: Actor, definition: GlobalParameter): Promise<void> => {
    requireAdministrator(actor);
    if (!isSameState(stored(definition.name) ?? {}, definition))
      await putGlobalParameter(api, definition.name, definition);
  };
  return {
    kind: 'amqp-global-parameter',
    type: 'AMQP global parameter',
    idOf: ({ name }) => name,
    present(name) {
      const parameter = stored(name);
      return parameter && administered(name, { value: parameter.value });
    },
    create: put,
    conform: (actor, _id, definition) => put(actor, definition),
    async remove(actor, name) {
      requireAdministrator(actor);
      await ownBrokerOf(api.context).change([
        { do: 'remove', kind: GLOBAL_PARAMETER_KIND, key: percentEncode(name) },
      ]);
    },
  };
}

export function shovelKind(context: AdminContext, resources: ConnectorResources): DeclaredKind {
  const operations = resources.collections.find(({ kind }) => kind === SHOVEL)?.operations;
  const recordOf = (id: string) =>
    context.broker.registry.get<ShovelRecord>(SHOVEL_KIND, id)?.value as ShovelRecord;
  const kind = collectionKind(resources, SHOVEL, {
    async conform(actor, id, definition) {
      // An unchanged shovel keeps its owner.
      if (!isSameState(recordOf(id).value, definition['value']))
        await operations?.update?.(actor, id, definition, ClearedFields.NONE);
    },
    present({ id }, { state, links }) {
      const { value, copyQueue = '' } = recordOf(id);
      const sources = planOf(value).source.uris.filter(({ remote }) => remote === undefined);
      const hasSecrets = !isSameState(value, state['value']);
      const passwords = hasSecrets ? fingerprint(stringifyExactJson(canonicalState(value))) : undefined;
      return {
        state: canonicalState({ ...state, passwords }),
        // A shovel declares its queues when it starts.
        links: existingLinks(context, links),
        queues: sources.flatMap(
          ({ vhost }) => context.topology.vhosts.known(vhost)?.queues.get(copyQueue)?.channel ?? [],
        ),
        requireControl: (client) => requireAdministrator({ client }),
      };
    },
  });
  return {
    ...kind,
    async remove(actor, id, ifEmpty) {
      if (ifEmpty && kind.present(id)?.queues.some((channel) => hasMessages(context, channel)) === true)
        throw new BrokerError('precondition', 'The shovel has messages left to move.');
      await kind.remove(actor, id, ifEmpty);
    },
  };
}
