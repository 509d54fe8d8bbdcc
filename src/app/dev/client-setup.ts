import type { ClientSetup } from '../../connectors/kit/descriptor.ts';
import type { Environment } from '../../input/files/variables.ts';
import { hasTls } from '../../ops/security/tls-settings.ts';
import type { RunningBroker } from '../instance.ts';
import { enabledConnectors, listenersOf } from '../serving/connectors.ts';

/** A listener on all addresses is reached from its own machine by this name. */
const ALL_ADDRESSES: readonly string[] = ['0.0.0.0', '::'];

/** The URL of a listener for clients on this machine, or undefined if it is not open. */
function urlFinder({
  config,
  addresses,
}: RunningBroker): (listener: string, scheme?: string) => string | undefined {
  const name = ALL_ADDRESSES.includes(config.host) ? 'localhost' : config.host;
  const host = name.includes(':') ? `[${name}]` : name;
  const needsTls = hasTls(config.security) && !config.security.allowPlain;
  return (listener, scheme = 'http') => {
    const port = addresses.find((address) => address.name === listener)?.port;
    const secured = needsTls && ['http', 'ws'].includes(scheme) ? `${scheme}s` : scheme;
    return port === undefined ? undefined : `${scheme === '' ? '' : `${secured}://`}${host}:${port}`;
  };
}

/** The URLs of the open listeners, by name. */
export function listenerUrls(running: RunningBroker): Environment {
  const urlOf = urlFinder(running);
  const listeners = enabledConnectors(running.config).flatMap((one) => listenersOf(one, running.config));
  const schemeOf = (name: string): string | undefined => listeners.find((one) => one.name === name)?.scheme;
  return Object.fromEntries(running.addresses.map(({ name }) => [name, urlOf(name, schemeOf(name))]));
}

/** How a client on this machine reaches the console and every enabled connector. */
export function clientSetup(running: RunningBroker, environment: Environment): Required<ClientSetup> {
  const { config } = running;
  const urlOf = urlFinder(running);
  const setups: readonly ClientSetup[] = [
    { endpoints: { Console: urlOf('api') }, variables: { POLYMQ_API: urlOf('api') } },
    ...enabledConnectors(config).map((one) => one.clientSetup(config, urlOf, environment)),
  ];
  const all = (part: keyof ClientSetup): Environment =>
    Object.fromEntries(setups.flatMap((setup) => Object.entries(setup[part] ?? {})));
  return { endpoints: all('endpoints'), variables: all('variables'), secrets: all('secrets') };
}
