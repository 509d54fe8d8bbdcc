// Declared virtual hosts.
import { percentEncode } from '../../../base/percent.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Declaration, DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState, isSameState } from '../../kit/declared/states.ts';
import type { Actor, Definition } from '../../kit/resources/resources.ts';
import type { Api } from '../management/api.ts';
import type { VhostMetadata } from '../management/known-users.ts';
import { shovelsOf } from '../shovels/changes.ts';
import { isAdministrator, requireAdministrator } from '../shovels/resources.ts';
import { VHOST_KIND } from '../topology/records.ts';
import { administered } from './present.ts';
import { delayChannelOf, hasMessages } from './topology-kinds.ts';
import { clientOf } from './topology.ts';

type VhostDefinition = Definition & VhostMetadata & { readonly name: string; readonly isImplied?: true };

/** Storing a virtual host keeps the metadata that is not given, so these stand for the rest. */
const UNSET: object = {
  description: undefined,
  tags: undefined,
  defaultQueueType: undefined,
  isProtectedFromDeletion: undefined,
};

export function impliedVhost(name: string): Omit<Declaration, 'place'> {
  return { kind: 'amqp-vhost', definition: { name, isImplied: true }, isImplied: true };
}

/** The metadata that differs from the defaults. */
export function vhostState({
  description,
  tags = [],
  defaultQueueType,
  isProtectedFromDeletion,
}: VhostMetadata): Definition {
  return canonicalState({
    description: description || undefined,
    tags: tags.length > 0 ? tags : undefined,
    defaultQueueType,
    isProtectedFromDeletion: isProtectedFromDeletion || undefined,
  });
}

export function vhostKind(api: Api): DeclaredKind<VhostDefinition> {
  const { context } = api;
  const { vhosts, mapping } = context.topology;
  const put = async (actor: Actor, { name, ...about }: VhostDefinition): Promise<void> => {
    requireAdministrator(actor);
    const isStored = context.broker.registry.get(VHOST_KIND, percentEncode(name)) !== undefined;
    if (!isStored || !isSameState(vhostState(vhosts.about(name)), vhostState(about)))
      await vhosts.create(name, { ...UNSET, ...vhostState(about) });
  };
  const isPermanent = (name: string): boolean => name === '/' || name === context.config.initialVhost;
  return {
    kind: 'amqp-vhost',
    type: 'AMQP virtual host',
    idOf: ({ name }) => name,
    present(name) {
      if (vhosts.known(name) === undefined) return undefined;
      return {
        ...administered(name, { name, ...vhostState(vhosts.about(name)) }),
        isVisibleTo: (client) => isAdministrator(client) || client.reaches(mapping.ruleChannel(name, '')),
      };
    },
    // Any client with a right in a virtual host creates it by connecting.
    create: (actor, definition) =>
      definition.isImplied === true ? clientOf(context, actor, definition.name) : put(actor, definition),
    conform: (actor, _id, definition) => put(actor, definition),
    whyKept: (name) => (isPermanent(name) ? undefined : whyKept(api, name)),
    async remove(actor, name) {
      if (isPermanent(name)) return put(actor, { name });
      const vhost = vhosts.known(name);
      if (vhost === undefined) return;
      // A client's own virtual host is not stored, and ends with the broker's next start anyway.
      if (context.broker.registry.get(VHOST_KIND, percentEncode(name)) !== undefined)
        requireAdministrator(actor);
      const reason = whyKept(api, name);
      if (reason !== undefined) throw new BrokerError('precondition', reason);
      await context.topology.deleteVhost(vhost);
    },
  };
}

function whyKept({ context, users }: Api, name: string): string | undefined {
  const vhost = context.topology.vhosts.known(name);
  if (vhost === undefined) return undefined;
  const about: VhostMetadata = context.topology.vhosts.about(name);
  if (about.isProtectedFromDeletion === true) return 'it is protected from deletion';
  const exchanges = [...vhost.exchanges.keys()];
  const contents = {
    queues: vhost.queues.size > 0,
    exchanges: exchanges.some((one) => !one.startsWith('amq.')),
    bindings: exchanges.some((one) => vhost.bindingsFrom(one).size > 0),
    'delayed messages': hasMessages(context, delayChannelOf(context, name)),
    policies: vhost.policies.all('user').length + vhost.policies.all('operator').length > 0,
    shovels: shovelsOf(context, name).length > 0,
    limits: context.limits.of('vhost', name) !== undefined,
    permissions: [...users.permissions, ...users.topics.all].some((one) => one.vhost === name),
    connections: context.limits.hasConnections(name),
  };
  const left = Object.entries(contents).flatMap(([what, exists]) => (exists ? what : []));
  return left.length === 0 ? undefined : `it still has ${left.join(' and ')}`;
}
