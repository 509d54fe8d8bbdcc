import type { ClientSetup } from '../../connectors/kit/descriptor.js';
import type { Environment } from '../../connectors/kit/files/variables.js';
import { hasTls } from '../../ops/security/tls-settings.js';
import type { RunningBroker } from '../instance.js';
import { enabledConnectors } from '../serving/connectors.js';

/** A listener on all addresses is reached from its own machine by this name. */
const ALL_ADDRESSES: readonly string[] = ['0.0.0.0', '::'];

/** How a client on this machine reaches the console and every enabled connector. */
export function clientSetup(
  { config, addresses }: RunningBroker,
  environment: Environment,
): Required<ClientSetup> {
  const name = ALL_ADDRESSES.includes(config.host) ? 'localhost' : config.host;
  const host = name.includes(':') ? `[${name}]` : name;
  const http = hasTls(config.security) && !config.security.allowPlain ? 'https' : 'http';
  const urlOf = (listener: string, scheme: string = http): string | undefined => {
    const port = addresses.find((address) => address.name === listener)?.port;
    return port === undefined ? undefined : `${scheme === '' ? '' : `${scheme}://`}${host}:${port}`;
  };
  const setups: readonly ClientSetup[] = [
    { endpoints: { Console: urlOf('api') }, variables: { POLYMQ_API: urlOf('api') } },
    ...enabledConnectors(config).map((one) => one.clientSetup(config, urlOf, environment)),
  ];
  const all = (part: keyof ClientSetup): Environment =>
    Object.fromEntries(setups.flatMap((setup) => Object.entries(setup[part] ?? {})));
  return { endpoints: all('endpoints'), variables: all('variables'), secrets: all('secrets') };
}
