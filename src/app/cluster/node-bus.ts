import type { Bus, Coordinator } from '../../cluster/contract.ts';
import { announces, requireOnAllNodes, upgradeAdvice } from '../../cluster/features.ts';
import { BrokerError } from '../../core/errors.ts';
import type { NodeBus, ServiceName } from '../../core/ports/node-bus.ts';
import { PREVIOUS_RELEASE } from '../../core/ports/releases.ts';

/** Carries the requests of the admin API's and the connectors' services over the cluster's bus. */
export function nodeBusOf({ bus, coordinator }: { bus: Bus; coordinator: Coordinator }): NodeBus {
  const explainMissing = (node: string, { name, since }: ServiceName): string => {
    const member = coordinator.members().find(({ id }) => id === node);
    return since !== PREVIOUS_RELEASE && member?.about !== undefined && !announces(member, name)
      ? `Cannot use ${name}. ${upgradeAdvice(member)}`
      : `Node ${node} cannot answer ${name} requests yet. Try again`;
  };
  return {
    self: coordinator.self.id,
    label: coordinator.self.id,
    members: () => [...new Set([coordinator.self, ...coordinator.members()].map(({ id }) => id))],
    watchMembers: (seen) => coordinator.watchMembers(seen),
    async request(id, service, body, timeoutMs) {
      try {
        return await bus.request({ id }, service.name, body, timeoutMs);
      } catch (cause) {
        const { errorCode } = BrokerError.from(cause);
        if (errorCode !== 'missing-service') throw cause;
        throw new BrokerError('unavailable', explainMissing(id, service), { errorCode, cause });
      }
    },
    requireOnAllNodes: ({ name }) => requireOnAllNodes(coordinator, [name]),
    serve: ({ name }, answer) => bus.serve(name, { request: (from, body) => answer(body, from.id) }),
  };
}
