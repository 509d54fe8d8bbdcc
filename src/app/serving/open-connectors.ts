import { prefixFinder, queueNameCheck } from '../../connectors/kit/channel-prefixes.ts';
import { createClients } from '../../connectors/kit/access/clients.ts';
import type { CredentialList } from '../../connectors/kit/access/credential-list.ts';
import type { Connector, ConnectorContext } from '../../connectors/kit/connector.ts';
import { installHooks, type HookTargets } from '../../connectors/kit/core-hooks.ts';
import type { Config } from '../settings.ts';
import {
  CHANNELS,
  DESCRIPTORS,
  enabledConnectors,
  registerTranslators,
  type Descriptor,
} from './connectors.ts';
import { plannedListeners } from './listeners.ts';
import { HostedConnector } from '../../connectors/kit/hosting/hosted-connector.ts';

/** What the composition root has for its connectors. */
export type ConnectorHost = HookTargets &
  Omit<ConnectorContext, 'ownBroker' | 'clients' | 'prefixOf' | 'credentials' | 'requireQueueName'> & {
    readonly credentialsOf: (connector: Descriptor) => CredentialList;
  };

/** Lets the topics of the `wanted` connectors that are disabled reach their subscriptions. */
export async function keepDisabledFanOuts(
  { broker, placement }: Pick<ConnectorHost, 'broker' | 'placement'>,
  config: Config,
  wanted: (name: string) => boolean,
): Promise<void> {
  const enabled = enabledConnectors(config);
  for (const one of DESCRIPTORS)
    if (wanted(one.name) && !enabled.includes(one)) await one.keepFanOut?.(broker, placement);
}

/** Creates a connector, lets it restore its state and installs its hooks. It is ready to start then. */
export async function openConnector(
  descriptor: Descriptor,
  config: Config,
  host: ConnectorHost,
): Promise<Connector> {
  const { name, channels, code } = descriptor;
  const { broker, gate, credentialsOf, ...shared } = host;
  const context: ConnectorContext = {
    ...shared,
    ownBroker: broker,
    credentials: credentialsOf(descriptor),
    clients: createClients(gate, host),
    prefixOf: prefixFinder(CHANNELS, broker.registry),
    requireQueueName: queueNameCheck(broker, {
      all: CHANNELS,
      enabled: enabledConnectors(config).flatMap((one) => one.channels),
    }),
    log: host.log.child({ component: name }),
  };
  const { isPartitioned } = host.placement;
  const isBridged = descriptor.loadInboxReader !== undefined && host.bridge?.plan !== undefined;
  // Other nodes forward requests to it, and may do so before anything is stored.
  const isCalledByPeers = isPartitioned && code.unrecordedKinds !== undefined;
  const connector = new HostedConnector(context, {
    name,
    prefixes: channels,
    listeners: plannedListeners(config, host.tls).filter((one) => one.connector === name),
    sharedListeners: [
      ...(descriptor.sharedListeners ?? []).map((one) => one.name),
      ...Object.values(descriptor.dialect?.(config, host.version)?.listeners ?? {}),
    ],
    rulesOf: (listener) => code.connections(config, listener),
    unrecordedKinds: code.unrecordedKinds,
    isNeededAtStart: code.hasDeclarations(config) || isBridged || isCalledByPeers,
    leadsAtStart: !isPartitioned || descriptor.runsOn === 'controller',
    load: () => code.load(config, isPartitioned),
    install: (hooks) => installHooks(host, hooks, channels),
    installTranslators: async () => registerTranslators(broker, await descriptor.loadStored()),
    announce: (address) => descriptor.announce?.(config, address, context.log),
  });
  await connector.restore();
  return connector;
}
