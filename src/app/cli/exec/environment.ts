import type { Environment } from '../../../input/files/variables.js';
import { connectionDetails } from '../../dev/private-broker.js';
import type { RunningBroker } from '../../instance.js';
import { enabledConnectors } from '../../serving/connectors.js';

/** The inherited variables with the broker's on top, and without those that would lead a client elsewhere. */
export function childEnvironment(running: RunningBroker, inherited: Environment): Environment {
  const connectors = enabledConnectors(running.config);
  const { env } = connectionDetails(running);
  const kept = Object.entries(inherited).filter(
    ([name, value = '']) =>
      !connectors.some((one) => one.cloudVariables?.isRemoved(name.toUpperCase(), value) === true),
  );
  const added = connectors.flatMap((one) => Object.entries(one.cloudVariables?.added?.(env) ?? {}));
  return { ...Object.fromEntries([...kept, ...added]), ...proxyExceptions(inherited), ...env };
}

/** Many clients send even a request for the loopback address to a proxy. They differ in which spelling they read. */
function proxyExceptions(inherited: Environment): Environment {
  if (!Object.keys(inherited).some((name) => /^(https?|all|grpc)_proxy$/i.test(name))) return {};
  const extend = (hosts = ''): string =>
    hosts === '*' ? hosts : [hosts, '127.0.0.1,localhost'].filter(Boolean).join(',');
  const { NO_PROXY: upper, no_proxy: lower } = inherited;
  return { NO_PROXY: extend(upper ?? lower), no_proxy: extend(lower ?? upper) };
}
