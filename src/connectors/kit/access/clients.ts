import type { Client, Gatekeeper } from '../../../core/access/gatekeeper.js';
import type { Broker } from '../../../core/broker-api.js';
import type { Faults } from '../../../core/faults/faults.js';
import { withFaults } from './with-faults.js';

/** A client of a protocol. Its `broker` checks the access rules and, with the test API, may reject with `InjectedFault`. */
export interface ProtocolClient extends Client {
  /** Checks the access rules too. It is for calls that the connector passes through `Faults.calls` itself. */
  readonly brokerWithoutFaults: Broker;
}

/** Where a connector gets the broker for one of its clients. */
export interface Clients {
  /** False when there are no access rules, so a connector can skip its own checks. */
  readonly hasRules: boolean;
  /** With access rules, an id gets the same object for a while. Without them, all clients share one broker. */
  clientOf(clientId: string): ProtocolClient;
}

export function createClients(gate: Gatekeeper, faults?: Faults): Clients {
  const clients = new WeakMap<Client, ProtocolClient>();
  const brokers = new WeakMap<Broker, Broker>();
  const brokerOf = (checked: Broker): Broker => {
    if (faults === undefined) return checked;
    const broker = brokers.get(checked) ?? withFaults(checked, faults);
    brokers.set(checked, broker);
    return broker;
  };
  const wrap = (client: Client): ProtocolClient => ({
    clientId: client.clientId,
    broker: brokerOf(client.broker),
    brokerWithoutFaults: client.broker,
    may: (requirement) => client.may(requirement),
    require: (kind, access, channel) => client.require(kind, access, channel),
    sees: (kind, channel) => client.sees(kind, channel),
    whileAllowed: (requirement, end) => client.whileAllowed(requirement, end),
  });
  return {
    hasRules: gate.enabled,
    clientOf(clientId) {
      const client = gate.clientOf(clientId);
      let wrapped = clients.get(client);
      if (wrapped === undefined) {
        wrapped = wrap(client);
        if (gate.enabled) clients.set(client, wrapped);
      }
      return wrapped;
    },
  };
}
