import { asBoolean } from '../../../input/files/scalars.ts';
import {
  DEFAULT_PORT,
  SECURITY_PROTOCOLS,
  type ListenerDefinition,
  type SecurityProtocol,
} from '../config.ts';
import { whyClosed } from '../network/listeners.ts';
import type { Variables } from './variables.ts';

/** One item of a list such as `PLAINTEXT://:9092,HOST://localhost:29092`. */
interface Address {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** The variable that it is from. */
  readonly source: string;
}

const ADDRESS = /^([\w-]{1,64}):\/\/(?:\[([\da-f:.]+)\]|([\w.-]{0,255})):(\d{1,5})$/i;
const ALL_ADDRESSES = ['', '0.0.0.0', '::'];
const LOOPBACK = /^(localhost|127\..*|::1)$/;

/** The listeners that can be opened, and the variable that lists them. `given` reads Polymq's own settings. */
export function readListeners(
  variables: Variables,
  given: (key: string) => string,
): { readonly listeners: readonly ListenerDefinition[]; readonly source: string } {
  const advertised = [...addressesOf(variables, 'ADVERTISED_LISTENERS'), ...olderAddress(variables)];
  const listed = addressesOf(variables, 'LISTENERS');
  const bound = listed.length > 0 ? listed : defaultAddresses(variables, advertised);
  const controllers = variables.takeList('CONTROLLER_LISTENER_NAMES').map((name) => name.toUpperCase());
  // Bitnami's image has this name by default.
  if (controllers.length === 0 && !advertised.some(({ name }) => name === 'CONTROLLER'))
    controllers.push('CONTROLLER');
  const protocols = new Map(
    variables.takeList('LISTENER_SECURITY_PROTOCOL_MAP').map((pair) => {
      const [name = '', protocol = ''] = pair.toUpperCase().split(/\s*:\s*/);
      return [name, protocol];
    }),
  );
  const security = {
    hasCertificate: given('security.certFilename') + given('security.certData') !== '',
    allowPlain: asBoolean(given('security.allowPlain')) === true,
  };
  const hasAuthority = given('security.caFilename') + given('security.caData') !== '';
  const whyUnguarded = ({ name }: Address, protocol: SecurityProtocol): string | undefined => {
    if (!protocol.endsWith('SSL') || !security.hasCertificate) return whyClosed(protocol, security);
    const general = variables.take('SSL_CLIENT_AUTH');
    // Kafka applies the general setting only to listeners without SASL.
    const clientAuth =
      variables.take(`LISTENER_NAME_${name}_SSL_CLIENT_AUTH`) ?? (protocol === 'SSL' ? general : '');
    return clientAuth === 'required' && !hasAuthority ? NO_AUTHORITY : undefined;
  };
  const listeners: ListenerDefinition[] = [];
  let hasGuarded = false;
  for (const address of bound.filter(({ name }) => !controllers.includes(name))) {
    const { name, port, source } = address;
    const protocol = SECURITY_PROTOCOLS.find((one) => one === (protocols.get(name) ?? name));
    const problem =
      conflictOf(address, listeners) ?? (protocol ? whyUnguarded(address, protocol) : UNKNOWN_PROTOCOL);
    if (problem !== undefined) {
      hasGuarded ||= protocol?.endsWith('SSL') === true;
      variables.warn(source, `the listener ${name} stays closed. It ${problem}`);
      continue;
    }
    const { host, port: advertisedPort } = advertised.find((one) => one.name === name) ?? address;
    listeners.push({
      name,
      port,
      protocol,
      ...(!ALL_ADDRESSES.includes(host) && { advertisedHost: host }),
      advertisedPort,
      optional: true,
    });
    warnOfHost(variables, address, given('host'));
  }
  for (const { name, source } of advertised.filter((one) => !bound.some(({ name }) => name === one.name)))
    variables.warn(source, `${name} is ignored, because no listener has that name`);
  if (listeners.length === 0 && hasGuarded) variables.close(bound[0]?.source ?? '', 'no listener is left');
  else if (listeners.length === 0 && bound.length > 0)
    variables.warn(bound[0]?.source ?? '', 'no listener is left, so the default port is used');
  return { listeners, source: bound[0]?.source ?? '' };
}

const NO_AUTHORITY = 'requires client certificates. Set SECURITY_CA_FILENAME to a PEM file';
const UNKNOWN_PROTOCOL = `has none of the protocols ${SECURITY_PROTOCOLS.join(', ')} in KAFKA_LISTENER_SECURITY_PROTOCOL_MAP`;

function conflictOf({ name, port }: Address, earlier: readonly ListenerDefinition[]): string | undefined {
  if (earlier.some((one) => one.name === name)) return 'has the name of an earlier one';
  return port !== 0 && earlier.some((one) => one.port === port)
    ? 'has the port of an earlier one'
    : undefined;
}

function addressesOf(variables: Variables, source: string, items = variables.takeList(source)): Address[] {
  return items.flatMap((item) => {
    const [, name, inBrackets, host = '', port] = ADDRESS.exec(item) ?? [];
    if (name !== undefined && Number(port) <= 65_535)
      return [{ name: name.toUpperCase(), host: inBrackets ?? host, port: Number(port), source }];
    variables.warn(source, `'${item}' is ignored, because it does not have the form NAME://host:port`);
    return [];
  });
}

/** Images of Kafka before version 3 take the advertised host and port in two variables, which the list overrides. */
function olderAddress(variables: Variables): Address[] {
  const [host, port] = [variables.take('ADVERTISED_HOST_NAME'), variables.take('ADVERTISED_PORT')];
  if (host === undefined || variables.take('ADVERTISED_LISTENERS') !== undefined) return [];
  const item = `PLAINTEXT://${host}:${port ?? variables.take('PORT') ?? DEFAULT_PORT}`;
  return addressesOf(variables, 'ADVERTISED_HOST_NAME', [item]);
}

/** Without a list, Confluent's image listens on the advertised ports, and the others on Kafka's default port. */
function defaultAddresses(variables: Variables, advertised: readonly Address[]): Address[] {
  return advertised.flatMap((address) => {
    const { name, source } = address;
    if (name !== 'PLAINTEXT' || (!variables.isForBitnami && source === 'ADVERTISED_LISTENERS'))
      return [{ ...address, host: '' }];
    return addressesOf(variables, source, [`${name}://:${variables.take('PORT') ?? DEFAULT_PORT}`]);
  });
}

/** Every port of the broker is bound to POLYMQ_HOST. That matters only if one of the two hosts is loopback and the other is not. */
function warnOfHost(variables: Variables, { name, host, source }: Address, brokerHost: string): void {
  if (host === '' || LOOPBACK.test(host) === LOOPBACK.test(brokerHost)) return;
  variables.warn(source, `the listener ${name} is bound to ${brokerHost} (POLYMQ_HOST), not to ${host}`);
}
