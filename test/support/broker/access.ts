import { CHANNELS, DESCRIPTORS } from '../../../src/app/serving/connectors.js';
import { BodyBudget } from '../../../src/base/body-budget.js';
import { SystemClock } from '../../../src/base/clock.js';
import { prefixFinder } from '../../../src/connectors/kit/channel-prefixes.js';
import { createClients } from '../../../src/connectors/kit/access/clients.js';
import type { ConnectorContext, ListeningConnector } from '../../../src/connectors/kit/connector.js';
import { installHooks } from '../../../src/connectors/kit/core-hooks.js';
import { NO_IDENTITY } from '../../../src/connectors/kit/access/identity.js';
import { OpenGate } from '../../../src/core/access/gatekeeper.js';
import type { Broker } from '../../../src/core/broker-api.js';
import { MessageEvents } from '../../../src/core/ports/observer.js';
import { SystemIds } from '../../../src/base/ids.js';

/** What a connector's context holds when there is no security and no observer. */
export function openAccess(broker: Broker) {
  const events = new MessageEvents();
  return {
    ownBroker: broker,
    clients: createClients(new OpenGate(broker), { events, clock: new SystemClock(), ids: new SystemIds() }),
    prefixOf: prefixFinder(CHANNELS, broker.registry),
    identity: NO_IDENTITY,
    events,
    tls: undefined,
    bodies: new BodyBudget(Infinity, new SystemClock()),
  };
}

/** Starts a connector by itself, in the steps of the composition root. */
export async function startConnector(
  connector: ListeningConnector,
  { ownBroker: broker, events }: ConnectorContext,
) {
  await connector.restore?.();
  const { channels } = DESCRIPTORS.find(({ name }) => name === connector.name)!;
  installHooks({ broker, events, gate: new OpenGate(broker) }, connector.hooks, channels);
  return connector.start();
}
