import { CHANNELS, DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import { BodyBudget } from '../../../src/base/body-budget.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { MemoryAccount } from '../../../src/base/memory/account.ts';
import { prefixFinder, queueNameCheck } from '../../../src/connectors/kit/channel-prefixes.ts';
import { createClients } from '../../../src/connectors/kit/access/clients.ts';
import { CredentialList } from '../../../src/connectors/kit/access/credential-list.ts';
import { NO_IDENTITY } from '../../../src/connectors/kit/access/identity.ts';
import { OpenGate } from '../../../src/core/access/gatekeeper.ts';
import { MessageEvents } from '../../../src/core/ports/observer.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { openConnector, type ConnectorHost } from '../../../src/app/serving/open-connectors.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import type { Config } from '../../../src/app/settings.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';
import { StrictMode } from '../../../src/core/strict/strict-mode.ts';
import { RelaxedSettings } from '../../../src/connectors/kit/relaxed-settings.ts';
import { LOCAL_PLACEMENT } from '../../../src/core/ports/placement.ts';
import { NodePorts } from '../../../src/app/serving/own-ports.ts';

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
  await connector.lead();
  await connector.loadResources();
  return { connector, addresses };
}

/** The default configuration with these parsed settings of connectors. */
export function withConnectors(connectors: Partial<Config['connectors']>): Config {
  const config = configFrom({});
  return { ...config, connectors: { ...config.connectors, ...connectors } };
}
