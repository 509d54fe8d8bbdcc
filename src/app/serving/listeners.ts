import type { Address } from '../../connectors/kit/connector.ts';
import type { ListenerDescription, TryAgain } from '../../connectors/kit/descriptor.ts';
import type { ListenerPlan } from '../../transport/net/listener-plan.ts';
import { withoutPlain, type TlsSource } from '../../transport/net/tls-gate.ts';
import type { Endpoint } from '../../connectors/kit/cluster-nodes.ts';
import { enabledConnectors, listenersOf, type Descriptor } from './connectors.ts';
import type { Config } from '../settings.ts';

/** What a node needs to open a connector's port without running the connector. */
export interface PlannedListener extends ListenerPlan {
  readonly connector: string;
  readonly refusal: TryAgain;
  /** Where its connector runs in a cluster. */
  readonly runsOn: Descriptor['runsOn'];
}

interface PortSetting {
  readonly setting: string;
  readonly port: number;
}

/** The client ports that the configuration opens. */
export function plannedListeners(config: Config, source: TlsSource | undefined): readonly PlannedListener[] {
  const fixed = portSettings(config);
  return openListeners(config, source).map(
    ({ name, port, variable, yieldsPort = false, tls, alpn, tryAgain, descriptor }) => ({
      name,
      port,
      variable,
      yieldsPort,
      takenBy: yieldsPort ? fixed.find((one) => one.port === port)?.setting : undefined,
      tls:
        source === undefined || tls === 'never'
          ? undefined
          : { source: tls === 'only' ? withoutPlain(source) : source, protocols: alpn },
      connector: descriptor.name,
      refusal: tryAgain,
      runsOn: descriptor.runsOn,
    }),
  );
}

/** The listeners of `plannedListeners`, known before the certificate is read. */
export function configuredListeners(config: Config): readonly ListenerDescription[] {
  const { security } = config;
  const hasCertificate = security.certFilename !== '' || security.certData !== '';
  return openListeners(config, hasCertificate ? security : undefined);
}

/** The ports that the broker cannot start without, each with the variable that sets it. */
export function portSettings(config: Config): readonly PortSetting[] {
  return [
    { setting: 'API_PORT', port: config.api.port },
    ...configuredListeners(config).flatMap(({ variable, port, yieldsPort }) =>
      yieldsPort === true ? [] : [{ setting: variable, port }],
    ),
  ];
}

/** A node asks for its endpoints several times a second, and describing all listeners is slow. */
const described = new WeakMap<Config, readonly ListenerDescription[]>();

/** Where clients reach the bound listeners that have an advertised address, by name. Of two with one name, the later counts. */
export function advertisedEndpoints(config: Config, bound: readonly Address[]): Record<string, Endpoint> {
  const endpoints: Record<string, Endpoint> = {};
  const listeners = described.getOrInsertComputed(config, () =>
    enabledConnectors(config).flatMap((one) => one.listeners(config)),
  );
  for (const { name, advertised } of listeners) {
    const address = bound.findLast((one) => one.name === name);
    if (advertised !== undefined && address !== undefined)
      endpoints[name] = { host: advertised.host, port: advertised.port || address.port };
  }
  return endpoints;
}

function openListeners(
  config: Config,
  tls: { readonly allowPlain: boolean } | undefined,
): readonly (ListenerDescription & { readonly descriptor: Descriptor })[] {
  // `dev` opens every protocol unasked, on a machine that may run one of the products that it replaces.
  const maySkip = config.profile === 'dev';
  const isOpen = { only: tls !== undefined, never: tls?.allowPlain ?? true };
  return enabledConnectors(config)
    .flatMap((descriptor) =>
      listenersOf(descriptor, config).map((one) => ({
        ...one,
        yieldsPort: maySkip && one.yieldsPort === true,
        descriptor,
      })),
    )
    .filter((one) => one.isEnabled !== false && (one.tls === undefined || isOpen[one.tls]));
}
