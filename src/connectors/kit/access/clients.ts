import type { Client, Decision, Gatekeeper } from '../../../core/access/gatekeeper.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import { withFaults } from './with-faults.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { KnownNames } from '../refusals/nearest-name.ts';
import { RefusedSends, type RefusedSend, type RefusedSendsParts } from '../refusals/refused-sends.ts';
import type { Origin } from '../../../core/access/resource.ts';
import type { StorageQuotas } from '../../../core/storage-quotas/storage-quotas.ts';
import type { Quota, Quotas } from '../quotas/quota.ts';
import type { Identity } from './identity.ts';

/** A client of a protocol. Its `broker` checks the access rules and, with the test API, may reject with `InjectedFault`. */
export interface ProtocolClient extends Client {
  /** Checks the access rules too. It is for calls that the connector passes through `Faults.calls` itself. */
  readonly brokerWithoutFaults: Broker;
  /** Set by a login: whether the name was proved, and not only claimed. */
  readonly isProven?: boolean;
  /** A connector counts each send here, and slows the client in its protocol's way. */
  readonly quota?: Quota | undefined;
  /**
   * Leaves a `refused` event in the trace. A connector must call it whenever it answers a send with an error, and give that error as a
   * `BrokerError`. `describe` is called only while events are observed, and returns undefined for a request that is no send.
   */
  reportRefused(error: unknown, describe: () => RefusedSend | undefined): void;
  /** The queue that the client may have meant, for a protocol that drops a message to an unknown name without an error. */
  suggest(known: KnownNames): ChannelName | undefined;
}

/** Where a connector gets the broker for one of its clients. */
export interface Clients {
  /** False when there are no access rules, so a connector can skip its own checks. */
  readonly hasRules: boolean;
  /** See `Gatekeeper.version`. */
  rightsVersion(): number;
  /** Absent unless a quota is configured or can be stored. */
  readonly quotas?: Quotas | undefined;
  /** Absent unless a storage quota is configured. */
  readonly storageQuotas?: StorageQuotas | undefined;
  /** With access rules, an id gets the same object for a while. Without them, all clients share one broker. */
  clientOf(principal: string, origin: Origin): ProtocolClient;
  /** See `Gatekeeper.decidedClient`. */
  decidedClient(principal: string, origin: Origin, decide: Decision): ProtocolClient;
  /** Calls `seen` after each change of anybody's rights. Returns the function that stops that. */
  watch(seen: () => void): () => void;
}

export function createClients(
  gate: Gatekeeper,
  parts: RefusedSendsParts &
    Pick<Clients, 'storageQuotas'> & { readonly faults?: Faults | undefined; readonly identity?: Identity },
): Clients {
  const { faults } = parts;
  const quotas = parts.identity?.quotas;
  const refusedSends = new RefusedSends(parts);
  const clients = new WeakMap<Client, ProtocolClient>();
  const brokers = new WeakMap<Broker, Broker>();
  const brokerOf = (checked: Broker): Broker => {
    if (faults === undefined) return checked;
    return brokers.getOrInsertComputed(checked, () => withFaults(checked, faults));
  };
  const wrap = (client: Client): ProtocolClient => ({
    clientId: client.clientId,
    principal: client.principal,
    origin: client.origin,
    isChecked: client.isChecked,
    isIsolated: client.isIsolated,
    broker: brokerOf(client.broker),
    brokerWithoutFaults: client.broker,
    get quota() {
      return quotas?.of(client.clientId);
    },
    may: (requirement) => client.may(requirement),
    require: (kind, access, channel) => client.require(kind, access, channel),
    sees: (kind, channel) => client.sees(kind, channel),
    requireSight: (kind, channel) => client.requireSight(kind, channel),
    whileAllowed: (requirement, end) => client.whileAllowed(requirement, end),
    joinGroup: (request) => client.joinGroup(request),
    reaches: (prefix) => client.reaches(prefix),
    generation: () => client.generation(),
    isRemoved: () => client.isRemoved(),
    noteRefusal: (requirement, action) => client.noteRefusal(requirement, action),
    withoutChangeNotes: () => wrap(client.withoutChangeNotes()),
    noteChange: (action, resource, type) => client.noteChange(action, resource, type),
    noteRead: (action, resource) => client.noteRead(action, resource),
    reportRefused: (error, describe) => refusedSends.report(client, error, describe),
    suggest: (known) => refusedSends.suggest(client, known),
  });
  return {
    hasRules: gate.enabled,
    rightsVersion: () => gate.version,
    watch: (seen) => gate.watch?.(seen) ?? (() => undefined),
    quotas,
    storageQuotas: parts.storageQuotas,
    decidedClient: (principal, origin, decide) => wrap(gate.decidedClient(principal, origin, decide)),
    clientOf(principal, origin) {
      const client = gate.clientOf(principal, origin);
      let wrapped = clients.get(client);
      if (wrapped === undefined) {
        wrapped = wrap(client);
        if (gate.enabled) clients.set(client, wrapped);
      }
      return wrapped;
    },
  };
}
