import { prefixFinder } from '../../connectors/kit/channel-prefixes.ts';
import type { Connector } from '../../connectors/kit/connector.ts';
import type {
  ConnectorDescriptor,
  ListenerDescription,
  SettingsSchema,
  StoredData,
} from '../../connectors/kit/descriptor.ts';
import { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Placement } from '../../core/ports/placement.ts';
import { ProtocolCatalog } from '../../ops/protocols.ts';
import { CONNECTORS } from '../connector-list.ts';
import type { Config } from '../settings.ts';
import type { OwnBroker } from '../../core/own-broker.ts';

export type Descriptor = ConnectorDescriptor<SettingsSchema, Config>;

export const DESCRIPTORS: readonly Descriptor[] = CONNECTORS;

export const CHANNELS = DESCRIPTORS.flatMap(({ channels }) => channels);

/** Channels with these prefixes are in the controller partition, unless their connector spreads them. */
export const CONTROLLER_PREFIXES: readonly string[] = DESCRIPTORS.filter(
  ({ runsOn }) => runsOn !== 'every-node',
).flatMap(({ channels }) =>
  channels.flatMap(({ prefix, ownedWith }) => (ownedWith === 'always' ? [prefix] : [])),
);

/** The value at a path of nested objects. */
export function valueAt(root: unknown, path: readonly string[]): unknown {
  return path.reduce((at, name) => (at as Record<string, unknown> | undefined)?.[name], root);
}

/** The connectors that the configuration enables, in the order in which they start. */
export function enabledConnectors(config: Config): readonly Descriptor[] {
  return DESCRIPTORS.filter(({ switches }) =>
    switches.some((key) => valueAt(config, key.split('.')) === true),
  );
}

/** Whether the configuration has anything that the controller's leader applies or opens. */
export function hasDeclarations(config: Config): boolean {
  return (
    config.aliases.length + config.routes.length > 0 ||
    enabledConnectors(config).some((one) => one.code.hasDeclarations(config))
  );
}

/** A start asks for each connector's listeners many times, and each answer looks at all other connectors. */
const listenersByConfig = new WeakMap<Config, Map<Descriptor, readonly ListenerDescription[]>>();

/** A connector's own listeners and its shared ones. A shared one is enabled only while it has to open the port itself. */
export function listenersOf(descriptor: Descriptor, config: Config): readonly ListenerDescription[] {
  const known = listenersByConfig.get(config) ?? new Map<Descriptor, readonly ListenerDescription[]>();
  const listeners = known.get(descriptor) ?? findListeners(descriptor, config);
  listenersByConfig.set(config, known.set(descriptor, listeners));
  return listeners;
}

function findListeners(descriptor: Descriptor, config: Config): readonly ListenerDescription[] {
  const shared = (descriptor.sharedListeners ?? []).flatMap(({ name, title, on, defaultPort }) =>
    DESCRIPTORS.flatMap((other) =>
      other
        .listeners(config)
        .filter((one) => one.name === on)
        .map((one) => ({
          ...one,
          name,
          title,
          yieldsPort: one.port === defaultPort,
          isEnabled: one.isEnabled !== false && !enabledConnectors(config).includes(other),
        })),
    ),
  );
  const own = descriptor
    .listeners(config)
    .map((one) => (isServedElsewhere(one, config) ? { ...one, isEnabled: false } : one));
  return [...own, ...shared];
}

function isServedElsewhere({ servedBy, port, yieldsPort }: ListenerDescription, config: Config): boolean {
  if (servedBy === undefined) return false;
  const isOpen = enabledConnectors(config).some(
    (other) =>
      other.listeners(config).some(({ name }) => name === servedBy) ||
      other.sharedListeners?.some(({ on }) => on === servedBy),
  );
  const other = DESCRIPTORS.flatMap((one) => one.listeners(config)).find(({ name }) => name === servedBy);
  return isOpen && (yieldsPort === true || port === other?.port);
}

export function protocolCatalog(config: Config): ProtocolCatalog {
  return new ProtocolCatalog(DESCRIPTORS.map((one) => ({ ...one, listeners: listenersOf(one, config) })));
}

/** Whether, in a cluster, the connector of this name runs only on the leader of the controller partition. */
export function runsOnController(name: string): boolean {
  return DESCRIPTORS.some((one) => one.name === name && one.runsOn === 'controller');
}

/**
 * The resources of all connectors. One that is disabled, or runs on another node, still has resources in the store. They are
 * listed too, and the admin API must not take them for stray queues.
 */
export async function openResources(
  { broker, placement }: { readonly broker: OwnBroker; readonly placement: Placement },
  config: Config,
  running: readonly Connector[],
): Promise<ResourceManager> {
  const prefixOf = prefixFinder(CHANNELS, broker.registry);
  const all = DESCRIPTORS.map(
    async (descriptor) =>
      running.find(({ name }) => name === descriptor.name)?.loadResources() ??
      (await descriptor.loadStored()).resources(broker, config, prefixOf),
  );
  return new ResourceManager(await Promise.all(all), { prefixes: CHANNELS, prefixOf }, placement);
}

export function registerTranslators(broker: OwnBroker, { translators }: StoredData<Config>): void {
  for (const [protocol, translator] of Object.entries(translators))
    broker.registerTranslator(protocol, translator);
}

/** Lets every node of a cluster read the messages of the enabled connectors that run only on the controller. */
export async function registerControllerTranslators(broker: OwnBroker, config: Config): Promise<void> {
  for (const descriptor of enabledConnectors(config))
    if (descriptor.runsOn === 'controller') registerTranslators(broker, await descriptor.loadStored());
}

/** Whether the connector starts on every node, but may leave its clients to the controller's leader. */
export function isShared(name: string): boolean {
  return DESCRIPTORS.some((one) => one.name === name && one.runsOn === 'shared');
}
