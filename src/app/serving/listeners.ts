import type { ListenerDescription, TryAgain } from '../../connectors/kit/descriptor.js';
import { withoutPlain, type TlsSource } from '../../connectors/kit/tls-gate.js';
import { enabledConnectors, type Descriptor } from './connectors.js';
import type { Config } from '../settings.js';

/** What a node needs to open a connector's port without running the connector. */
export interface ListenerPlan {
  /** The name of the connector's address. */
  readonly name: string;
  readonly port: number;
  /** Absent: unencrypted. `protocols` are offered by ALPN. */
  readonly tls?: { readonly source: TlsSource; readonly protocols: readonly string[] } | undefined;
  readonly refusal: TryAgain;
  /** Where its connector runs in a cluster. */
  readonly runsOn: Descriptor['runsOn'];
}

/** The client ports that the configuration opens. */
export function plannedListeners(config: Config, source: TlsSource | undefined): readonly ListenerPlan[] {
  return openListeners(config, source).map(({ name, port, tls, alpn, tryAgain, runsOn }) => ({
    name,
    port,
    tls:
      source === undefined || tls === 'never'
        ? undefined
        : { source: tls === 'only' ? withoutPlain(source) : source, protocols: alpn },
    refusal: tryAgain,
    runsOn,
  }));
}

/** The ports that the configuration opens, each with the variable that sets it. */
export function portSettings(config: Config): readonly { readonly setting: string; readonly port: number }[] {
  const { api, security } = config;
  const hasCertificate = security.certFilename !== '' || security.certData !== '';
  const listeners = openListeners(config, hasCertificate ? security : undefined);
  return [
    { setting: 'API_PORT', port: api.port },
    ...listeners.map(({ variable, port }) => ({ setting: variable, port })),
  ];
}

function openListeners(
  config: Config,
  tls: { readonly allowPlain: boolean } | undefined,
): readonly (ListenerDescription & Pick<Descriptor, 'runsOn'>)[] {
  const isOpen = { only: tls !== undefined, never: tls?.allowPlain ?? true };
  return enabledConnectors(config)
    .flatMap((descriptor) =>
      descriptor.listeners(config).map((one) => ({ ...one, runsOn: descriptor.runsOn })),
    )
    .filter((one) => one.isEnabled !== false && (one.tls === undefined || isOpen[one.tls]));
}
