import { CHANNELS, DESCRIPTORS } from '../../../src/app/serving/connectors.js';
import { BodyBudget } from '../../../src/base/body-budget.js';
import { SystemClock } from '../../../src/base/clock.js';
import { MemoryAccount } from '../../../src/base/memory/account.js';
import { prefixFinder, queueNameCheck } from '../../../src/connectors/kit/channel-prefixes.js';
import { createClients } from '../../../src/connectors/kit/access/clients.js';
import { CredentialList } from '../../../src/connectors/kit/access/credential-list.js';
import { NO_IDENTITY } from '../../../src/connectors/kit/access/identity.js';
import { OpenGate } from '../../../src/core/access/gatekeeper.js';
import { MessageEvents } from '../../../src/core/ports/observer.js';
import { SystemIds } from '../../../src/base/ids.js';
import { openConnector, type ConnectorHost } from '../../../src/app/serving/open-connectors.js';
import { configFrom } from '../../../src/app/read-config.js';
import type { Config } from '../../../src/app/settings.js';
import type { OwnBroker } from '../../../src/core/own-broker.js';
import { StrictMode } from '../../../src/core/strict/strict-mode.js';
import { applyOrFail } from '../../../src/connectors/kit/declaration-steps.js';
import { RelaxedSettings } from '../../../src/connectors/kit/relaxed-settings.js';
import { LOCAL_PLACEMENT } from '../../../src/core/ports/placement.js';
import { NodePorts } from '../../../src/app/serving/own-ports.js';

/** What a connector's context holds when there is no security and no observer. */
export function openAccess(broker: OwnBroker) {
  const events = new MessageEvents();
  return {
    ownBroker: broker,
    clients: createClients(new OpenGate(broker), { events, clock: new SystemClock(), ids: new SystemIds() }),
    prefixOf: prefixFinder(CHANNELS, broker.registry),
    requireQueueName: queueNameCheck(broker, { all: CHANNELS, enabled: [] }),
    placement: LOCAL_PLACEMENT,
    identity: NO_IDENTITY,
    events,
    tls: undefined,
    bodies: new BodyBudget(Infinity, new SystemClock()),
    memory: new MemoryAccount(new SystemClock()),
  };
}

/** Hosts one connector on a broker, as the composition root does, and loads its code. */
export async function startConnector(
  name: string,
  config: Config,
  host: Pick<ConnectorHost, 'broker' | 'clock' | 'log' | 'version'> & Partial<ConnectorHost>,
) {
  const connector = await openConnector(
    DESCRIPTORS.find((one) => one.name === name)!,
    config,
    {
      ...openAccess(host.broker),
      gate: new OpenGate(host.broker),
      applyDeclarations: applyOrFail,
      credentialsOf: ({ login }) => new CredentialList(login?.listed(config) ?? []),
      ids: new SystemIds(),
      host: '127.0.0.1',
      ownPorts: new NodePorts({ config, ids: new SystemIds() }, []),
      strict: new StrictMode(false, host.log),
      relaxed: new RelaxedSettings('', host.log),
      ...host,
    },
  );
  const addresses = await connector.start();
  await connector.loadResources();
  return { connector, addresses };
}

/** The default configuration with these parsed settings of connectors. */
export function withConnectors(connectors: Partial<Config['connectors']>): Config {
  const config = configFrom({});
  return { ...config, connectors: { ...config.connectors, ...connectors } };
}
