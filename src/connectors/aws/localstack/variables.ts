import type { ForeignReader, ForeignValue } from '../../kit/foreign-settings.ts';
import { isLoopbackHost } from '../../../transport/net/loopback.ts';

const DEFAULT_PORT = '4566';
/** LocalStack serves HTTPS there, with its own certificate. */
const HTTPS_PORT = '443';
/** `host`, `host:port` or `:port`. An IPv6 address is in brackets. */
const LISTEN_ADDRESS = /^(\[.*\]|[^:]*)(?::(.*))?$/s;

/** Reads LocalStack's variables for its ports and for the form of queue URLs. As there, a name with the prefix `LOCALSTACK_` wins. */
export const readLocalStackVariables: ForeignReader = (environment, given) => {
  const find = (name: string): { readonly variable: string; readonly value: string } | undefined =>
    [`LOCALSTACK_${name}`, name]
      .map((variable) => ({ variable, value: environment[variable]?.trim() ?? '' }))
      .find(({ value }) => value !== '');
  const values: ForeignValue[] = [];
  const warnings: string[] = [];
  const strategy = find('SQS_ENDPOINT_STRATEGY');
  if (strategy !== undefined) values.push({ key: 'connectors.aws.queueUrlStyle', ...strategy });

  const listen = find('GATEWAY_LISTEN');
  if (listen === undefined) {
    // LocalStack's name for the port before version 2.
    const edge = find('EDGE_PORT');
    if (edge !== undefined) values.push({ key: 'connectors.aws.port', ...edge });
    return { values, warnings };
  }
  const { variable } = listen;
  const addresses = listen.value.split(',').map((text) => {
    const [, host = '', port = DEFAULT_PORT] = LISTEN_ADDRESS.exec(text.trim()) ?? [];
    return { host, port };
  });
  const ports = new Set(addresses.map(({ port }) => port));
  if (ports.size > 1 && ports.delete(HTTPS_PORT))
    warnings.push(
      `${variable}: port 443 stays closed, because Polymq does not have LocalStack's certificate`,
    );
  const [port, ...others] = ports;
  values.push({ key: 'connectors.aws.port', variable, value: port });
  if (others.length > 0) values.push({ key: 'connectors.aws.extraPorts', variable, value: others.join(',') });
  const wider = addresses.find(({ host }) => host !== '' && !isLoopbackHost(host));
  if (wider !== undefined && isLoopbackHost(given('host')))
    warnings.push(
      `${variable}: the address ${wider.host} is not used, because it would open all of Polymq's ports to other machines. ` +
        `Set POLYMQ_HOST=${wider.host} to do that`,
    );
  return { values, warnings };
};
